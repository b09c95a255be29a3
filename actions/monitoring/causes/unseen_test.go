package causes

import (
	"fmt"
	"io"
	"testing"
	"time"

	"ringside/actions/monitoring/rules/hostrules"
	"ringside/actions/problem"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

func TestAFleetThatStaysUnseenIsOneCriticalProblem(t *testing.T) {
	refused := &fleet.Error{Trouble: ssh.Denied, Why: "login refused"}
	cutOff := &fleet.Error{Trouble: ssh.Unreachable, Why: "no answer", Err: ssh.Way{Via: "gate", Broken: true}.Wrap(io.EOF)}
	for name, c := range map[string]struct {
		environment string
		errs        []error
		after       time.Duration
		want        problem.Severity
	}{
		"refused":        {"production", []error{refused, refused}, time.Hour, problem.Critical},
		"dead jump host": {"production", []error{cutOff, cutOff}, time.Hour, problem.Critical},
		"two causes":     {"production", []error{cutOff, refused}, time.Hour, problem.Critical},
		"a hiccup":       {"production", []error{refused, refused}, time.Minute, problem.Warning},
		"one answers":    {"production", []error{refused, nil}, time.Hour, problem.Warning},
		"staging":        {"staging", []error{refused, refused}, time.Hour, problem.Warning},
	} {
		f, store, began := &fleet.Fleet{}, watch.NewStore(), time.Now()
		for i, err := range c.errs {
			f.Hosts = append(f.Hosts, fleet.Host{Name: fmt.Sprint("h", i), Environment: c.environment, SSH: &fleet.SSH{}})
			store.Put(fleet.Reading{Source: fmt.Sprint("ssh/h", i), At: began, Err: err})
		}

		now, state := began.Add(c.after), store.State()
		problems := hostrules.Problems(hostrules.Reports(survey.NewSource(f, ssh.NewPool(f.Hosts, "")).Hosts, state, nil, now), nil)
		if causes := ListRoots(GroupIfFleetIsUnseen(f, state, GroupUnderJumpHosts(f, state, problems), nil, now)); len(causes) != 1 || causes[0].Severity != c.want {
			t.Errorf("%s: got %+v, want one cause that is %s", name, causes, c.want)
		}
	}
}
