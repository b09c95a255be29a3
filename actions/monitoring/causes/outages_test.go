package causes

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions/monitoring/rules/containerrules"
	"ringside/actions/monitoring/rules/servicerules"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
	"ringside/backends/watch"
)

// newShopWithoutDatabase returns a service whose worker has been crashing since its database stopped.
func newShopWithoutDatabase(now time.Time) (deployed.Picture, []problem.Problem) {
	web := &docker.Container{ID: "w", Name: "web", Engine: "e", State: docker.Running, Labels: map[string]string{fleet.LabelService: "shop"}}
	db := &docker.Container{ID: "d", Name: "db", Engine: "e", State: docker.Exited, Finished: now.Add(-time.Minute)}
	worker := &docker.Container{ID: "k", Name: "worker", Engine: "e", State: docker.Restarting, Known: true, Restarts: 9, ExitCode: 1,
		Started: now.Add(-2 * time.Second), Finished: now.Add(-time.Second),
		Labels: map[string]string{fleet.LabelService: "shop", fleet.LabelRole: "worker", fleet.LabelRoleKind: string(fleet.Worker)}}

	spec := fleet.Service{Name: "shop", Engines: []string{"e"}, Traffic: []fleet.Traffic{{Name: "edge"}}}
	service := deployed.Service{
		Service: spec,
		Live:    fleet.Blue,
		Blue:    deployed.ColourState{Colour: fleet.Blue, Engines: []deployed.EngineColour{{Engine: "e", Known: true, Container: web, Roles: []deployed.Role{{Container: worker}}}}},
		Proxies: []deployed.ProxyState{{View: &traffic.View{Live: fleet.Blue}}},
		Stopped: []deployed.StoppedPart{{Need: record.Need{Engine: "e", Part: "db"}, Container: db}},
	}

	store := watch.NewStore()
	store.Put(fleet.Reading{Source: docker.SourceOf("e"), At: now, Facts: &docker.Facts{Engine: "e", Containers: []*docker.Container{db, web, worker}}})
	w := deployed.Picture{Fleet: &fleet.Fleet{Services: []fleet.Service{spec}}, State: store.State(), Services: []deployed.Service{service}}
	crashing, _ := containerrules.ProblemOf(worker, now)
	return w, append(servicerules.Problems(w.Services), crashing)
}

func newFailingPage(name, service string) problem.Problem {
	return problem.Problem{
		ID:       problem.Endpoints.Symptom("status").Of(name),
		Severity: problem.Critical,
		Subject:  fleet.Target{Kind: fleet.KindEndpoint, Name: name},
		Service:  service,
		Probe:    &problem.Probe{Name: "shop.test", Connects: true, ServesErrors: true, MayBeServerFault: true},
	}
}

