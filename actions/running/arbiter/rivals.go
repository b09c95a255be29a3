package arbiter

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/dump"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
)

// search looks for the rivals of one run, again and again.
type search struct {
	engines *docker.Set
	env     *actions.Env
	run     string
	wanted  map[string][]actions.Access // by engine

	// Claims go by the names of their volumes.
	own       []string
	firstSeen map[string]time.Time
	void      map[string][]string // by engine
}

// findRivals returns those that it can see, and an error if there may be more.
func (s *search) findRivals(ctx context.Context) (rivals []actions.Rival, unread error) {
	s.void = map[string][]string{}
	pictures, unread := s.readEngines(ctx)

	for _, engine := range slices.Sorted(maps.Keys(s.wanted)) {
		on, isRead := pictures[engine]
		if !isRead {
			continue
		}

		for _, r := range slices.Concat(s.listClaimed(ctx, engine, on), s.listJobs(engine, pictures)) {
			if s.conflictsWith(r.Access, on) {
				rivals = append(rivals, r)
			}
		}
		if rivals == nil {
			var err error
			rivals, err = s.findDumps(ctx, engine, on)
			unread = cmp.Or(unread, err)
		}
	}
	return rivals, unread
}

// readEngines reads those with a wanted object. It tries the other engines of their services too, where
// a job may run.
func (s *search) readEngines(ctx context.Context) (map[string]sharing.Picture, error) {
	var names []string
	for engine := range s.wanted {
		names = append(names, engine)
		for _, service := range servicesOn(s.env.Fleet, engine) {
			if service.Has(fleet.Job) {
				names = append(names, service.Engines...)
			}
		}
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))

	read := make([]sharing.Picture, len(names))
	errs := make([]error, len(names))
	safe.Each("look for other runs", names, safe.AllAtOnce, func(i int, name string) {
		limit := answerLimit
		if s.wanted[name] == nil {
			limit = livestate.AnswerLimit
		}
		ctx, cancel := bound.Silence(ctx, limit)
		defer cancel()

		if e, configured := s.engines.Engine(name); configured {
			read[i], errs[i] = sharing.Read(ctx, e)
		}
	})

	var unread error
	pictures := map[string]sharing.Picture{}
	for i, name := range names {
		if errs[i] == nil {
			pictures[name] = read[i]
		} else if s.wanted[name] != nil {
			unread = cmp.Or(unread, errs[i])
		}
	}
	return pictures, unread
}

// conflictsWith compares names, since a container that is replaced gets a new ID.
func (s *search) conflictsWith(other actions.Access, on sharing.Picture) bool {
	// A job may be waiting for just this restart.
	c := on.Named(other.Target.Name)
	isDownAlready := other.Target.Kind == fleet.KindContainer && (c == nil || c.State != docker.Running)

	return slices.ContainsFunc(s.wanted[other.Target.Scope], func(own actions.Access) bool {
		if isAboutCommands(own) || isAboutCommands(other) {
			return own.Mode == actions.Closing && other.Mode == actions.Commanding && own.Target.Name == other.Target.Name && !isDownAlready
		}
		if own.Mode == other.Mode || (own.Mode == actions.Stopping && isDownAlready) {
			return false
		}
		return isOfWholeEngine(own) || (own.Target.Kind == other.Target.Kind && own.Target.Name == other.Target.Name)
	})
}

func isAboutCommands(a actions.Access) bool {
	return a.Mode == actions.Commanding || a.Mode == actions.Closing
}

func (s *search) listClaimed(ctx context.Context, engine string, on sharing.Picture) (work []actions.Rival) {
	for _, c := range s.findStandingClaims(ctx, engine, on.Records) {
		what := sanitize.Line(fmt.Sprintf("run %.13s (%.80s) by %.80s", c.Run, c.Title, c.By))
		for _, a := range c.Accesses {
			a.Mode = actions.AccessMode(sanitize.Line(string(a.Mode)))
			a.Target = fleet.Target{Kind: a.Target.Kind, Scope: engine, Name: sanitize.Line(a.Target.Name)} // its machine may have another name for the engine
			work = append(work, actions.Rival{Access: a, Run: sanitize.Line(c.Run), What: what})
		}
	}
	return work
}

// listJobs returns what the running jobs of other deploys use on an engine.
func (s *search) listJobs(engine string, pictures map[string]sharing.Picture) (work []actions.Rival) {
	on := pictures[engine]
	for _, name := range slices.Sorted(maps.Keys(pictures)) {
		for _, c := range pictures[name].Containers {
			job := deployed.Role{Container: c}
			if job.Kind() != fleet.Job || !job.Active() {
				continue
			}
			service, run := findOwnerOf(job, pictures[name])
			if run == s.run {
				continue
			}

			for _, t := range findDataOf(job, service, engine, on) {
				work = append(work, actions.Rival{
					Access: actions.Access{Mode: actions.Migrating, Target: t},
					Run:    run,
					What:   "the job " + c.Target().String(),
				})
			}
		}
	}
	return work
}

// findOwnerOf returns a job's service, and the run that has started it. In place, a job belongs to its Compose project.
func findOwnerOf(job deployed.Role, on sharing.Picture) (service, run string) {
	if service = job.Labels[fleet.LabelService]; service != "" {
		return service, job.Run()
	}
	service = cmp.Or(record.Owners(job.Project, on.Containers, on.Records)...)
	return service, record.Gather(service, on.Containers, on.Records).History.Change.Run
}

// findDataOf returns the stores of a job's service on an engine, and the volumes that the job writes to.
func findDataOf(job deployed.Role, service, engine string, on sharing.Picture) (data []fleet.Target) {
	has := record.Gather(service, on.Containers, on.Records)
	for _, c := range on.Containers {
		isAdopted := slices.ContainsFunc(has.Containers, func(own *docker.Container) bool { return own.ID == c.ID })
		if isStore(c, has.History.ComposeProject()) && !isAdopted && c.ID != job.ID {
			data = append(data, c.Target())
		}
	}

	for _, m := range job.Storage {
		if job.Engine == engine && m.Written && m.Volume != "" {
			data = append(data, fleet.Target{Kind: fleet.KindVolume, Scope: engine, Name: m.Volume})
		}
	}
	return data
}

// findDumps returns a dump that no claim stands for: its run was killed, or is not this version's.
func (s *search) findDumps(ctx context.Context, engine string, on sharing.Picture) ([]actions.Rival, error) {
	ctx, cancel := bound.Silence(ctx, answerLimit)
	defer cancel()
	e, _ := s.engines.Engine(engine)

	for _, c := range on.Containers {
		reading := actions.Access{Mode: actions.Reading, Target: c.Target()}
		if c.State != docker.Running || !isStore(c, c.Project) || !s.conflictsWith(reading, on) {
			continue
		}

		tool, err := dump.FindRunning(ctx, e, c.ID)
		if err != nil {
			return nil, err
		}
		if tool != "" {
			return []actions.Rival{{Access: reading, What: tool}}, nil
		}
	}
	return nil, nil
}
