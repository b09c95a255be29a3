package deploy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/exposure"
	"ringside/actions/services/workers"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// roleCheck plans the jobs, workers and singletons.
type roleCheck struct {
	*look
	older bool // the release came before the live one
}

// part is a role as the Compose file defines it for one engine.
type part struct {
	role fleet.Role
	compose.Container
}

// roles reads the jobs, workers and singletons that run on the wish's engine.
func (w wish) roles(ctx context.Context) (out []part, err error) {
	for _, w.role = range w.s.Roles {
		if w.role.Kind != fleet.LongLived && slices.Contains(w.s.Places(w.role, w.colour), w.engine) {
			in, bad := w.read(ctx)
			out, err = append(out, part{w.role, in}), errors.Join(err, bad)
		}
	}
	return out, err
}

// all returns the networks, volumes and dependencies of all roles on the engine.
func (f found) all() docker.Spec {
	all := docker.Spec{Networks: maps.Clone(f.spec.Networks), Own: maps.Clone(f.spec.Own), External: f.spec.External, Needs: f.spec.Needs}
	for _, r := range f.roles {
		all.Networks, all.Own = merged(all.Networks, r.Networks), merged(all.Own, r.Own)
		all.External, all.Needs = slices.Concat(all.External, r.External), slices.Concat(all.Needs, r.Needs)
	}
	all.External = slices.Compact(slices.Sorted(slices.Values(all.External)))
	return all
}

func merged[V any](into, more map[string]V) map[string]V {
	if into == nil {
		return maps.Clone(more)
	}
	maps.Copy(into, more)
	return into
}

// repositoryOf returns an image's name without its tag and digest.
func repositoryOf(image string) string {
	if named, err := reference.ParseNormalizedNamed(image); err == nil {
		return named.Name()
	}
	return image
}

// ours reports whether the Compose file means the service's own image.
func (l *look) ours(image string, f found) bool {
	own := append(slices.Collect(maps.Values(l.s.Images)), l.s.Image, f.image)
	return image != "" && slices.ContainsFunc(own, func(o string) bool { return repositoryOf(o) == repositoryOf(image) })
}

// judgeRoles adds the containers of the roles to the plan, with the findings about them.
func (l *roleCheck) judgeRoles(ctx context.Context, args actions.Args) error {
	l.Include(workers.CheckIdleRoles(l.st, l.st.Colour(l.colour), l.worksInstead))
	l.older = l.s.Has(fleet.Job) && l.cameBefore(ctx) && !slices.ContainsFunc(l.s.Roles, func(r fleet.Role) bool { return l.isOnRestoredData(r.Name) })
	var jobs []string
	for _, role := range l.s.Roles {
		for i, f := range l.found {
			k := slices.IndexFunc(f.roles, func(p part) bool { return p.role == role })
			if k < 0 {
				continue
			}
			in := f.roles[k]
			ownImage, err := l.readOwnImage(ctx, &in, i)
			if err != nil {
				return fmt.Errorf("deploy: %w", err)
			}
			l.ComposeNotes(l.s, l.roleNotes(in, f))

			filesSum := ""
			if role.Kind == fleet.Job {
				if filesSum = in.SumFiles(); ownImage {
					filesSum += " " + in.Image
				}
				if !l.judgeJob(ctx, role, i, filesSum) {
					continue
				}
				jobs = append(jobs, role.Name)
				for _, m := range in.Storage() {
					if m.Written && m.Volume != "" {
						l.addStore(services.VolumeTarget(l.s, l.engines[i], m.Volume))
					}
				}
			}
			for n := range in.Scale {
				l.p.Roles = append(l.p.Roles, place{Role: role, Nth: n + 1, Engine: l.engines[i], Repository: l.repository(l.engines[i]),
					Sum: in.Sum(l.p.Run), Platform: in.Platform, Files: in.Files != nil, OwnImage: ownImage, FilesSum: filesSum})
			}
		}
	}
	if jobs == nil {
		return nil
	}
	names := strings.Join(jobs, ", ")
	l.Add("job/stays", actions.Note, l.s.Name, "%s runs once, before the release starts; a rollback does not undo it", names)
	if l.older {
		l.Add("job/older", actions.Warn, l.s.Name, "%s of an older release would run on data that a newer release has changed; to skip it, deploy with %s", names, advice.Flag("skip-jobs"))
	}
	if l.p.Migration && args["swap"] != "true" {
		return &actions.ArgumentError{Err: advice.Errorf("deploy: nothing was changed: with a contract migration, %s may break the live release; add %s", names, advice.Flag("swap"))}
	}
	if l.p.Migration {
		l.Add("migration/breaks-live", actions.Warn, l.s.Name, "users may get errors from the moment %s runs until the swap: it may break live %s", names, l.st.Live)
	}
	return nil
}

