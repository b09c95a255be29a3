package deploy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/exposure"
	"ringside/actions/services/workers"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// roleCheck plans the jobs, workers and singletons.
type roleCheck struct {
	*facts
	services.Findings
	rolePlan
	needs needPlan
}

// rolePlan has the containers of the roles.
type rolePlan struct {
	places   []place
	jobs     []string       // the names of those that run
	migrated []fleet.Target // the volumes that the jobs write to
	isOlder  bool           // the release has a job, and came before the live one
}

// part is a role as the Compose file defines it for one engine.
type part struct {
	role fleet.Role
	compose.Container
}

// readRoles reads the jobs, workers and singletons that run on the query's engine.
func (w composeQuery) readRoles(ctx context.Context) (out []part, err error) {
	for _, w.role = range w.service.Roles {
		if w.role.Kind != fleet.LongLived && slices.Contains(w.service.Places(w.role, w.colour), w.engine) {
			in, bad := w.read(ctx)
			out = append(out, part{w.role, in})
			err = errors.Join(err, bad)
		}
	}
	return out, err
}

// joinSpecs returns the networks, volumes and dependencies of all roles on the engine.
func (f engineFacts) joinSpecs() docker.Spec {
	all := docker.Spec{Networks: maps.Clone(f.web.Networks), Own: maps.Clone(f.web.Own), External: f.web.External, Needs: f.web.Needs}
	for _, r := range f.roles {
		all.Networks = mergeMaps(all.Networks, r.Networks)
		all.Own = mergeMaps(all.Own, r.Own)
		all.External = slices.Concat(all.External, r.External)
		all.Needs = slices.Concat(all.Needs, r.Needs)
	}
	all.External = slices.Compact(slices.Sorted(slices.Values(all.External)))
	return all
}

