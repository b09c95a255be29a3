package deploy

import (
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// checkEngines turns the engines' answers into findings. It fails if the Compose file cannot be read.
func checkEngines(f *facts) (findings services.Findings, _ error) {
	var onHostNetwork []string
	for i, at := range f.onEngines {
		name := f.engines[i]
		if at.composeErr != nil {
			return nil, fmt.Errorf("deploy: %w", at.composeErr)
		}
		if at.web.HostNetwork() {
			onHostNetwork = append(onHostNetwork, name)
		}

		findings.ComposeNotes(f.service, withoutUnset(at.web.Notes))
		if at.err != nil {
			findings.Include(checkSilentEngine(f, name, at.err))
		}
		findings.Include(checkMissingResources(name, at))
		findings.Include(checkDiskSpace(name, at))
	}

	findings.Include(services.CheckAddresses(f.state, f.colour, onHostNetwork...))
	return findings, nil
}

func checkMissingResources(engine string, at engineFacts) (findings services.Findings) {
	for _, network := range at.missingNetworks {
		if _, isOwn := at.joinSpecs().Own[network]; isOwn {
			findings.Add("network/created", actions.Note, engine, "has no network %s yet: it will be created, as with docker compose up", network)
		} else {
			findings.Add("network/missing", actions.Block, engine, "has no network %s: run docker network create %[1]s, or start its Compose project", network)
		}
	}
	for _, volume := range at.missingVolumes {
		findings.Add("volume/missing", actions.Block, engine, "has no volume %s, which the Compose file marks as external: create or restore it first", volume)
	}
	return findings
}

// leastFree is the minimum free disk space required for an image.
const leastFree = 256 << 20

func checkDiskSpace(name string, f engineFacts) (findings services.Findings) {
	switch need := max(f.liveSize, leastFree); {
	case f.hasImage || f.err != nil:
	case !f.room.IsKnown:
		findings.Add("disk/unknown", actions.Note, name, "free disk space is unknown")
	case f.room.Free < need:
		findings.Add("disk/full", actions.Block, name, "disk too full: %s free, the image may need %s; %s", human.Size(f.room.Free), human.Size(need), docker.HowToFreeRoom)
	case f.room.Free < 2*need:
		findings.Add("disk/nearly-full", actions.Warn, name, "disk nearly full: %s free, the image may need %s; %s", human.Size(f.room.Free), human.Size(need), docker.HowToFreeRoom)
	}
	return findings
}

// DefaultPolicy is the restart policy of a web container or a worker whose Compose file names none.
const DefaultPolicy = "unless-stopped"

// addDefaultPolicy must come after a spec's checksum, or the releases that were deployed without it would look changed.
func addDefaultPolicy(spec *docker.Spec, role fleet.Role) {
	isWeb := role.Name == ""
	if spec.Host.RestartPolicy.Name == "" && (isWeb || role.Kind.Lasts()) {
		spec.Host.RestartPolicy.Name = DefaultPolicy
	}
}

// planWebPlaces returns the web role on each engine, with the containers that it replaces. Running ones
// will be stopped; the others will be removed.
func planWebPlaces(f *facts) (places []place) {
	for i, at := range f.onEngines {
		web := at.web.Spec
		addDefaultPolicy(&web, fleet.Role{})
		p := place{
			Engine:     f.engines[i],
			Repository: f.repository(f.engines[i]),
			Sum:        at.web.Spec.Sum(f.run),
			Restart:    web.Policy(),
			Platform:   at.web.Platform,
			Files:      at.web.Files != nil,
			Hostname:   at.hostname,
			Policies:   map[string]string{},
		}
		if f.service.Headless() && len(at.roles) > 0 {
			p.Platform = at.roles[0].Platform
		}

		old := f.idleColour().Engines[i]
		for _, c := range slices.Concat(old.Web(), old.Others, f.findUnneededRoles(old)) {
			target := services.ContainerTarget(f.service, p.Engine, c.ID, c.Name)
			isStoppedRelease := slices.Contains(old.Web(), c) && c.State == docker.Exited && !c.StartsAtBoot()
			switch {
			case services.IsActive(c):
				p.Stop = append(p.Stop, target)
				p.Policies[c.ID] = c.Policy
			case f.service.StopOld && isStoppedRelease:
				// It is the way back until the new release starts, and again if this deploy is rolled back.
			default:
				p.Leftovers = append(p.Leftovers, target)
			}
		}
		places = append(places, p)
	}
	return places
}

// findUnneededRoles returns the role containers that no rollback needs. It keeps those of the release that
// is being replaced, and the job that started last.
func (f *facts) findUnneededRoles(idle deployed.EngineColour) (unneeded []*docker.Container) {
	live, _ := f.liveColour().On(idle.Engine)
	for _, r := range idle.Roles {
		isLatestJob := r.Kind() == fleet.Job && !r.RanAgain(slices.Concat(idle.Roles, live.Roles))
		if !r.Active() && !slices.Contains(idle.Current(), r) && !isLatestJob {
			unneeded = append(unneeded, r.Container)
		}
	}
	return unneeded
}

// findRivals returns the replaced containers of the live colour that would start at boot.
func (f *facts) findRivals() (rivals []fleet.Target) {
	for _, at := range f.liveColour().Engines {
		for _, c := range at.Rivals() {
			rivals = append(rivals, services.ContainerTarget(f.service, at.Engine, c.ID, c.Name))
		}
	}
	return rivals
}

// carriesCopies reports whether the release takes over files that the live one has written to copied directories.
func (f *facts) carriesCopies() bool {
	last := f.onEngines[len(f.onEngines)-1]
	return listCopies(last.web.Relatives) != nil && f.live.Run != ""
}
