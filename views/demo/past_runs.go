package demo

import (
	"context"
	"fmt"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/registries"
	"ringside/backends/fleet"
)

// pastCopies are the tags that the demo's sync has copied before it starts, by run, newest first.
var pastCopies = []string{
	"web:1.9.6 web:2.0.0-rc1", "api:4.0.0-alpha web:2.0.0-alpha", "web:1.9.5", "web:1.9.4", "web:1.9.3",
	"api:3.3.0-rc1", "worker:3.3.0-rc1", "api:1.4.1", "api:3.2.0", "worker:3.2.0", "api:1.4.0", "worker:1.4.0",
	"web:1.9.1", "jobs:2.0.4", "billing:5.0.2", "api:5.0.2", "api:3.1.7", "worker:3.1.7", "web:1.9.0", "billing:5.0.1", "web:1.8.0", "jobs:2.0.3",
}

func ageOfCopy(i int) time.Duration { return 3*time.Hour + time.Duration(i*i)*2*time.Hour }

// countTagsAwaitingCopy returns how far the sync was behind, so long before the demo's start.
func countTagsAwaitingCopy(age time.Duration) int {
	const waited = 15 * time.Minute
	for i, tags := range pastCopies {
		if age > ageOfCopy(i) && age <= ageOfCopy(i)+waited {
			return len(strings.Fields(tags))
		}
	}
	return 0
}

// recordPastCopies gives the pages of runs and of registries a past.
func recordPastCopies(ctx context.Context, env *actions.Env) error {
	if len(env.Fleet.Syncs) == 0 {
		return nil
	}

	for i, tags := range pastCopies {
		began := env.Now().Add(-ageOfCopy(i))
		run := describePastCopy(env, strings.Fields(tags), began, int64(20+i*37%90)<<20)
		if err := env.Ledger.Begin(ctx, run); err != nil {
			return err
		}
		if err := env.Ledger.Step(ctx, run.ID, run.Steps...); err != nil {
			return err
		}
		if err := env.Ledger.End(ctx, run.ID, actions.Succeeded, "", run.Steps[len(run.Steps)-1].Ended); err != nil {
			return err
		}
	}
	return nil
}

func describePastCopy(env *actions.Env, tags []string, began time.Time, bytes int64) actions.RunRecord {
	const bytesPerSecond, handshake = 18 << 20, 800 * time.Millisecond
	sync := env.Fleet.Syncs[0]
	run := actions.RunRecord{
		ID:      actions.NewID(began),
		Kind:    "sync.run",
		Version: actions.VersionOf("sync.run"),
		Title:   "copy team/" + strings.Join(tags, ", team/") + " to " + sync.To,
		Actor:   env.Actor,
		Status:  actions.Running,
		Created: began,
		Targets: []fleet.Target{env.Fleet.SyncTarget(sync)},
	}
	run.Actor.User, run.Actor.Person, run.Actor.From = "ci", "", ""

	for i, tag := range tags {
		ended := began.Add(handshake + time.Duration(bytes)*time.Second/bytesPerSecond)
		run.Steps = append(run.Steps, actions.StepRecord{
			Index:   i,
			Key:     registries.StepCopy,
			Name:    "copy team/" + tag,
			Target:  fleet.Target{Kind: fleet.KindTag, Scope: sync.To, Name: "team/" + tag},
			Status:  actions.Succeeded,
			Started: began,
			Ended:   ended,
			Notes:   actions.Notes{registries.NoteSent: {fmt.Sprint(bytes)}},
		})
		began = ended
	}
	return run
}