func (l *roleCheck) namesOtherImage(in part, f found) bool {
	return !l.ours(in.Image, f) && !slices.Contains(f.twins, in.role.Name)
}

// keepsImage reports whether a role is a job with an image of its own, such as Flyway. Only a service whose
// releases follow the Compose file has its builds run.
func (l *roleCheck) keepsImage(in part, f found) bool {
	isBuilt := in.Image == "" || slices.ContainsFunc(in.Notes, func(n compose.Note) bool { return n.Key == "image" })
	isTwinOfWorker := slices.ContainsFunc(f.roles, func(p part) bool { return p.role.Kind.Lasts() && slices.Contains(p.Twins, in.role.Name) })
	return in.role.Kind == fleet.Job && l.namesOtherImage(in, f) && !isTwinOfWorker && (l.s.FromCompose || !isBuilt)
}

// readOwnImage reads such a job on the ith engine again, with its build.
func (l *roleCheck) readOwnImage(ctx context.Context, in *part, i int) (hasOne bool, err error) {
	if !l.keepsImage(*in, l.found[i]) {
		return false, nil
	}
	w := wish{s: l.s, engine: l.engines[i], remote: services.Remote(l.found[i].engine), colour: l.colour, role: in.role, tag: l.want.tag, ownImage: true}
	in.Container, err = w.read(ctx)

	if l.p.Was.Run == "" {
		exposure.JudgeBuild(ctx, &l.Findings, l.s.Name, in.Build, l.found[i].engine, nil)
	} else {
		exposure.NoteBuild(ctx, &l.Findings, l.s.Name, in.Build, l.found[i].engine, in.Image)
	}
	return true, err
}

// roleNotes returns how a role differs from its definition in the Compose file.
func (l *roleCheck) roleNotes(in part, f found) []compose.Note {
	notes := slices.Clone(in.Notes)
	add := func(key, format string, args ...any) {
		notes = append(notes, compose.Note{Key: key, Risk: compose.Noticeable, Text: fmt.Sprintf(format, args...)})
	}
	if in.Image != "" && l.namesOtherImage(in, f) && !l.keepsImage(in, f) {
		add("role-image", "it runs the image that you deploy, not %s", repositoryOf(in.Image))
	}
	for _, n := range in.Needs {
		other, isRole := l.s.Role(n.Service)
		late := isRole && (other.Kind.Lasts() || other.Kind == fleet.Job && slices.Index(l.s.Roles, other) > slices.Index(l.s.Roles, in.role))
		if in.role.Kind == fleet.Job && (late || !isRole && n.Service == l.s.Compose.Service) {
			add("role-order", "it does not wait for %s: jobs run first, in the order of roles: in ringside.yaml", n.Service)
		}
	}
	for i := range notes {
		notes[i].Text = in.role.Name + ": " + notes[i].Text
	}
	return notes
}

// judgeJob reports whether the deploy runs a job on the ith engine.
func (l *roleCheck) judgeJob(ctx context.Context, role fleet.Role, i int, filesSum string) bool {
	var last deployed.Role // the job's latest start, in any release
	var where string
	for _, p := range slices.Concat(l.st.Blue.Engines, l.st.Green.Engines) {
		for _, r := range p.Roles {
			if r.Kind() == fleet.Job && r.Called() == role.Name && r.State != docker.Created && (last.Container == nil || r.Started.After(last.Started)) {
				last, where = r, p.Engine
			}
			if r.Kind() == fleet.Job && r.Called() == role.Name && r.Active() {
				l.Add("job/running", actions.Block, p.Engine+"/"+r.Name, "is still running; wait for it, or follow it: %s", advice.Command("runs resume", r.Run()))
			}
		}
	}
	if l.args["skip-jobs"] == "true" {
		l.Add("job/skipped", actions.Warn, l.s.Name, "the release starts without its job %s", role.Name)
		return false
	}
	if restore := l.st.History.Restore.Run; l.isOnRestoredData(role.Name) && (last.Container == nil || last.Digest != l.p.Release.Digest && last.Run() < restore) {
		l.Add("job/done", actions.Note, l.s.Name, "%s does not run again: it already succeeded with this image, on the data that run %s restored", role.Name, restore)
		return false
	}
	if pruned, ok := l.recordedJob(role); ok && (last.Container == nil || last.Run() < pruned.Run()) && l.lost(ctx, role) <= pruned.Run() {
		last, where = pruned, l.engines[i]
	}
	if last.Container == nil || last.Digest == "" || last.Digest != l.p.Release.Digest || last.Active() {
		if run := l.lost(ctx, role); run != "" && (last.Container == nil || last.Run() < run) {
			l.Add("job/again", actions.Warn, l.s.Name, "%s runs again: run %s started it for this image; to skip it, deploy with %s", role.Name, run, advice.Flag("skip-jobs"))
		}
		return true
	}
	if last.State != docker.Exited || last.ExitCode != 0 {
		l.Add("job/again", actions.Warn, l.s.Name, "%s runs again: for this image it %s in run %s, and may be partly done", role.Name, last.Trouble(), last.Run())
		return true
	}
	if restore := l.st.History.Restore.Run; restore > last.Run() && !l.isOnRestoredData(role.Name) {
		l.Add("job/again", actions.Note, l.s.Name, "%s runs again for this image, because run %s has restored the data since", role.Name, sanitize.Line(restore))
		return true
	}
	then, err := wish{s: l.s, engine: where, remote: services.Remote(l.found[i].engine), colour: last.Colour(), role: role, tag: l.want.tag}.read(ctx)
	if err != nil || then.Sum(last.Run()) != last.Labels[fleet.LabelRoleSum] {
		l.Add("job/again", actions.Note, l.s.Name, "%s runs again for this image, because its definition has changed", role.Name)
		return true
	}
	hadOtherFiles := func(p record.Part) bool { return p.Role == role.Name && p.Files != filesSum }
	if r := l.st.History.Release(last.Run()); r != nil && slices.ContainsFunc(r.Parts, hadOtherFiles) {
		l.Add("job/again", actions.Note, l.s.Name, "%s runs again for this release, because its files or its own image have changed", role.Name)
		return true
	}
	l.Add("job/done", actions.Note, l.s.Name, "%s does not run again: it succeeded with this image and definition in run %s", role.Name, last.Run())
	return false
}

