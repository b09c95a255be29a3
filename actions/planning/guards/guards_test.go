package guards_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/planning/guards"
	"ringside/backends/fleet"
)

// noted is a ledger that implements only holds and locks.
type noted struct {
	actions.Ledger
	holds []actions.Hold
	locks []actions.Lock
	err   error
}

func (noted) Runs(context.Context, actions.RunQuery) ([]actions.RunRecord, error) { return nil, nil }

func (n noted) Holds(context.Context) ([]actions.Hold, error) { return n.holds, n.err }
func (n noted) Locks(context.Context) ([]actions.Lock, error) { return n.locks, n.err }

func TestGuards(t *testing.T) {
	now := time.Now()
	target := func(name, env string) fleet.Target {
		return fleet.Target{Kind: fleet.KindContainer, Scope: "tokyo-1", ID: "id-" + name, Name: name, Environment: env}
	}
	web, dev := target("web", "production"), target("dev", "development")
	var many []fleet.Target
	for i := range 11 {
		many = append(many, target(fmt.Sprint("c", i), "development"))
	}
	hold := func(t fleet.Target, until time.Time) actions.Hold {
		return actions.Hold{Target: t, By: "aoi", Why: "debugging", Until: until}
	}
	engine := fleet.Target{Kind: fleet.KindEngine, ID: "E:1", Name: "tokyo-1"}
	for _, tt := range []struct {
		name    string
		ledger  actions.Ledger
		targets []fleet.Target
		want    []string // "level guard subject: part of the text"
	}{
		{"quiet", noted{}, []fleet.Target{web}, nil},
		{"no ledger yet", nil, []fleet.Target{web}, nil},
		{"two environments", noted{}, []fleet.Target{web, dev}, []string{"warn environment : 1 in development (tokyo-1/dev), 1 in production (tokyo-1/web)"}},
		{"many", noted{}, many, []string{"note count : 11 targets"}},
		{"held", noted{holds: []actions.Hold{hold(web, time.Time{})}}, []fleet.Target{web, web}, []string{"block hold tokyo-1/web: put on hold by aoi until removed: debugging"}},
		{"held for a time", noted{holds: []actions.Hold{hold(web, now.Add(time.Hour))}}, []fleet.Target{web}, []string{"block hold tokyo-1/web: until " + now.Add(time.Hour).Format(time.TimeOnly)}},
		{"hold is over", noted{holds: []actions.Hold{hold(web, now.Add(-time.Second))}}, []fleet.Target{web}, nil},
		{"hold on another", noted{holds: []actions.Hold{hold(dev, time.Time{})}}, []fleet.Target{web}, nil},
		{"its engine is held", noted{holds: []actions.Hold{hold(engine, time.Time{})}}, []fleet.Target{web}, []string{"block hold tokyo-1: aoi"}},
		{"locked", noted{locks: []actions.Lock{{Target: web.Key(), Run: "1kx", Title: "stop tokyo-1/web", Actor: actions.Actor{User: "ren", Host: "ops-1", PID: 7}}}},
			[]fleet.Target{web}, []string{`warn lock tokyo-1/web: locked by "stop tokyo-1/web": ren on ops-1`}},
		{"cannot be read", noted{err: errors.New("disk")}, []fleet.Target{web}, []string{"block hold : disk", "warn lock : disk"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			env := &actions.Env{Ledger: tt.ledger, Now: func() time.Time { return now }}
			var got []actions.Finding
			for _, g := range guards.Common() {
				got = append(got, g.Check(t.Context(), env, &actions.Plan{Targets: tt.targets}).Findings...)
			}
			if len(got) != len(tt.want) {
				t.Fatalf("%+v, want %q", got, tt.want)
			}
			for i, f := range got {
				head, part, _ := strings.Cut(tt.want[i], ": ")
				if fmt.Sprintf("%s %s %s", f.Level, f.Guard, f.Subject) != head || !strings.Contains(f.Text, part) {
					t.Errorf("%s %s %s: %s\nwant %s", f.Level, f.Guard, f.Subject, f.Text, tt.want[i])
				}
			}
		})
	}
}

// A hold covers everything that runs on or belongs to its target.
func TestHoldsReach(t *testing.T) {
	env := &actions.Env{Now: time.Now, Fleet: &fleet.Fleet{
		Hosts:   []fleet.Host{{Name: "sw1", Site: "tokyo", Rack: "r1"}, {Name: "sw2", Site: "tokyo", Rack: "r2"}, {Name: "sw3", Site: "osaka", Rack: "r1"}},
		Engines: []fleet.Engine{{Name: "e1", Host: "sw1", Site: "tokyo"}},
	}}
	host := func(name, site string) fleet.Target {
		return fleet.Target{Kind: fleet.KindHost, Name: name, Site: site}
	}
	sw1, sw2, sw3 := host("sw1", "tokyo"), host("sw2", "tokyo"), host("sw3", "osaka")
	web := fleet.Target{Kind: fleet.KindContainer, Scope: "e1", ID: "1", Name: "web", Site: "tokyo"}
	e1 := fleet.Target{Kind: fleet.KindEngine, Name: "e1", Site: "tokyo"}
	for _, tt := range []struct {
		held fleet.Target
		want string
	}{
		{sw1, "sw1 e1/web e1"}, {sw2, "sw2"}, {e1, "e1/web e1"}, {web, "e1/web"},
		{fleet.Target{Kind: fleet.KindRack, Scope: "tokyo", Name: "r1"}, "sw1 e1/web e1"},
		{fleet.Target{Kind: fleet.KindSite, Name: "tokyo"}, "sw1 sw2 e1/web e1"},
		{fleet.Target{Kind: fleet.KindSite, Name: "osaka"}, "sw3"},
	} {
		env.Ledger = noted{holds: []actions.Hold{{Target: tt.held}}}
		var got []string
		for _, target := range []fleet.Target{sw1, sw2, sw3, web, e1} {
			for _, g := range guards.Common() {
				if f := g.Check(t.Context(), env, &actions.Plan{Targets: []fleet.Target{target}}).Findings; len(f) > 0 {
					got = append(got, target.String())
				}
			}
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("a hold on %s covers %q, want %q", tt.held, got, tt.want)
		}
	}
}
