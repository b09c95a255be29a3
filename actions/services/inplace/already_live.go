package inplace

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/deploy"
	"ringside/backends/build"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// sumInputs covers all of a release but its images. The checksums of its members leave out what needs no new container.
func (d *definition) sumInputs(s fleet.Service) string {
	document, _ := json.Marshal(d.Document) // it was parsed from JSON
	settings := fmt.Sprintln(s.Ports.On(s.Engines[0]), s.Ports.Container, s.Compose.Service, s.Roles, s.OwnProxy.Part, s.Environment)
	return fmt.Sprintf("%.12s", actions.Hash(string(document), fmt.Sprint(d.manifest), fmt.Sprintln(d.layout.Directory, d.layout.Data, d.layout.Emptied, d.layout.Routes), settings))
}

// liveCheck looks for a reason to deploy a release that has the live one's definition. Each of its find methods
// returns one, or "" if it has seen that there is none.
type liveCheck struct {
	*planner
	defined *definition
	live    *record.Release
}

// checkAlreadyLive returns ErrNothingToDo if users have the release. An unfinished change has its own rules:
// see canInheritChange. Without a swap, the release is stored, since a swap may follow.
func (p *planner) checkAlreadyLive(ctx context.Context, d *definition) error {
	live := p.now.Release(p.plan.Was.Run)
	isAskedFor := p.plan.Repeats || p.plan.Rebuilds || p.plan.Swap == nil
	if isAskedFor || p.now.Change.IsUnfinished() || p.adopted != nil || live == nil || live.Layout == nil {
		return nil
	}
	if live.Inputs != p.plan.Origin.Inputs || !p.now.hasSameDefinition(live.Run, p.plan.Layout) {
		return nil
	}

	ck := liveCheck{p, d, live}
	if actions.WantsOnlyBlocks(ctx) || !ck.getsLiveImages(ctx) {
		return nil
	}
	reason := deploy.FirstReason(ctx, ck.findDoubt, ck.findFailingPart, ck.findDueJob, ck.findMountChange, ck.findSiteFault, ck.findOtherRun)
	if reason == "" {
		return deploy.AlreadyLive(p.service, p.plan.Was, nil)
	}
	p.Add("digest/same", actions.Note, p.service.Name, "users are already on this release; it is deployed again, because %s", reason)
	return nil
}

func (ck liveCheck) findDoubt(ctx context.Context) string {
	if ck.plan.Migration && !ck.live.Contract {
		return "it was deployed without its contract migration"
	}
	if reason := deploy.FindDoubt(ck.present, ck.now.History, ck.Findings); reason != "" {
		return reason
	}
	return deploy.FindProxyWork(ctx, ck.world, ck.present.Service, ck.plan.Setups)
}

func (ck liveCheck) findFailingPart(context.Context) string {
	for _, m := range ck.live.Layout.Members {
		if m.Job {
			continue
		}
		own := ck.now.containersOf(m.Name)
		isOther := func(c *docker.Container) bool { return c.Labels[labelPart] != identityOf(m) && !m.Frozen }
		if len(own) != ck.defined.part(m.Name).Scale || slices.ContainsFunc(own, isOther) {
			return m.Name + " does not have the containers of the release"
		}
		if reason := deploy.FindUnhealthy(own); reason != "" {
			return reason
		}
	}
	return ""
}

// findDueJob finds one that has not succeeded for the live release, on today's data.
func (ck liveCheck) findDueJob(ctx context.Context) string {
	for _, m := range ck.live.Layout.Members {
		if m.Job && !ck.plan.SkipJobs && !ck.hasSucceeded(ctx, m) {
			return "the job " + m.Name + " is due"
		}
	}
	return ""
}

func (ck liveCheck) hasSucceeded(ctx context.Context, job record.Member) bool {
	// After a rollback or a restore, the data is not what the release's own start has left.
	change := ck.now.Change
	isLastChange := change.To == ck.live.Run && change.Phase == record.Finished && !change.Back
	listed := cmp.Or(ck.now.containersOf(job.Name)...)
	if !isLastChange || ck.now.Restore.Run > change.Run || listed == nil {
		return false
	}

	c, err := ck.engine.Get(ctx, listed.ID)
	if err != nil || c.Labels[labelPart] != identityOf(job) {
		return false
	}
	attempt, isDeclared := c.Labels[labelAttempt] // any other part becomes a job by exiting with 0
	ranForRelease := !isDeclared || strings.HasPrefix(attempt, ck.live.Run+"-")
	return ranForRelease && c.State == docker.Exited && c.ExitCode == 0 && !ck.mayHaveNewData(ctx, c.Finished)
}