func TestOneOutageIsOneProblem(t *testing.T) {
	acknowledged := newFailingPage("home", "shop")
	acknowledged.Acked = "acknowledged"
	usersErrors := problem.Recall(problem.UsersGetErrors.Of("shop"), "services", problem.Critical, fleet.Service{Name: "shop"}.Target(), "")

	for name, c := range map[string]struct {
		sites []problem.Problem
		want  []problem.ID
	}{
		"no site":         {nil, []problem.ID{"service/part-down/e/db/shop"}},
		"users' errors":   {[]problem.Problem{usersErrors}, []problem.ID{"service/errors/shop"}},
		"two pages":       {[]problem.Problem{usersErrors, newFailingPage("up", "shop"), newFailingPage("home", "shop")}, []problem.ID{"endpoint/home/status"}},
		"an acknowledged": {[]problem.Problem{acknowledged}, []problem.ID{"service/part-down/e/db/shop", "endpoint/home/status"}},
	} {
		now := time.Now()
		w, problems := newShopWithoutDatabase(now)
		if len(problems) != 3 {
			t.Fatalf("got %+v, want the database, the work and the worker", problems)
		}
		problems = append(problems, c.sites...)
		NameSuspects(w, problems, nil, now)
		FoldOutages(problems)

		var got []problem.ID
		for _, p := range ListOutages(problems) {
			got = append(got, p.ID)
			if p.IsFailingSite() && !strings.Contains(p.Before, "db on e") {
				t.Errorf("%s: got the cause %q, want the database", name, p.Before)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestTwoPagesOfASiteWithoutAServiceAreOneProblem(t *testing.T) {
	problems := []problem.Problem{newFailingPage("home", ""), newFailingPage("up", ""), newFailingPage("wiki", "")}
	problems[2].Probe.Name = "wiki.test"
	NameSuspects(deployed.Picture{Fleet: &fleet.Fleet{}}, problems, nil, time.Now())
	FoldOutages(problems)

	if got := ListOutages(problems); len(got) != 2 || problems[1].Under != problems[0].ID {
		t.Errorf("got %+v, want the shop and the wiki", got)
	}
}

func TestAStoppedProxyIsOneProblemForAllItsSites(t *testing.T) {
	var problems []problem.Problem
	for service, address := range map[string]string{"shop": "192.0.2.1", "wiki": "192.0.2.1", "blog": "192.0.2.2"} {
		page := newFailingPage(service+"-home", service)
		page.Probe = &problem.Probe{Name: service + ".test", Address: netip.MustParseAddr(address), Port: 443, MayBeServerFault: true}
		proxy := problem.Problem{ID: problem.ProxySilent.Of(service, "traefik"), Severity: problem.Warning, Subject: fleet.Service{Name: service}.Target()}
		problems = append(problems, page, proxy)
	}
	NameSuspects(deployed.Picture{Fleet: &fleet.Fleet{}, State: &watch.State{}}, problems, nil, time.Now())
	FoldOutages(problems)

	var got []string
	for _, p := range ListOutages(problems) {
		got = append(got, p.Subject.Name)
	}
	if slices.Sort(got); !slices.Equal(got, []string{"blog-home", "shop-home"}) {
		t.Errorf("got %q, want one problem for each server", got)
	}
}

func TestACrashingProxySharesTheAlertOfItsSites(t *testing.T) {
	for dir, want := range map[string]bool{"/home/ops/routes": true, "/srv/other": false} {
		now := time.Now()
		w, _ := newShopWithoutDatabase(now)
		w.Services[0].Traffic[0].Traefik = &fleet.Traefik{File: "/home/ops/routes/shop.yaml"}
		proxy := &docker.Container{ID: "p", Name: "proxy", Engine: "e", Image: "traefik", State: docker.Restarting, Known: true, Restarts: 9, ExitCode: 1,
			Started: now.Add(-2 * time.Second), Finished: now.Add(-time.Second), Labels: map[string]string{traffic.LabelRoutes: dir}}
		facts, _ := docker.Latest(w.State, "e")
		facts.Containers = append(facts.Containers, proxy)

		crashing, _ := containerrules.ProblemOf(proxy, now)
		crashing.Since = now
		problems := []problem.Problem{newFailingPage("home", "shop"), crashing}
		NameSuspects(w, problems, nil, now)
		if got := slices.Contains(problems[0].SharesAlert, crashing.ID); got != want {
			t.Errorf("for a proxy that reads %s: got %v, want %v", dir, got, want)
		}
	}
}

func TestPagesThatFailInTurnForOneReasonAreOneProblem(t *testing.T) {
	now := time.Now()
	w, problems := newShopWithoutDatabase(now)
	home, health := newFailingPage("home", "shop"), newFailingPage("up", "shop")
	home.Since = now.Add(-time.Minute)
	health.Since = now.Add(10 * time.Minute)
	problems = append(problems, home, health)
	NameSuspects(w, problems, nil, health.Since)
	FoldOutages(problems)

	if got := ListOutages(problems); len(got) != 1 {
		t.Errorf("got %d problems, want one", len(got))
	}
}

func TestAFailingSiteQuotesItsLastError(t *testing.T) {
	for age, want := range map[time.Duration]string{time.Second: "ERROR cannot reach postgres://shop:", 2 * time.Minute: ""} {
		now := time.Now()
		w, _ := newShopWithoutDatabase(now)
		problems := []problem.Problem{newFailingPage("home", "shop")}
		lastErrors := LastErrors{ReadLog: func(_ context.Context, c *docker.Container, _, _ int) ([]docker.LogLine, error) {
			return []docker.LogLine{
				{At: now.Add(-age), Text: "2027/01/04 21:00:00 ERROR cannot reach postgres://shop:hush56@db/shop \x1b[2J"},
				{At: now, Text: `"GET /error HTTP/1.1" 500`},
			}, nil
		}}

		lastErrors.Read(t.Context(), w, lastErrors.ListDue(problems, now))
		lastErrors.Quote(w, problems, now)
		got := problems[0].LastError
		if isSafe := !strings.Contains(got, "hush") && !strings.Contains(got, "\x1b"); !strings.HasPrefix(got, want) || (got == "") != (want == "") || !isSafe {
			t.Errorf("for a line of %v ago: got %q, want %q, masked", age, got, want)
		}
		if due := lastErrors.ListDue(problems, now.Add(time.Second)); due != nil {
			t.Errorf("got %d logs to read again at once, want none", len(due))
		}
	}
}

func TestAFailingSiteQuotesTheEndOfATraceback(t *testing.T) {
	for _, want := range []string{
		"psycopg2.errors.InsufficientPrivilege: permission denied for table items",
		"jinja2.exceptions.TemplateNotFound: home.html",
		"shop.models.Item.DoesNotExist: Item matching query does not exist.",
	} {
		now := time.Now()
		w, _ := newShopWithoutDatabase(now)
		problems := []problem.Problem{newFailingPage("home", "shop")}
		lastErrors := LastErrors{ReadLog: func(context.Context, *docker.Container, int, int) ([]docker.LogLine, error) {
			return []docker.LogLine{
				{At: now, Text: "ERROR in app: Exception on / [GET]"},
				{At: now, Text: "Traceback (most recent call last):"},
				{At: now, Text: `  File "/app/app.py", line 12, in home`},
				{At: now, Text: want},
				{At: now, Text: "shop.jobs.Mailer: sent 3 messages"},
			}, nil
		}}

		lastErrors.Read(t.Context(), w, lastErrors.ListDue(problems, now))
		lastErrors.Quote(w, problems, now)
		if got := problems[0].LastError; !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestOnlyADiskThatASiteUsesIsItsSuspect(t *testing.T) {
	for mount, want := range map[string]bool{"/": true, "/var/log": true, "/data": true, "/srv": true, "/srv/shop/uploads": true, "/srv/shop2": false, "/mnt/spare": false} {
		now := time.Now()
		w, _ := newShopWithoutDatabase(now)
		w.Fleet.Hosts = []fleet.Host{{Name: "h"}}
		w.Fleet.Engines = []fleet.Engine{{Name: "e", Host: "h"}}
		facts, _ := docker.Latest(w.State, "e")
		facts.DataDirs = []string{"/data/docker"}
		facts.Containers[1].Storage = []docker.Storage{{OnHost: "/srv/shop"}, {Volume: "cache"}}

		full := problem.Problem{ID: problem.HostDisk.Of("h", string(problem.MountFull)+mount), Severity: problem.Critical, Subject: w.Fleet.Hosts[0].Target(), Since: now}
		problems := []problem.Problem{newFailingPage("home", "shop"), full}
		NameSuspects(w, problems, nil, now)
		if got := problems[0].Suspect != nil; got != want {
			t.Errorf("%s: got %q, want a suspect: %t", mount, problems[0].Before, want)
		}
	}
}
