package deploy

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/sanitize"
	"ringside/backends/build"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// judgeJob reports whether the deploy runs a job on the ith engine. A job runs once for each image and
// definition, and again for new data.
func (ck *roleCheck) judgeJob(ctx context.Context, job part, i int, filesSum string) (runs bool) {
	role := job.role
	ck.Include(checkRunningJob(ck.facts, role))
	if ck.hasFlag("skip-jobs") {
		ck.Add("job/skipped", actions.Warn, ck.service.Name, "the release starts without its job %s", role.Name)
		return false
	}

	last := findLastAttempt(ck.state, role)
	restore := ck.state.History.Restore.Run
	if ck.isOnRestoredData(role.Name) && !last.hadImage(ck.release.Digest) && last.isBefore(restore) {
		return ck.judgeDoneJob(ctx, job, i, "it already succeeded with this image, on the data that run "+restore+" restored")
	}

	startedBy := ck.findStartInLedger(role)
	if pruned, ok := ck.recordedJob(role); ok && last.isBefore(pruned.Run()) && startedBy <= pruned.Run() {
		last = jobAttempt{pruned, ck.engines[i]}
	}
	hadSameCode := last.hadImage(ck.release.Digest) || ck.retriesBuildOf(ctx, last)
	if hadSameCode && !last.Active() {
		return ck.judgeRepeatedJob(ctx, job, last, i, filesSum)
	}

	if startedBy != "" && last.isBefore(startedBy) {
		ck.Add("job/again", actions.Warn, ck.service.Name, "%s runs again, although run %s already started it with this image; to skip it, deploy with %s", role.Name, startedBy, advice.Flag("skip-jobs"))
	}
	return true
}

// retryWindow is how long a second build of one commit is taken to have the same jobs. Later, its base may have moved.
const retryWindow = time.Hour

// retriesBuildOf reports whether the deploy builds the commit of a run that has just died after its job succeeded.
func (ck *roleCheck) retriesBuildOf(ctx context.Context, job jobAttempt) bool {
	if ck.want.unbuilt == nil || job.Container == nil || job.ExitCode != 0 {
		return false
	}
	earlier := ck.state.History.Release(job.Run())
	if earlier == nil || !earlier.Clean || earlier.Colour != ck.colour {
		return false
	}

	onEngine, _ := ck.idleColour().On(job.engine) // a ledger has the outcomes of a killed run too
	hasEnded := slices.ContainsFunc(onEngine.History.Outcomes, func(o record.Outcome) bool { return o.Release == earlier.Run })
	if hasEnded || ck.requested.Sub(job.Finished).Abs() > retryWindow {
		return false
	}

	checkout := build.Checkout(ck.want.unbuilt.Dir)
	commit, _, _ := checkout.Head(ctx)
	return commit == earlier.Commit && checkout.IsClean(ctx)
}

// judgeRepeatedJob reports whether a job runs again, although its last attempt had the same image.
func (ck *roleCheck) judgeRepeatedJob(ctx context.Context, job part, last jobAttempt, i int, filesSum string) (runs bool) {
	role := job.role
	if last.State != docker.Exited || last.ExitCode != 0 {
		ck.Add("job/again", actions.Warn, ck.service.Name, "%s runs again: for this image it %s before, and may be partly done", role.Name, last.Trouble())
		return true
	}
	if restore := ck.state.History.Restore.Run; restore > last.Run() && !ck.isOnRestoredData(role.Name) {
		ck.Add("job/again", actions.Note, ck.service.Name, "%s runs again for this image, because run %s has restored the data since", role.Name, sanitize.Line(restore))
		return true
	}

	then, err := composeQuery{service: ck.service, engine: last.engine, remote: services.Remote(ck.onEngines[i].engine), colour: last.Colour(), role: role, tag: ck.want.tag}.read(ctx)
	if err != nil || then.Sum(last.Run()) != last.Labels[fleet.LabelRoleSum] {
		ck.Add("job/again", actions.Note, ck.service.Name, "%s runs again for this image, because its definition has changed", role.Name)
		return true
	}

	hadOtherFiles := func(p record.Part) bool { return p.Role == role.Name && p.Files != filesSum }
	if r := ck.state.History.Release(last.Run()); r != nil && slices.ContainsFunc(r.Parts, hadOtherFiles) {
		ck.Add("job/again", actions.Note, ck.service.Name, "%s runs again for this release, because its files or its own image have changed", role.Name)
		return true
	}
	return ck.judgeDoneJob(ctx, job, i, "it succeeded with this image and definition before")
}

// judgeDoneJob reports whether a job runs again, although it has succeeded as proof says.
func (ck *roleCheck) judgeDoneJob(ctx context.Context, job part, i int, proof string) (runs bool) {
	if why := ck.findNewData(ctx, job, ck.onEngines[i].engine); why != "" {
		ck.Lead("job/again", ck.service.Name, "%s runs again for this image, because %s; to skip it, deploy with %s", job.role.Name, why, advice.Flag("skip-jobs"))
		return true
	}
	ck.Add("job/done", actions.Note, ck.service.Name, "%s does not run again: %s", job.role.Name, proof)
	return false
}