// mayHaveNewData reports whether a database may have started empty since the given time.
func (ck liveCheck) mayHaveNewData(ctx context.Context, since time.Time) bool {
	for _, c := range ck.now.members {
		if !ck.live.Layout.Member(c.Service).Database {
			continue
		}
		if isNew, err := deploy.HasNewData(ctx, ck.engine, c, since); isNew || err != nil {
			return true
		}
	}
	return false
}

// getsLiveImages reports whether imageFetcher.fetch is known to end with the images of the live release.
func (ck liveCheck) getsLiveImages(ctx context.Context) bool {
	builder := services.NewPredictor(ck.env.Fleet, ck.engine)
	for _, m := range ck.plan.Layout.Members {
		was := ck.live.Layout.Member(m.Name)
		part := ck.defined.part(m.Name)
		isBuiltByTwin := slices.ContainsFunc(part.Twins, func(twin string) bool {
			return ck.defined.part(twin).Build != nil || ck.defined.part(twin).FallbackBuild != nil
		})

		switch {
		case m.Image != "": // it is neither built nor pulled
			if m.Image != was.Image {
				return false
			}
		case part.Build != nil:
			if !hasSameInputs(ctx, builder, was, *part.Build) {
				return false
			}
		case isBuiltByTwin && part.FallbackBuild == nil: // that part decides
		case !ck.pullsLiveImage(ctx, builder, part, was):
			return false
		}
	}
	return true
}

func hasSameInputs(ctx context.Context, builder *build.Builder, was record.Member, what docker.Build) bool {
	return was.Sources != "" && was.Sources == builder.PredictInputs(ctx, what)
}

// pullsLiveImage reports whether imageFetcher.pull is known to end with a member's live image.
func (ck liveCheck) pullsLiveImage(ctx context.Context, builder *build.Builder, part compose.RenderedPart, was record.Member) bool {
	limited, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()

	live, err := ck.engine.ImageOf(limited, was.Image)
	if err != nil {
		return false
	}
	local, absent := ck.engine.ImageOf(limited, part.Image)
	hasLiveCopy := absent == nil && local.ID == live.ID
	if part.PullPolicy == "never" || (takesAnyCopy(part) && absent == nil) {
		return hasLiveCopy
	}

	digest, err := ck.engine.Resolve(limited, part.Image)
	if err == nil {
		return slices.ContainsFunc(live.Digests, func(d string) bool { return strings.HasSuffix(d, "@"+digest) })
	}

	isInNoRegistry := len(local.Digests) == 0 || (docker.IsUnknownImage(err) && !docker.IsDenied(err))
	switch {
	case limited.Err() != nil:
		return false
	case part.FallbackBuild != nil:
		return isUnpublished(local, err) && hasSameInputs(ctx, builder, was, *part.FallbackBuild)
	}
	return isInNoRegistry && hasLiveCopy && part.PullPolicy != "always"
}

// findMountChange leaves out the databases, which a deploy would not restart.
func (ck liveCheck) findMountChange(ctx context.Context) string {
	for _, m := range ck.live.Layout.Members {
		if m.Database {
			continue
		}
		for _, c := range ck.now.containersOf(m.Name) {
			if reason := deploy.FindMountChange(ctx, ck.engine, c, ck.live.Layout.Data); reason != "" {
				return reason
			}
		}
	}
	return ""
}

func (ck liveCheck) findSiteFault(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()

	gate := ck.service.Gate
	gate.ToleratesLogin = true
	var faults []error
	if ck.service.Ports.Blue != 0 {
		seen, err := ck.visitWeb(ctx, ck.plan.From, gate.Path)
		faults = append(faults, judgeVisit(gate, seen, err))
	}
	if ck.service.OwnProxy.Part != "" {
		seen, err := ck.visitOwnProxy(ctx, gate.Path)
		faults = append(faults, judgeVisit(gate, seen, err))
	}
	if !ck.env.Fleet.NoProbes {
		faults = append(faults, askEach(ctx, ck.live.Layout.Routes, ck.askRoute)...)
	}

	if fault := cmp.Or(faults...); fault != nil {
		return fault.Error()
	}
	return ""
}

func (ck liveCheck) findOtherRun(ctx context.Context) string {
	return deploy.FindOtherRun(ctx, ck.env, ck.world, ck.service, ck.live.Run)
}