func mergeMaps[V any](into, more map[string]V) map[string]V {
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

// isOwnImage reports whether the Compose file means the service's own image.
func (f *facts) isOwnImage(image string, at engineFacts) bool {
	own := append(slices.Collect(maps.Values(f.service.Images)), f.service.Image, at.web.Image)
	return image != "" && slices.ContainsFunc(own, func(o string) bool { return repositoryOf(o) == repositoryOf(image) })
}

// checkRoles plans the containers of the jobs, workers and singletons.
func checkRoles(ctx context.Context, f *facts, needs needPlan) (rolePlan, services.Findings, error) {
	ck := roleCheck{facts: f, needs: needs}
	if f.ending == nil {
		ck.Findings = workers.CheckIdleRoles(f.state, f.idleColour(), f.worksInstead)
	}

	hasItsOwnData := slices.ContainsFunc(f.service.Roles, func(r fleet.Role) bool { return ck.isOnRestoredData(r.Name) })
	ck.isOlder = f.service.Has(fleet.Job) && ck.predatesLive() && !hasItsOwnData

	for _, role := range f.service.Roles {
		for i, at := range f.onEngines {
			k := slices.IndexFunc(at.roles, func(p part) bool { return p.role == role })
			if k < 0 {
				continue
			}
			if err := ck.planRole(ctx, at.roles[k], i); err != nil {
				return rolePlan{}, nil, fmt.Errorf("deploy: %w", err)
			}
		}
	}

	err := ck.judgePlannedJobs()
	return ck.rolePlan, ck.Findings, err
}

// planRole adds the containers of a role on the ith engine.
func (ck *roleCheck) planRole(ctx context.Context, in part, i int) error {
	engine := ck.engines[i]
	ownImage, err := ck.readOwnImage(ctx, &in, i)
	if err != nil {
		return err
	}
	ck.ComposeNotes(ck.service, ck.roleNotes(in, ck.onEngines[i]))

	filesSum := ""
	if in.role.Kind == fleet.Job {
		filesSum = in.SumFiles()
		if ownImage {
			filesSum += " " + in.Image
		}
		if !ck.judgeJob(ctx, in, i, filesSum) {
			return nil
		}
		ck.addJob(in, engine)
	}

	for n := range in.Scale {
		ck.places = append(ck.places, place{
			Role:       in.role,
			Nth:        n + 1,
			Engine:     engine,
			Repository: ck.repository(engine),
			Sum:        in.Sum(ck.run),
			Platform:   in.Platform,
			Files:      in.Files != nil,
			OwnImage:   ownImage,
			FilesSum:   filesSum,
		})
	}
	return nil
}

// addJob notes that a job runs, and which volumes it may migrate.
func (ck *roleCheck) addJob(job part, engine string) {
	ck.jobs = append(ck.jobs, job.role.Name)
	for _, m := range job.Storage() {
		if m.Written && m.Volume != "" {
			appendOnce(&ck.migrated, services.VolumeTarget(ck.service, engine, m.Volume))
		}
	}
}

// judgePlannedJobs says what the jobs mean for the live release, and for a rollback.
func (ck *roleCheck) judgePlannedJobs() error {
	if ck.jobs == nil {
		return nil
	}

	names := strings.Join(ck.jobs, ", ")
	ck.Add("job/stays", actions.Note, ck.service.Name, "%s runs once, before the release starts; a rollback does not undo it", names)
	if ck.isOlder {
		ck.Add("job/older", actions.Warn, ck.service.Name, "%s of an older release would run on data that a newer release has changed; to skip it, deploy with %s", names, advice.Flag("skip-jobs"))
	}
	if ck.hasFlag("contract-migration") && !ck.hasFlag("swap") {
		return &actions.ArgumentError{Err: advice.Errorf("deploy: nothing was changed: with a contract migration, %s may break the live release; add %s", names, advice.Flag("swap"))}
	}
	if ck.hasFlag("contract-migration") {
		ck.Add("migration/breaks-live", actions.Warn, ck.service.Name, "users may get errors from the moment %s runs until the swap: it may break live %s", names, ck.state.Live)
	}
	return nil
}

func (ck *roleCheck) namesOtherImage(in part, f engineFacts) bool {
	return !ck.isOwnImage(in.Image, f) && !slices.Contains(f.web.Twins, in.role.Name)
}

// keepsImage reports whether a role is a job with an image of its own, such as Flyway. Only a service whose
// releases follow the Compose file has its builds run.
func (ck *roleCheck) keepsImage(in part, f engineFacts) bool {
	isBuilt := in.Image == "" || slices.ContainsFunc(in.Notes, func(n compose.Note) bool { return n.Key == "image" })
	isTwinOfWorker := slices.ContainsFunc(f.roles, func(p part) bool { return p.role.Kind.Lasts() && slices.Contains(p.Twins, in.role.Name) })
	hasOwnImage := ck.namesOtherImage(in, f) && !isTwinOfWorker
	canGetIt := ck.service.FromCompose || !isBuilt
	return in.role.Kind == fleet.Job && hasOwnImage && canGetIt
}

// readOwnImage reads a job that has an image of its own on the ith engine again, with its build. Private
// files in that image stop only a first deploy, since the image is never pushed.
func (ck *roleCheck) readOwnImage(ctx context.Context, in *part, i int) (hasOne bool, err error) {
	if !ck.keepsImage(*in, ck.onEngines[i]) {
		return false, nil
	}
	w := composeQuery{service: ck.service, engine: ck.engines[i], remote: services.Remote(ck.onEngines[i].engine), colour: ck.colour, role: in.role, tag: ck.want.tag, ownImage: true}
	in.Container, err = w.read(ctx)

	if ck.live.Run == "" {
		exposure.JudgeBuild(ctx, &ck.Findings, ck.service.Name, in.Build, ck.onEngines[i].engine, nil)
	} else {
		exposure.NoteBuild(ctx, &ck.Findings, ck.service.Name, in.Build, ck.onEngines[i].engine, in.Image)
	}
	services.BaseCheck{Fleet: ck.env.Fleet, Engine: ck.onEngines[i].engine, Subject: ck.service.Name}.JudgePart(ctx, &ck.Findings, in.Build)
	return true, err
}

// roleNotes returns how a role differs from its definition in the Compose file.
func (ck *roleCheck) roleNotes(in part, f engineFacts) []compose.Note {
	notes := withoutUnset(in.Notes)
	add := func(key, format string, args ...any) {
		notes = append(notes, compose.Note{Key: key, Risk: compose.Noticeable, Text: fmt.Sprintf(format, args...)})
	}
	if in.Image != "" && ck.namesOtherImage(in, f) && !ck.keepsImage(in, f) {
		add("role-image", "it runs the image that you deploy, not %s", repositoryOf(in.Image))
	}

	for _, n := range in.Needs {
		other, isRole := ck.service.Role(n.Service)
		isLaterJob := other.Kind == fleet.Job && slices.Index(ck.service.Roles, other) > slices.Index(ck.service.Roles, in.role)
		isWeb := !isRole && n.Service == ck.service.Compose.Service
		startsLater := other.Kind.Lasts() || isLaterJob || isWeb
		if in.role.Kind == fleet.Job && startsLater {
			add("role-order", "it does not wait for %s: jobs run first, in the order of roles: in ringside.yaml", n.Service)
		}
	}

	for i := range notes {
		notes[i].Text = in.role.Name + ": " + notes[i].Text
	}
	return notes
}