// checkRunningJob blocks a deploy while an earlier release's job is running.
func checkRunningJob(f *facts, role fleet.Role) (findings services.Findings) {
	for _, job := range listAttempts(f.state, role) {
		if !job.Active() {
			continue
		}

		if services.CanContinue(f.runs, f.state.History, job.Run()) {
			findings.Add("job/running", actions.Block, job.engine+"/"+job.Name, "is still running; wait for it, or follow it: %s", advice.Command("runs resume", job.Run()))
		} else {
			findings.Add("job/running", actions.Block, job.engine+"/"+job.Name, "is still running; to wait for it, add --wait 10m; to follow it, run: %s", advice.Command("containers logs", job.engine+"/"+job.Name))
		}
	}
	return findings
}

// jobAttempt is a container of a job that has been started. It is zero if there is none.
type jobAttempt struct {
	deployed.Role
	engine string
}

func (a jobAttempt) isBefore(run string) bool { return a.Container == nil || a.Run() < run }

func (a jobAttempt) hadImage(digest string) bool {
	return a.Container != nil && digest != "" && a.Digest == digest
}

// listAttempts returns those of all releases.
func listAttempts(st deployed.Service, job fleet.Role) (attempts []jobAttempt) {
	for _, at := range slices.Concat(st.Blue.Engines, st.Green.Engines) {
		for _, r := range at.Roles {
			if r.Kind() == fleet.Job && r.Called() == job.Name && r.State != docker.Created {
				attempts = append(attempts, jobAttempt{r, at.Engine})
			}
		}
	}
	return attempts
}

func findLastAttempt(st deployed.Service, job fleet.Role) (last jobAttempt) {
	for _, attempt := range listAttempts(st, job) {
		if last.Container == nil || attempt.Started.After(last.Started) {
			last = attempt
		}
	}
	return last
}

// isOnRestoredData reports whether a restore has brought back data on which a job last ran with this image.
func (ck *roleCheck) isOnRestoredData(job string) bool {
	h := ck.state.History
	digest := ck.release.Digest
	return digest != "" && h.Restore.Jobs[job] == digest && h.JobsOnData()[job] == digest
}

// recordedJob returns the job's latest run as its container would show it, if the record says that it succeeded.
func (ck *roleCheck) recordedJob(role fleet.Role) (job deployed.Role, ok bool) {
	for _, r := range ck.state.History.Releases {
		if i := slices.IndexFunc(r.Parts, func(p record.Part) bool { return p.Role == role.Name }); i >= 0 {
			labels := map[string]string{fleet.LabelRun: r.Run, fleet.LabelRoleColour: string(r.Colour), fleet.LabelRoleSum: r.Parts[i].Sum}
			return deployed.Role{Container: &docker.Container{State: docker.Exited, Digest: r.Digest, Labels: labels}}, r.Parts[i].Done
		}
	}
	return job, false
}

// listDeploysOfImage returns the ledger's deploys of the requested image, newest first.
func (ck *roleCheck) listDeploysOfImage() (deploys []actions.RunRecord) {
	if ck.want.unbuilt != nil {
		return nil
	}
	for _, r := range ck.runs {
		var p struct {
			Release deployed.Release `json:"release"`
		}
		if r.Kind == "service.deploy" && json.Unmarshal(r.Params, &p) == nil && p.Release.Digest == ck.release.Digest {
			deploys = append(deploys, r)
		}
	}
	return deploys
}

// findStartInLedger returns the latest run that started a job for the requested image, or "".
func (ck *roleCheck) findStartInLedger(job fleet.Role) (run string) {
	startedJob := func(s actions.StepRecord) bool { return s.Key == jobKey(job) && !s.Started.IsZero() }
	for _, r := range ck.listDeploysOfImage() {
		if slices.ContainsFunc(r.Steps, startedJob) && !hasUnstartedJob(ck.state, job, r.ID) {
			run = max(run, r.ID)
		}
	}
	return run
}

// hasUnstartedJob reports whether the container of a run's job shows that the run died just before its start.
func hasUnstartedJob(st deployed.Service, job fleet.Role, run string) bool {
	isUnstarted := func(r deployed.Role) bool {
		return r.Run() == run && r.Called() == job.Name && r.State == docker.Created
	}
	return slices.ContainsFunc(slices.Concat(st.Blue.Engines, st.Green.Engines), func(at deployed.EngineColour) bool {
		return slices.ContainsFunc(at.Roles, isUnstarted)
	})
}

// predatesLive reports whether the requested release is older than the live one, going by when it
// was deployed or by its version.
func (ck *roleCheck) predatesLive() bool {
	if ck.live.Run == "" || ck.live.Digest == ck.release.Digest {
		return false
	}

	idle, _ := ck.idleColour().Release()
	isPrevious := idle.Digest != "" && idle.Digest == ck.release.Digest && idle.Run < ck.live.Run
	wasDeployedEarlier := slices.ContainsFunc(ck.listDeploysOfImage(), func(r actions.RunRecord) bool { return r.ID < ck.live.Run })
	return isPrevious || wasDeployedEarlier || ck.state.History.Predates(ck.release.Digest, ck.release.Version, services.RecordOf(ck.live, ck.state.Live))
}
