package guards_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/planning/guards"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// absentTeam is a team whose database does not answer.
type absentTeam struct{ actions.Team }

func (absentTeam) State(context.Context) actions.TeamState {
	return actions.TeamState{Err: actions.ErrNoTeam}
}

func TestFindingsFromEffects(t *testing.T) {
	host := fleet.Host{Name: "h1", BMC: &fleet.BMC{Address: "bmc-1"}, SSH: &fleet.SSH{Address: "h1"}}
	moved := fleet.Host{SSH: &fleet.SSH{Address: "h1", Port: 2222}}

	for name, c := range map[string]struct {
		effect actions.Effect
		team   actions.Team
		want   string
	}{
		"the same BMC":  {effect: actions.Effect{Identity: actions.ViaBMC("bmc-1")}},
		"the same sshd": {effect: actions.Effect{Identity: actions.ViaSSH(host)}},
		"another BMC":   {effect: actions.Effect{Identity: actions.ViaBMC("bmc-2")}, want: "block address/changed"},
		"another sshd":  {effect: actions.Effect{Identity: actions.ViaSSH(moved)}, want: "block address/changed"},
		"a command":     {effect: actions.Effect{Verb: actions.RunsCommand}, want: "note effects/unknown"},
		"no database":   {team: absentTeam{}, want: "block team/unread"},
	} {
		c.effect.Target = host.Target()
		env := &actions.Env{Fleet: &fleet.Fleet{Hosts: []fleet.Host{host}}, Team: c.team, Now: time.Now}
		plan := &actions.Plan{Steps: []actions.Step{{Effects: []actions.Effect{c.effect}}}}

		var got []string
		findings, _ := actions.NewRegistry(guards.Common()...).Ask(t.Context(), env, plan, actions.AtPlanning)
		for _, f := range findings {
			got = append(got, f.Level.String()+" "+f.ID())
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// wantFinding asks the common guards.
func wantFinding(t *testing.T, env *actions.Env, p *actions.Plan, now actions.Moments, text string) {
	t.Helper()
	findings, _ := actions.NewRegistry(guards.Common()...).Ask(t.Context(), env, p, now)
	if !slices.ContainsFunc(findings, func(f actions.Finding) bool { return strings.Contains(f.Text, text) }) {
		t.Errorf("got %+v, want %q", findings, text)
	}
}

func TestManyTargetsAreCounted(t *testing.T) {
	plan := &actions.Plan{Targets: make([]fleet.Target, 40)}
	wantFinding(t, &actions.Env{Fleet: &fleet.Fleet{}, Now: time.Now}, plan, actions.AtPlanning, "40 targets")
}

func TestTakingAHostDownNamesItsContainers(t *testing.T) {
	host, facts, store := fleet.Host{Name: "h1"}, &survey.Facts{}, watch.NewStore()
	facts.Containers.Items = []survey.Container{{Name: "db", State: "running", Policy: "always"}}
	store.Put(fleet.Reading{Source: survey.Name + "/h1", At: time.Now(), Facts: facts})

	env := &actions.Env{Fleet: &fleet.Fleet{Hosts: []fleet.Host{host}}, State: store.State, Now: time.Now}
	plan := &actions.Plan{Steps: []actions.Step{{Effects: actions.TakesDown.On(host.Target())}}}
	wantFinding(t, env, plan, actions.AtPlanning, "runs in Docker: db")
}

// lockedLedger has only locks.
type lockedLedger struct {
	actions.Ledger
	locks []actions.Lock
}

func (l lockedLedger) Locks(context.Context) ([]actions.Lock, error) { return l.locks, nil }
func (l lockedLedger) Holds(context.Context) ([]actions.Hold, error) { return nil, nil }

func TestARunSeesThatItsLockWasOverridden(t *testing.T) {
	host := fleet.Host{Name: "h1"}.Target()
	locks := []actions.Lock{{Run: "1", Target: host.Key()}, {Run: "2", Target: host.Key(), Title: "the later run", Since: time.Now()}}

	env := &actions.Env{Fleet: &fleet.Fleet{}, Ledger: lockedLedger{locks: locks}, Now: time.Now}
	plan := &actions.Plan{ID: "1", Targets: []fleet.Target{host}, Steps: []actions.Step{{Target: host}}}
	wantFinding(t, env, plan.AtPhases([]actions.Phase{actions.Ahead}, make([]actions.StepRecord, 1)), actions.BeforeWave, `locked by "the later run"`)
}

func TestAMigrationNamesTheHoldOnItsDatabase(t *testing.T) {
	db := fleet.Target{Kind: fleet.KindContainer, Scope: "e", Name: "db"}
	env := &actions.Env{Fleet: &fleet.Fleet{}, Ledger: noted{holds: []actions.Hold{{Target: db, Why: "audit"}}}, Now: time.Now}
	plan := &actions.Plan{Steps: []actions.Step{{Effects: actions.Uses.InManner(actions.ToMigrate, db)}}}

	got, _ := actions.NewRegistry(guards.Common()...).Ask(t.Context(), env, plan, actions.AtPlanning)
	if len(got) != 1 || got[0].ID() != "hold/used" || got[0].Level != actions.Note {
		t.Errorf("got %+v, want only the note hold/used", got)
	}
}
