package deploy

import (
	"slices"

	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	syncs "ringside/actions/registries"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/actions/services/swap"
	"ringside/backends/fleet"
)

// params holds everything needed to rebuild a deploy plan.
type params struct {
	Run       string           `json:"run"`
	Service   string           `json:"service"`
	Colour    fleet.Colour     `json:"colour"`
	Release   deployed.Release `json:"release"`
	Migration bool             `json:"migration,omitempty"` // the release contains a contract migration
	Stamp     string           `json:"stamp,omitempty"`     // the image's environment label at planning time; empty if absent or not read
	Sync      []syncs.Bring    `json:"sync,omitempty"`      // tags to copy to registries first
	Places    []place          `json:"places"`
	Rivals    []fleet.Target   `json:"rivals,omitempty"` // replaced containers of the live colour that would start at boot
	Ways      []gate.Way       `json:"ways,omitempty"`   // how the gate reaches the release
	Swap      *swap.Params     `json:"swap,omitempty"`   // nil to deploy without swapping
	Takeover  []string         `json:"takeover,omitempty"`
	Silent    []string         `json:"silent,omitempty"` // proxies unreachable at planning time
	Behind    []string         `json:"behind,omitempty"` // proxies that missed a switch; their users are moved off the idle colour first

	Count    int              `json:"count,omitempty"`    // web containers per engine; 0 means 1
	Headless bool             `json:"headless,omitempty"` // there are none
	Roles    []place          `json:"roles,omitempty"`    // containers of jobs, workers and singletons
	Needs    []dependency     `json:"needs,omitempty"`    // long-lived parts to start, in order
	Stores   []fleet.Target   `json:"stores,omitempty"`   // the long-lived containers and the volumes that it may migrate
	Hooks    []fleet.Hook     `json:"hooks,omitempty"`
	Was      deployed.Release `json:"was,omitzero"`   // the live release
	Live     *liveSite        `json:"live,omitempty"` // nil if it is not watched
	Origin   record.Origin    `json:"origin,omitzero"`
	Enlist   []enlistment     `json:"enlist,omitempty"`

	Adoptions map[string]*record.Adoption `json:"adoptions,omitempty"` // by engine
	Local     map[string]string           `json:"local,omitempty"`     // image IDs by engine, for a release without a digest
	Without   []string                    `json:"without,omitempty"`   // engines that the deploy leaves alone
	TakeOut   []record.Server             `json:"take_out,omitempty"`  // their servers
	PutBack   []record.Server             `json:"put_back,omitempty"`  // servers that an earlier deploy took out

	Build  string      `json:"build,omitempty"`  // the build that makes the image, earlier in the run
	Source string      `json:"source,omitempty"` // the engine that has an image which is in no registry
	Setups ProxySetups `json:"setups,omitempty"`

	Ending *swap.Ending `json:"ending,omitempty"` // of another run's swap

	Carries bool `json:"carries,omitempty"` // the web containers have copies that they write to

	Backup     string   `json:"backup,omitempty"`  // the directory for the one before the jobs
	Expired    []string `json:"expired,omitempty"` // the backups that are deleted after it
	Assets     *assets  `json:"assets,omitempty"`
	KeepImages int      `json:"keep_images,omitempty"`

	Unapplied  []string `json:"unapplied,omitempty"`  // for the verdict, since --yes shows no notes
	Unsearched []string `json:"unsearched,omitempty"` // paths of shared volumes that may hold a database
	Unreadable []string `json:"unreadable,omitempty"` // likewise, where the search has failed

	drafts map[string]*record.History // by engine; see newContainer.draftHistory
}

// place holds the deploy's parameters for the web role on one engine, or for one container of
// another role.
type place struct {
	Role fleet.Role `json:"role,omitzero"`
	Nth  int        `json:"nth,omitempty"` // among the role's containers on the engine, from 2 on

	Engine     string         `json:"engine"`
	Repository string         `json:"repository"`
	Sum        string         `json:"sum"`                 // checksum of the container spec from the Compose file
	Stop       []fleet.Target `json:"stop,omitempty"`      // containers currently running in the colour
	Leftovers  []fleet.Target `json:"leftovers,omitempty"` // stopped containers from earlier deploys

	Policies map[string]string `json:"policies,omitempty"` // restart policies of the containers in Stop, by ID
	Restart  string            `json:"restart,omitempty"`  // restart policy of the new container
	Platform string            `json:"platform,omitempty"` // of the image; "" is the engine's own
	Hostname string            `json:"hostname,omitempty"` // replaces one that both colours would have
	Files    bool              `json:"files,omitempty"`    // files are copied into the new container

	Volumes map[int]map[string]string `json:"volumes,omitempty"` // unnamed volumes to carry over, by Nth and path
	Lasting map[string]string         `json:"lasting,omitempty"` // where its relative directories have their data, by path

	OwnImage bool   `json:"own_image,omitempty"` // a job that does not run the release's image
	FilesSum string `json:"files_sum,omitempty"` // of a job
}

// newParams puts the facts and the results of the checks together.
func newParams(f *facts, r results) params {
	origin := r.origin
	origin.Environment = f.service.Environment
	origin.Project = f.service.Compose.Project
	origin.Engines = f.whole.Engines
	origin.Needs = r.needs.servers
	origin.Requested = f.requested
	origin.Lasting = true

	return params{
		Run:       f.run,
		Service:   f.service.Name,
		Colour:    f.colour,
		Release:   f.release,
		Was:       f.live,
		Live:      r.live,
		Origin:    origin,
		Migration: f.hasFlag("contract-migration"),
		Hooks:     services.Hooks(f.service, fleet.BeforeDeploy, fleet.AfterDeploy),
		Takeover:  r.takeover,
		Ending:    r.ending,

		Stamp:  f.supply.stamp,
		Sync:   f.supply.syncs,
		Local:  f.want.local,
		Build:  f.supply.build,
		Source: f.supply.engine,

		Places:    r.volumes.web,
		Roles:     r.volumes.roles,
		Count:     f.service.Ports.Count,
		Headless:  f.service.Headless(),
		Rivals:    f.findRivals(),
		Adoptions: f.adoptions,
		Needs:     r.needs.toStart,
		Stores:    slices.Concat(r.roles.migrated, r.needs.migrated),
		Carries:   f.carriesCopies(),

		Setups:  r.setups,
		Silent:  f.present.Silent,
		Behind:  f.present.Behind,
		Without: f.without,
		Enlist:  r.servers.enlist,
		TakeOut: r.servers.takeOut,
		PutBack: r.servers.putBack,
		Ways:    r.ways,
		Swap:    r.swap,

		Backup:     r.upkeep.backupDir,
		Expired:    r.upkeep.expiredBackups,
		Assets:     r.upkeep.assets,
		KeepImages: r.upkeep.keepImages,

		Unapplied:  r.unapplied,
		Unsearched: r.volumes.unsearched,
		Unreadable: r.volumes.unreadable,
	}
}

// applyTo returns the service with the settings that were decided when the deploy was planned.
func (p params) applyTo(s fleet.Service) fleet.Service {
	s = services.Narrowed(s, p.Without)
	s.Compose.Project = p.Origin.Project
	s.Compose.CopiesAll = !p.Origin.Lasting

	isNewSite := p.Was.Run == "" && slices.ContainsFunc(p.Setups, func(x proxySetup) bool { return x.Routes })
	s.Gate.ToleratesLogin = isNewSite && p.Swap != nil
	return s
}
