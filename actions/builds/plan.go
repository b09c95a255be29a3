package builds

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/actions/services/deploy"
	"ringside/actions/services/lock"
	"ringside/actions/services/machines"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
)

// params holds everything needed to rebuild a plan. The digests are in the builds' records.
type params struct {
	Kind    string          `json:"kind"`
	Run     string          `json:"run"`
	Builds  []built         `json:"builds"`
	Deploys []plannedDeploy `json:"deploys,omitempty"`
	Swap    bool            `json:"swaps,omitempty"`

	LiveBases []liveBase `json:"live_bases,omitempty"`
}

type built struct {
	Name string `json:"name"`
	Tag  string `json:"tag"`
}

type plannedDeploy struct {
	Build   string          `json:"build"`
	Service string          `json:"service"`
	Params  json.RawMessage `json:"params"`
}

func (x Set) rebuild(_ context.Context, env *actions.Env, p params) (*actions.Plan, error) {
	return x.plan(env, p)
}

// plan builds the plan from its parameters alone.
func (x Set) plan(env *actions.Env, p params) (*actions.Plan, error) {
	raw, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	plan := &actions.Plan{ID: p.Run, Kind: p.Kind, Title: p.title(), Params: raw, Parallel: 1, Harmless: len(p.Deploys) == 0}
	for _, b := range p.Builds {
		j, err := x.job(env, p, b)
		if err != nil {
			return nil, err
		}
		for _, s := range j.steps() {
			s.Target, s.Stage = j.spec.Target(), len(plan.Steps)
			if len(p.Deploys) > 0 {
				s.Heading = services.PhaseOf(s.Key)
			}
			plan.Steps = append(plan.Steps, s)
		}
		plan.Targets = append(plan.Targets, j.spec.Target())
	}
	var locks mutexes
	if len(p.Deploys) > 0 {
		plan.Steps = append(plan.Steps, locks.claim(p.Run, plan.Steps[len(plan.Steps)-1]))
	}
	for _, d := range p.Deploys {
		part, err := x.deploy(env, p, d, plan.Steps)
		if err != nil {
			return nil, err
		}
		first := plan.Steps[len(plan.Steps)-1].Stage + 1
		for _, s := range part.Steps {
			if s.Stage += first; s.Together != "" {
				s.Together += " of " + d.Service // so that a failure does not roll back earlier services
			}
			if len(p.Deploys) > 1 {
				s.Part, s.Name = d.Service, s.Name+services.Tagged(d.Service)
			}
			plan.Steps = append(plan.Steps, s)
		}
		plan.Outcome = strings.TrimSpace(plan.Outcome + " " + part.Outcome)
		plan.Moves = append(plan.Moves, part.Moves...)
		plan.AddAfterFailure(part.AfterFailure)
		plan.LastTests = append(plan.LastTests, part.LastTests...)
		deploy.AddTidy(plan, part.Tidy)
		plan.Targets, locks = append(plan.Targets, part.Targets...), append(locks, part.Mutex.(lock.Lock))
		plan.Parallel, plan.Restored, plan.Mutex = max(plan.Parallel, part.Parallel), part.Restored, locks
	}
	if len(p.Deploys) == 0 {
		plan.Outcome = "Ringside builds " + human.Count(len(p.Builds), "image") + ". Nothing is deployed, so users are not affected."
	}
	if len(p.Deploys) > 1 {
		plan.Restored = "Users of the failed service are on its old colour; services deployed before it keep the new image."
	}
	return plan, nil
}

func (x Set) deploy(env *actions.Env, p params, d plannedDeploy, earlier []actions.Step) (*actions.Plan, error) {
	if machines.Owns(d.Params) {
		return x.machines().PlanDeploy(env, d.Params)
	}
	return x.Plan(env, d.Params, earlier, func() (string, error) {
		r, err := x.Store().Record(d.Build, p.Run)
		return r.Digest, err
	})
}

// title names what the run deploys, or else what it builds.
func (p params) title() string {
	var names []string
	var release deployed.Release
	for _, d := range p.Deploys {
		var deploy deployParams
		_ = json.Unmarshal(d.Params, &deploy) // its plan reports an error
		release = deploy.Release
		names = append(names, d.Service+" "+release.Name())
	}
	if names == nil {
		for _, b := range p.Builds {
			names = append(names, b.Name)
		}
		return "build " + strings.Join(names, ", ")
	}

	title := "deploy " + strings.Join(names, ", then ")
	if p.Kind == RebuildID {
		title = "rebuild and " + title
	} else if !p.Swap {
		title += " without a swap"
	}
	if len(names) > 1 {
		return title
	}
	return release.Title(title)
}

// mutexes locks several services together: either all of them or none.
type mutexes []lock.Lock

// claim returns the step that claims the locks after the builds. Until it runs, the locks
// yield to a rollback.
func (all *mutexes) claim(run string, after actions.Step) actions.Step {
	step := actions.Step{Key: services.StepClaim, Name: "check that no rollback came first", Target: after.Target, Stage: after.Stage + 1}
	return services.Check(step, func(ctx context.Context, _ actions.Progress) error {
		for _, l := range *all {
			if err := l.Claim(ctx, run); err != nil {
				return err
			}
		}
		return nil
	})
}

func (all mutexes) Lock(ctx context.Context, run actions.RunRecord) error {
	for i, m := range all {
		if err := m.Lock(ctx, run); err != nil {
			return errors.Join(err, all[:i].Unlock(context.WithoutCancel(ctx), run))
		}
	}
	return nil
}

// KeepAlive implements actions.LapsingMutex. The loss of one lock ends the run.
func (all mutexes) KeepAlive(ctx context.Context, run actions.RunRecord) error {
	return lock.KeepAlive(ctx, run, all...)
}

// Reclaim implements actions.LapsingMutex.
func (all mutexes) Reclaim(ctx context.Context, run actions.RunRecord, since time.Time) (release func(), _ error) {
	return lock.Reclaim(ctx, run, since, all...)
}

// IsHeldBy implements actions.LapsingMutex.
func (all mutexes) IsHeldBy(ctx context.Context, run string) bool {
	return !slices.ContainsFunc(all, func(l lock.Lock) bool { return !l.IsHeldBy(ctx, run) })
}

func (all mutexes) Unlock(ctx context.Context, run actions.RunRecord) (err error) {
	for _, m := range all {
		err = errors.Join(err, m.Unlock(ctx, run))
	}
	return err
}

// Step returns the step in run that executes the named build's program, or nil if there is
// none.
func Step(run *actions.RunRecord, name string) *actions.StepRecord {
	for i := range run.Steps {
		if s := &run.Steps[i]; s.Target.Kind == fleet.KindBuild && s.Target.Name == name {
			return s
		}
	}
	return nil
}
