package command

import (
	buildscli "ringside/views/builds/cli"
	changescli "ringside/views/changes/cli"
	"ringside/views/cli"
	containerscli "ringside/views/containers/cli"
	endpointscli "ringside/views/endpoints/cli"
	hostscli "ringside/views/hosts/cli"
	imagescli "ringside/views/images/cli"
	installscli "ringside/views/installs/cli"
	instancescli "ringside/views/instances/cli"
	"ringside/views/plugins"
	powercli "ringside/views/power/cli"
	registriescli "ringside/views/registries/cli"
	sandboxescli "ringside/views/sandboxes/cli"
	servicescli "ringside/views/services/cli"
	swiftcli "ringside/views/swift/cli"
)

func newApp(o cli.Options) *cli.App { return cli.New(o, allSystems) }

// allSystems returns every system for the loaded fleet, in display order. Adding a system
// takes one line here; see docs/development/adding-a-system.md.
func allSystems(a *cli.App) []cli.System {
	return []cli.System{
		powercli.System(a),
		hostscli.System(a),
		changescli.System(a),
		installscli.System(a),
		instancescli.System(a),
		containerscli.System(a),
		imagescli.System(a),
		buildscli.System(a),
		imagescli.VolumesSystem(a),
		sandboxescli.System(a),
		swiftcli.System(a),
		registriescli.System(a),
		withOwnCommands(a, servicescli.System(a)),
		endpointscli.System(a),
		a.PlainEntry(plugins.System(a.Fleet)),
	}
}
