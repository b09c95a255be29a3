package deploy

import (
	"context"
	"fmt"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/lock"
	"ringside/actions/services/swap"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// askLimit is how long an engine may be silent during planning. Its registry may be far away.
const askLimit = 20 * time.Second

// facts is what has been read for a blue-green deploy. Only readFacts changes it. A check may use its
// clients for a question that no other check has, such as what a volume holds.
type facts struct {
	request
	*deployment
	env *actions.Env

	present services.Present
	state   deployed.Service // that of present
	runs    []actions.RunRecord
	setups  ProxySetups

	ending    *swap.Ending // of an unfinished swap, or nil; present is as it will be afterwards
	liveNow   fleet.Colour // before that
	requested time.Time    // see record.Origin

	tenants   tenants
	projects  map[string][]*docker.Container // what "docker compose up" has made, by engine
	adoptions map[string]*record.Adoption    // by engine

	colour    fleet.Colour  // the one that gets the release
	engines   []string      // those that the colour runs on
	onEngines []engineFacts // indexed like engines

	live    deployed.Release
	release deployed.Release
	supply  imageSupply
}

// readFacts reads the service, its Compose project, its engines and the image. Each depends on the one
// before. The findings are about what it could not read, and about what it had to choose.
func (d *deployment) readFacts(ctx context.Context, env *actions.Env, asked request) (f *facts, findings services.Findings, err error) {
	f = &facts{request: asked, deployment: d, env: env}
	if err := f.readService(ctx, &findings); err != nil {
		return nil, nil, err
	}

	f.readProject(ctx, &findings)
	if err := f.readReleases(ctx); err != nil {
		return nil, nil, err
	}
	findings.Include(checkSilentProxies(f))

	f.readEngines(ctx)
	err = imageSearch{f, &findings}.locate(ctx)
	return f, findings, err
}

// readService finds the colour to deploy to.
func (f *facts) readService(ctx context.Context, findings *services.Findings) (err error) {
	var wg safe.Group
	wg.Go("read the neighbours of "+f.service.Name, func() { f.tenants = readTenants(ctx, f.World, f.service) })
	wg.Go("read the clock of "+f.service.Name, func() { f.requested = lock.ReadRequestTime(ctx, f.World, f.service) })
	f.present = services.NowWithin(ctx, f.env, f.World, f.service, askLimit)
	wg.Wait()
	f.run = services.AfterAllReleases(f.run, f.present)

	if f.setups, err = PresumeProxies(ctx, f.World, &f.present); err != nil {
		return fmt.Errorf("deploy: %w", err)
	}
	f.readUnfinished(ctx)
	findings.Include(services.CheckProxies(f.present, false))
	if f.present.Live == "" {
		return swap.Undecided("deploy", f.present, *findings)
	}

	f.state = f.present.Service
	f.colour = f.state.Live.Other()
	f.engines = f.service.EnginesOf(f.colour)
	if len(f.engines) == 0 {
		return &actions.ArgumentError{Err: fmt.Errorf("deploy: --without leaves no engine for %s", f.colour)}
	}
	return nil
}

// readProject chooses the Compose project, and counts what runs of it as part of the live colour.
func (f *facts) readProject(ctx context.Context, findings *services.Findings) {
	f.service.Compose.Project = f.tenants.pinProject(ctx, findings, f.env.Fleet, f.state)
	f.whole.Compose = f.service.Compose

	f.adoptions = adoptionSearch{f, findings}.adopt(ctx)
	if len(f.adoptions) > 0 {
		adopted := services.NowWithin(ctx, f.env, services.Adopting{World: f.World, Planned: f.adoptions}, f.service, askLimit)
		f.present.Blue = adopted.Blue
		f.present.Green = adopted.Green
	}
}

// readReleases adds the ledger to the history, and names the live release and the new one.
func (f *facts) readReleases(ctx context.Context) (err error) {
	f.runs = services.Runs(ctx, f.env, f.service)
	f.present.History = record.Merge(f.present.History, services.HistoryIn(f.runs, f.service))
	f.state = f.present.Service
	f.live, _ = f.liveColour().Release()
	if err := lock.CheckNewest(ctx, f.service, f.state.History, f.live.Run, f.requested); err != nil {
		return err
	}

	if f.want.live {
		if f.want, err = liveImage(f.state); err != nil {
			return err
		}
	}

	f.release = deployed.Release{
		Run:     f.run,
		Image:   f.want.displayName(f.service.Image),
		Version: f.want.tag,
		By:      f.env.Actor.User,
		At:      f.env.Now(),
	}
	return nil
}

func (f *facts) liveColour() *deployed.ColourState { return f.state.Colour(f.state.Live) }
func (f *facts) idleColour() *deployed.ColourState { return f.state.Colour(f.colour) }

// hasLiveDigest reports whether the release is known to have the live one's digest.
func (f *facts) hasLiveDigest() bool { return f.live.Digest != "" && f.live.Digest == f.release.Digest }

// hasLiveImage is like hasLiveDigest, but also holds for a live image without a digest.
func (f *facts) hasLiveImage() bool { return f.want.live || f.hasLiveDigest() }

// repository returns the one that an engine pulls from.
func (f *facts) repository(engine string) string {
	e, _ := f.env.Fleet.Engine(engine)
	e.Name = engine
	return f.service.Repository(e)
}

// liveIs begins a sentence about the live colour.
func (f *facts) liveIs() string {
	if f.service.Headless() {
		return "the work is"
	}
	return "users are"
}

// isWebRole reports whether a part of the Compose file is the one that gets a service's users.
func isWebRole(s fleet.Service, part string) bool { return part == s.Compose.Service && !s.Headless() }
