package containers_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/backends/docker"
	"ringside/backends/lab"
)

func TestRecreateNamesTheFilesThatItCarriesOver(t *testing.T) {
	t.Parallel()
	l, r, old := labWithOld(t)
	l.Push(image)
	data := func() string {
		p := r.build(t, "container.recreate", nil, old)
		return said(slices.DeleteFunc(p.Findings, func(f actions.Finding) bool { return f.Guard != "data" }))
	}
	l.Engine("tokyo-1").Write("db", "/var/cache/pages", 5_000_000)
	if got := data(); got != "" {
		t.Errorf("a cache: %s", got)
	}
	l.Engine("tokyo-1").Write("db", "/var/cache/pages", 0)
	r.writeAt(t, old, time.Now().AddDate(-1, 0, 0), map[string]int{"/usr/lib/plugin": 2000})
	if got := data(); !strings.HasPrefix(got, "note data: ") || !strings.Contains(got, "the old container keeps /usr/lib/plugin") {
		t.Errorf("a package's file: %s", got)
	}
	r.writeAt(t, old, time.Now(), map[string]int{"/etc/db.conf": 20, "/run/secrets/key": 20})
	if got := data(); !strings.Contains(got, "outside volumes: /run/secrets/key\n") || !strings.Contains(got, "keeps /etc/db.conf (1 file, 20 B), /usr/lib/plugin (1 file, 2.0 kB);") {
		t.Errorf("a config and a secret: %s", got)
	}
	l.Engine("tokyo-1").Refuse("GET /containers/*/changes", http.StatusInternalServerError, "no", -1)
	if p := r.build(t, "container.recreate", nil, old); !slices.ContainsFunc(p.Findings, func(f actions.Finding) bool { return f.Guard == "data" && f.Unchecked }) {
		t.Errorf("unreadable files: %s", said(p.Findings))
	}
}

func TestRecreateWithALink(t *testing.T) {
	t.Parallel()
	l, r, db := labWithOld(t)
	web := db
	web.Name, web.ID = "web", l.Engine("tokyo-1").Add(lab.ContainerSpec{Name: "web", Image: "busybox:1.36", Links: []lab.LinkSpec{{ID: db.ID, Alias: "mysql"}}})
	l.Push(image)
	warns := func(kind string) bool {
		r.look(t)
		return slices.ContainsFunc(r.build(t, kind, nil, db).Findings, func(f actions.Finding) bool {
			return f.Level == actions.Warn && strings.Contains(f.Text, "link to it (web)")
		})
	}
	if !warns("container.stop") || !warns("container.recreate") {
		t.Error("the plan does not name the container that links to it")
	}
	r.state = nil
	r.recreate(t, db, actions.Args{"verify": "0"})
	if !warns("container.remove") {
		t.Error("the old container can be removed from under the link")
	}
	r.state = nil
	run := r.recreate(t, web, actions.Args{"verify": "0"}) // there is no newer image
	if c := r.named(t, web); run.Status != actions.Succeeded || !slices.Equal(c.Links, []string{"db"}) || warns("container.remove") {
		t.Fatalf("%s %s: it links to %v", run.Status, run.Error, c.Links)
	}
	r.state = nil
	if run = r.rollBack(t, run); run.Status == actions.RolledBack || r.named(t, web).State != docker.Running {
		t.Errorf("it was given up for a container that cannot start: %+v", run)
	}
}

func TestTheNewContainerStaysUntilTheOldOneIsBack(t *testing.T) {
	t.Parallel()
	l, r, old := labWithOld(t)
	l.Push(image)
	p := r.build(t, "container.recreate", actions.Args{"verify": "0"}, old)
	if !slices.ContainsFunc(p.Steps, func(s actions.Step) bool {
		return s.Key == "create" && slices.ContainsFunc(s.UndoEffects, actions.Effect.LosesData)
	}) {
		t.Error("removing the new container does not count as destructive")
	}
	l.Engine("tokyo-1").Refuse("POST /containers/*/start", http.StatusInternalServerError, "no", 1)
	r.recreate(t, old, actions.Args{"verify": "0"})
	r.isBack(t, old) // one that never ran is removed

	run := r.recreate(t, old, actions.Args{"verify": "0"})
	fresh := old
	fresh.ID = r.named(t, old).ID
	l.Engine("tokyo-1").Refuse("POST /containers/*/start", http.StatusInternalServerError, "no", 1)
	if back := r.rollBack(t, run); back.Status == actions.RolledBack || r.get(t, fresh) == nil {
		t.Fatalf("the new container was removed while the old one is down: %+v", back)
	}
	if again, err := runner.Rebuild(t.Context(), r.env, r.reg, run, false); err != nil {
		t.Fatal(err)
	} else if i := slices.IndexFunc(again.Steps, func(s actions.Step) bool { return s.Key == "create" }); again.Steps[i].UndoRequires[0].Holds(t.Context()) == nil {
		t.Error("the precondition holds while the old container is down")
	}
	r.rollBack(t, run)
	r.isBack(t, old)
}

func TestRemovingTheOldContainerLosesNoSharedVolume(t *testing.T) {
	t.Parallel()
	l, r, old := labWithOld(t)
	l.Engine("tokyo-1").Write("db", "/data/rows", 2_000_000)
	l.Push(image)
	r.recreate(t, old, actions.Args{"verify": "0"})
	fresh := old
	fresh.ID = r.named(t, old).ID
	args := actions.Args{"volumes": "true", "force": "true"}
	if got := said(r.build(t, "container.remove", args, old).Findings); strings.Contains(got, "anonymous volume") {
		t.Errorf("the old one alone: %s", got)
	}
	if got := said(r.build(t, "container.remove", args, old, fresh).Findings); !strings.Contains(got, "warn data: loses its anonymous volume at /data") {
		t.Errorf("both: %s", got)
	}
}

func TestHoldsAndLocksFollowARecreate(t *testing.T) {
	t.Parallel()
	l, r, old := labWithOld(t)
	l.Push(image)
	run := r.recreate(t, old, actions.Args{"verify": "0"})
	fresh := old
	fresh.ID = r.named(t, old).ID
	r.look(t)

	if err := r.env.Ledger.Hold(t.Context(), actions.Hold{Target: fresh, Why: "debugging"}); err != nil {
		t.Fatal(err)
	}
	if back, err := runner.Rebuild(t.Context(), r.env, r.reg, run, true); err != nil || !actions.HasFinding(back.Findings, "hold/held") {
		t.Errorf("the rollback: %+v, %v; want it blocked by the hold on the new container", back, err)
	}

	if _, err := r.env.Ledger.Adopt(t.Context(), run.ID, r.env.Actor, actions.Approval{}, false); err != nil {
		t.Fatal(err)
	}
	if stop := r.build(t, "container.stop", nil, fresh); !actions.HasFinding(stop.Findings, "lock/recreating") {
		t.Errorf("want the new container locked with the old one, got:\n%s", said(stop.Findings))
	}
}
