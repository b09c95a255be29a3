package command

import (
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/store/timeline"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/views/cli"
	"ringside/views/screen"
)

func TestHandoverMarkdown(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 11, 23, 18, 0, 0, 0, time.Local)
	at := func(hours int) time.Time { return now.Add(time.Duration(hours) * time.Hour) }
	host := func(name string) fleet.Target { return fleet.Target{Kind: fleet.KindHost, Name: name} }
	old := &docker.Container{ID: "old", Image: "team/web", Tag: "1.9.1"}
	snap := &screen.Snapshot{Now: now,
		Problems: []problem.Problem{
			{ID: "a", Severity: problem.Critical, Subject: host("sw042"), Text: "![x](http://evil) <b>", Since: at(-20)},
			{ID: "b", Severity: problem.Warning, Subject: host("sw089"), Text: "BMC silent", Since: now.Add(time.Second), Acked: "acknowledged by mika"},
		},
		Runs: []actions.RunRecord{
			{ID: "r1", Title: "swap web", Status: actions.Succeeded, Actor: actions.Actor{User: "aoi"}, Created: at(-2), Reason: "release"},
			{ID: "r2", Title: "turn on sw017", Status: actions.Running, Actor: actions.Actor{User: "ken"}, Created: at(-1)},
		},
		Services: []deployed.Service{{Service: fleet.Service{Name: "web"}, Live: fleet.Green,
			Blue: deployed.ColourState{Colour: fleet.Blue, Engines: []deployed.EngineColour{{Known: true, Container: old}}}}},
		Holds: []actions.Hold{
			{Target: host("sw017"), By: "ken", Why: "mainboard"},
			{Target: host("sw018"), By: "ken", Why: "burn-in", Until: at(48)},
			{Target: host("sw019"), By: "ken", Why: "disk swap", Until: at(8)},
			{Target: fleet.Target{Kind: fleet.KindContainer, ID: "old", Name: "web-blue"}, By: "aoi", Until: at(1)},
		},
		Acks: []actions.Ack{{Subject: host("sw089"), Text: "BMC silent", By: "mika", Until: at(4)}},
	}
	got := handoverMarkdown(slices.Concat(problemNotes(snap, now), runNotes(snap.Runs, nil), holdNotes(snap, at(12))), now)
	const want = `
## Open problems

- **critical** sw042: ![x]\(http://evil) \<b> (since 22 Nov 22:00)
- **warning** sw089: BMC silent (start unknown); acknowledged by mika

## Running or unfinished

- 17:00 ken: turn on sw017, **unfinished** (run r2)

## Runs

- 16:00 aoi: swap web, **done** (run r1); reason: release

## Ending soon

- **19:00** old colour, web: blue 1.9.1 is kept for rollback (aoi)
- **22:00** acknowledgement, sw089: BMC silent (mika)
- **24 Nov 02:00** hold, sw019: disk swap (ken)

## Still on hold

- **25 Nov 18:00** hold, sw018: burn-in (ken)
- **until removed** hold, sw017: mainboard (ken)
`
	if got != want {
		t.Errorf("got:%s\nwant:%s", got, want)
	}
}

func TestHandover(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.run(t, "containers", "stop", "dev/web", "--yes", "--reason", "memory leak")
	b.run(t, "hold", "add", "db", "--reason", "backup", "--for", "2h")
	r := b.run(t, "handover")
	for _, want := range []string{"# Handover", "dev/web, **done**", "reason: memory leak", "## Ending soon\n\n- **", "hold, dev/db: backup"} {
		if r.code != cli.ExitDone || !strings.Contains(r.out, want) {
			t.Errorf("no %q in %+v", want, r)
		}
	}
	rows := decode(t, b.run(t, "handover", "--since", "1ns", "--ahead", "1h", "-o", "json").out)
	documented(t, "handover", rows)
	if holds := of("hold", rows); len(of("run", rows)) != 0 || len(holds) != 1 || holds[0]["section"] != "holds" {
		t.Errorf("with narrower windows: %v", rows)
	}
}

