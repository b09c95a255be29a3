package lab

import (
	"os"
	"path/filepath"

	"ringside/backends/fleet"
	"ringside/backends/lab/sshd"
)

// AddChanges adds the demo's change to a fleet twice: for the verification environment and
// for production. It stops the daemon on two hosts and returns those units, each with a
// reason for putting it on hold.
func (l *Lab) AddChanges(f *fleet.Fleet) (held map[fleet.Target]string, err error) {
	dir := filepath.Join(l.opts.Dir, "puppet")
	fleet.Changes.Set(f,
		fleet.Change{Name: "timeouts-test", Hosts: []string{"sw[145-150]"}, Environment: "verification", Directory: dir, Puppet: "site.pp", Settle: "1s"},
		fleet.Change{Name: "timeouts", Hosts: demoUnit.Hosts, Environment: "production", Directory: dir, Puppet: "site.pp", Settle: "1s"})
	held = map[fleet.Target]string{}
	for _, name := range []string{"sw027", "sw028"} {
		if l.opts.Healthy {
			break
		}
		h, _ := f.Host(name)
		l.systems[name].StopDaemon()
		held[fleet.Target{Kind: fleet.KindUnit, Scope: name, Name: demoUnit.Name, Site: h.Site, Environment: h.Environment}] = "disk swap"
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	return held, os.WriteFile(filepath.Join(dir, "site.pp"), []byte(sshd.Manifest), 0o600)
}