// isOnRestoredData reports whether a restore has brought back data on which a job last ran with this image.
func (l *roleCheck) isOnRestoredData(job string) bool {
	h, digest := l.st.History, l.p.Release.Digest
	return digest != "" && h.Restore.Jobs[job] == digest && h.JobsOnData()[job] == digest
}

// recordedJob returns the job's latest run as its container would show it, if the record says that it succeeded.
func (l *roleCheck) recordedJob(role fleet.Role) (job deployed.Role, ok bool) {
	for _, r := range l.st.History.Releases {
		if i := slices.IndexFunc(r.Parts, func(p record.Part) bool { return p.Role == role.Name }); i >= 0 {
			labels := map[string]string{fleet.LabelRun: r.Run, fleet.LabelRoleColour: string(r.Colour), fleet.LabelRoleSum: r.Parts[i].Sum}
			return deployed.Role{Container: &docker.Container{State: docker.Exited, Digest: r.Digest, Labels: labels}}, r.Parts[i].Done
		}
	}
	return job, false
}

// deploys calls f with each recorded deploy of the requested image, newest first.
func (l *roleCheck) deploys(ctx context.Context, f func(actions.RunRecord)) {
	if l.want.unbuilt != nil {
		return
	}
	for _, r := range services.Runs(ctx, l.env, l.s) {
		var p struct{ Release deployed.Release }
		if r.Kind == "service.deploy" && json.Unmarshal(r.Params, &p) == nil && p.Release.Digest == l.p.Release.Digest {
			f(r)
		}
	}
}

// lost returns the latest run that started a job for the requested image, or "".
func (l *roleCheck) lost(ctx context.Context, role fleet.Role) (run string) {
	l.deploys(ctx, func(r actions.RunRecord) {
		if slices.ContainsFunc(r.Steps, func(s actions.StepRecord) bool { return s.Key == jobKey(role) && !s.Started.IsZero() }) {
			run = max(run, r.ID)
		}
	})
	return run
}

// cameBefore reports whether the requested release is older than the live one, going by when it
// was deployed or by its version.
func (l *roleCheck) cameBefore(ctx context.Context) (older bool) {
	live, _ := l.st.Colour(l.st.Live).Release()
	if live.Run == "" || live.Digest == l.p.Release.Digest {
		return false
	}
	idle, _ := l.st.Colour(l.colour).Release()
	older = idle.Digest != "" && idle.Digest == l.p.Release.Digest && idle.Run < live.Run
	l.deploys(ctx, func(r actions.RunRecord) { older = older || r.ID < live.Run })
	return older || l.st.History.Predates(l.p.Release.Digest, l.p.Release.Version, services.RecordOf(live, l.st.Live))
}

// spent returns the role containers that no rollback needs. It keeps those of the release that
// is being replaced, and the job that started last.
func (l *look) spent(at deployed.EngineColour) (out []*docker.Container) {
	other, _ := l.st.Colour(l.colour.Other()).On(at.Engine)
	for _, r := range at.Roles {
		superseded := r.RanAgain(slices.Concat(at.Roles, other.Roles))
		if !r.Active() && !slices.Contains(at.Current(), r) && (r.Kind() != fleet.Job || superseded) {
			out = append(out, r.Container)
		}
	}
	return out
}