func TestBriefHandoverShowsHowTroubleEnded(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 11, 23, 18, 0, 0, 0, time.Local)
	start := func(id string, outcome actions.Status) []handoverRow {
		return runNotes([]actions.RunRecord{{ID: id, Title: "start mailq", Actor: actions.Actor{User: "aoi"}, Keys: actions.Keys{id}, Outcome: outcome}}, nil)
	}
	rows := slices.Concat(start("r1", actions.Failed), start("r2", actions.Succeeded), []handoverRow{
		{Section: "events", Kind: "event", Text: "mailq is stopped", Status: "critical", Since: &now, Note: "cleared after 2 min"},
		{Section: "ending", Kind: "hold", Subject: "s002", Text: "disk", By: "aoi", Until: &now},
	})
	want := `No open problems.
## Runs
- 18:00 aoi: start mailq, **failed** (run r1)
- 18:00 aoi: start mailq, **done** (run r2)
## What else happened
- 18:00 **critical** mailq is stopped; cleared after 2 min
## Still on hold
- **until 18:00** hold, s002: disk (aoi)
`
	if got := briefHandover(rows, now, shift); got != want {
		t.Errorf("got:\n%swant:\n%s", got, want)
	}

	want += "The last 12 h also had 1 successful run; --verbose lists them.\n"
	if got := briefHandover(append(rows, start("r3", actions.Succeeded)...), now, shift); got != want {
		t.Errorf("got:\n%swant:\n%s", got, want)
	}
}

func TestABriefHandoverKeepsARollback(t *testing.T) {
	rows := runNotes([]actions.RunRecord{{ID: "r1", Kind: "service.rollback", Title: "roll back web", Status: actions.Succeeded}}, nil)
	if got := briefHandover(rows, time.Now(), shift); !strings.HasPrefix(got, "No open problems.") || !strings.Contains(got, "roll back web") {
		t.Errorf("got %q, want the all-clear and the rollback", got)
	}
}

func TestHandoverHasOneLineForEachIncident(t *testing.T) {
	t.Parallel()
	start := time.Date(2026, 11, 23, 18, 0, 0, 0, time.Local)
	f := &fleet.Fleet{Services: []fleet.Service{{Name: "shop"}, {Name: "blog"}}}
	fleet.Endpoints.Set(f, fleet.Endpoint{Name: "shop", Service: "shop"}, fleet.Endpoint{Name: "shop-home", Service: "shop"}, fleet.Endpoint{Name: "blog", Service: "blog"})

	var events []timeline.Event
	add := func(id problem.ID, subject fleet.Target, severity, text string, from, until int) {
		e := timeline.Event{Kind: timeline.Problem, Verb: timeline.Opened, Problem: string(id), Targets: []fleet.Target{subject}, Severity: severity, Text: text}
		e.At = start.Add(time.Duration(from) * time.Second)
		events = append(events, e)
		if until > 0 {
			e.Verb, e.At = timeline.Closed, start.Add(time.Duration(until)*time.Second)
			events = append(events, e)
		}
	}
	page := func(name, kind, text string, from, until int) {
		add(problem.Endpoints.Symptom(kind).Of(name), fleet.Target{Kind: fleet.KindEndpoint, Name: name}, "critical", text, from, until)
	}

	add(problem.UsersGetErrors.Of("shop"), f.Services[0].Target(), "warning", "users get errors", 0, 200)
	page("shop-home", "status", "returns status 500", 5, 60)
	page("shop-home", "down", "no answer", 60, 120)
	page("shop", "down", "no answer", 70, 110)
	page("shop", "down", "no answer", 600, 660)
	page("blog", "down", "no answer", 610, 670)
	page("blog", "status", "returns status 502", 3000, 0)
	slices.SortStableFunc(events, func(a, b timeline.Event) int { return a.At.Compare(b.At) })

	open := []problem.Problem{{ID: problem.Endpoints.Symptom("status").Of("blog")}}
	const want = `
## What else happened

- 18:00 **critical** shop-home: returns status 500; cleared after 2 min
- 18:10 **critical** blog, shop: no answer; cleared after 1 min
`
	if got := handoverMarkdown(incidentNotes(f, events, open), start); !strings.Contains(got, want+"\n##") {
		t.Errorf("got:%s\nwant:%s", got, want)
	}
}
