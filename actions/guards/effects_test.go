package guards_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/guards"
	"ringside/actions/impact"
	"ringside/backends/fleet"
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
		c.effect.Target = impact.HostTarget(host)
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
