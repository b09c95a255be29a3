package sandboxes_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ringside/actions"
	plans "ringside/actions/sandboxes"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
	"ringside/backends/sandbox"
)

// through puts a proxy between a bastion and engine a. It forwards only the requests for
// which pass returns true.
func (w *world) through(pass func(*http.Request) bool) func(*fleet.Fleet) {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: "engine"})
	proxy.Transport = transport(w.Engine("a").Address())
	server := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if pass(r) {
			proxy.ServeHTTP(rw, r)
		} else {
			http.Error(rw, "the caller is dead", http.StatusInternalServerError)
		}
	}))
	w.t.Cleanup(server.Close)
	return func(f *fleet.Fleet) {
		f.Engines[0].Address, f.Engines[0].Plain = "tcp://"+server.Listener.Addr().String(), true
	}
}

// stalled returns a bastion whose first request ending in suffix blocks until release is
// called.
func (w *world) stalled(suffix string) (b *bastion, arrived <-chan struct{}, release func()) {
	here, goOn := make(chan struct{}), make(chan struct{})
	var seen atomic.Bool
	b = w.bastion(w.through(func(r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, suffix) && !seen.Swap(true) {
			close(here)
			<-goOn
		}
		return true
	}))
	release = sync.OnceFunc(func() { close(goOn) })
	w.t.Cleanup(release)
	return b, here, release
}

// ended returns a world whose sandbox is due to be deleted.
func ended(t *testing.T) *bastion {
	b := newWorld(t).bastion()
	b.do(plans.UpID)
	b.add(3 * day)
	b.do(plans.ReapID)
	b.add(day)
	return b
}

// Promise (data): A reap never deletes a sandbox that somebody has extended, however late they were.
func TestExtendedAtTheLastMoment(t *testing.T) {
	t.Parallel()
	b := ended(t)
	early := b.planned(plans.ReapID)
	drop := b.planned(plans.DropID)
	reaper, arrived, release := b.stalled("/containers/create") // it has read the lease, and is about to mark it
	wait := reaper.start(reaper.planned(plans.ReapID))
	<-arrived
	b.do(plans.ExtendID)
	b.do(plans.WakeID) // a second change frees the name that the reaper needs
	release()
	contains(t, story(wait()), "skipped delete a/eval-wang", "its lease has changed")
	contains(t, story(b.start(early)()), "skipped delete a/eval-wang")
	contains(t, story(b.start(drop)()), "failed delete a/eval-wang", "its end time has changed")
	if s := b.only(); len(s.Parts) != 5 || s.Deleting {
		t.Errorf("%+v", s)
	}
}

func TestExtendedTooLate(t *testing.T) {
	t.Parallel()
	b := ended(t)
	owner, arrived, release := b.stalled("/containers/create")
	wait := owner.start(owner.planned(plans.ExtendID))
	<-arrived
	b.do(plans.ReapID)
	release()
	contains(t, story(wait()), "failed keep", "no longer exists")
	b.has()
}

func TestExtendedWhileItIsStopped(t *testing.T) {
	t.Parallel()
	b := newWorld(t).bastion()
	b.do(plans.UpID)
	b.add(3 * day)
	reaper, arrived, release := b.stalled("/stop")
	wait := reaper.start(reaper.planned(plans.ReapID))
	<-arrived
	b.do(plans.ExtendID, "for", "9d")
	release()
	contains(t, story(wait()), "skipped stop")
	if b.is(sandbox.Running); b.mail() != "" {
		t.Error(b.mail())
	}
}

// A process that dies sends no more requests. This test simulates a crash after each
// request that changes something, from the first request of the up action to the last
// request of the reap that deletes the sandbox.
func TestKilledAtEveryRequest(t *testing.T) {
	if os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("slow: set RINGSIDE_TEST_ALL=1")
	}
	t.Parallel()
	w := newWorld(t)
	w.owner.Notify = ""
	var left atomic.Int64
	var doomed, survivor *bastion
	doomed, survivor = w.bastion(w.through(func(r *http.Request) bool {
		if r.Method == http.MethodPost || r.Method == http.MethodDelete {
			left.Add(-1)
		}
		if left.Load() >= 0 {
			return true
		}
		for _, run := range doomed.runner.Live() { // otherwise it would wait for the engine to come back
			doomed.runner.Cancel(run.ID)
		}
		return false
	})), w.bastion()
	n := int64(0)
	for ; left.Load() <= 0; n++ {
		left.Store(n)
		for _, args := range [][]string{{plans.UpID, "engine", "a", "keep", "1h"}, {plans.ReapID}, {plans.ReapID}} {
			if p, err := doomed.plan(args[0], args[1:]...); err == nil {
				doomed.start(p)()
			}
			w.add(day)
		}
		for i := 0; i < 2 && len(survivor.list()) > 0; i++ {
			survivor.do(plans.ReapID)
			w.add(day)
		}
		w.has()
	}
	if n < 25 {
		t.Errorf("a sandbox's life has only %d changes", n)
	}
}

func TestRunnerKilledInMidJob(t *testing.T) {
	t.Parallel()
	b := newWorld(t).bastion()
	contains(t, b.do(plans.UpID, "job", "48213", "keep", "2h"), "it will be deleted in 2 h")
	b.add(2*time.Hour - time.Second)
	b.idle()
	b.add(time.Second)
	b.bastion().do(plans.ReapID)
	if b.has(); b.mail() != "" {
		t.Error(b.mail())
	}
}

func TestJobStartedTwice(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	one, other := w.bastion(), w.bastion()
	rival := other.planned(plans.UpID, "job", "7", "engine", "b") // neither has seen the other
	end := w.Engine("a").Refuse("POST /volumes/create", 500, "no space left on device", -1)
	contains(t, story(one.start(one.planned(plans.UpID, "job", "7"))()), "no space left on device")
	end()
	one.is(sandbox.Incomplete)
	contains(t, story(other.start(rival)()), "someone else is creating a/eval-7")
	contains(t, other.do(plans.UpID, "job", "7", "engine", "b"), "it already exists")
	contains(t, one.do(plans.UpID, "job", "7"), "it already exists")
	if s := one.only(); s.RunsOn.Name != "a" || !s.Running() || len(s.Parts) != 5 {
		t.Errorf("%+v", s)
	}
	one.do(plans.DropID)
	w.has()
}

func TestDroppedWhileItIsCreated(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	creator, arrived, release := w.stalled("/volumes/create")
	wait := creator.start(creator.planned(plans.UpID))
	<-arrived
	w.bastion().do(plans.DropID)
	release()
	contains(t, story(wait()), "deleted while it was being created")
	w.has()
}

func TestRemovalFailsHalfway(t *testing.T) {
	t.Parallel()
	b := ended(t)
	end := b.Engine("a").Refuse("DELETE /volumes/*_data", 500, "device or resource busy", -1)
	contains(t, story(b.start(b.planned(plans.ReapID))()), "failed delete", "eval-wang_data", "device or resource busy", "deleted container eval-wang-db-1")
	end()
	b.is(sandbox.Deleting)
	if _, err := b.plan(plans.ExtendID); !errors.Is(err, actions.ErrNoWay) {
		t.Errorf("extending half a sandbox: %v", err)
	}
	b.bastion().do(plans.ReapID)
	b.has()
}

// Promise (data): Deleting a sandbox leaves whatever another container uses, even a stopped one, and says so.
func TestSharedWithAStranger(t *testing.T) {
	t.Parallel()
	b := ended(t)
	p := b.planned(plans.ReapID) // the foreign container appears after planning
	const backup = `{"Image": "team/app:1", "HostConfig": {"NetworkMode": "eval-wang_default",
		"Mounts": [{"Type": "volume", "Source": "eval-wang_data", "Target": "/in"}]}}`
	b.call("POST /containers/create?name=backup", backup)
	contains(t, story(b.start(p)()), "done delete", "left alone: volume eval-wang_data is used by backup", "network eval-wang_default is used by backup")
	b.add(30 * day)
	contains(t, b.idle(), "volume eval-wang_data is used by backup")
	if got := fmt.Sprint(b.only().List()); got != "[volume:eval-wang_data network:eval-wang_default]" {
		t.Fatal(got)
	}
	b.call("DELETE /containers/backup", "")
	b.do(plans.ReapID)
	b.add(day / 2)
	b.call("POST /containers/create?name=backup", backup) // the one-day wait restarts
	b.do(plans.ReapID)
	b.call("DELETE /containers/backup", "")
	b.do(plans.ReapID)
	b.add(day - time.Second) // the foreign container may be in the middle of being recreated
	b.idle()
	b.is(sandbox.Leftovers)
	b.add(time.Second)
	b.do(plans.ReapID)
	b.has()
}

// Promise (data): A sandbox never adopts or deletes something that only has the right name or inherited its labels.
func TestLookalikes(t *testing.T) {
	t.Parallel()
	for want, request := range map[string][2]string{
		"eval-wang_data":          {"POST /volumes/create", `{"Name": "eval-wang_data"}`},
		"eval-wang_default":       {"POST /networks/create", `{"Name": "eval-wang_default"}`},
		"/eval-wang-db-1 created": {"POST /containers/create?name=eval-wang-db-1", `{"Image": "team/app:1"}`},
	} {
		b := newWorld(t).bastion()
		b.call(request[0], request[1])
		contains(t, story(b.start(b.planned(plans.UpID))()), "does not belong to this sandbox")
		b.call("POST /containers/create?name=committed", fmt.Sprintf(`{"Image": "team/app:1", "Labels": {"ringside.sandbox": "eval-wang",
			"ringside.sandbox.id": %q, "ringside.sandbox.part": "eval-wang-web-1"}}`, b.only().ID))
		b.do(plans.DropID)
		b.has("/committed created", want)
	}
}

func TestEngineAwayAtTheEnd(t *testing.T) {
	t.Parallel()
	b := newWorld(t).bastion()
	b.do(plans.UpID)
	b.do(plans.UpID, "job", "1")
	b.add(10 * day)
	p := b.planned(plans.ReapID)
	b.Engine("a").Stop()
	contains(t, story(b.start(p)()), "failed stop a/eval-wang", "engine a", "done delete b/eval-1")
	contains(t, said(b.planned(plans.UpID, "owner", "tanaka").Findings), "a does not answer")
	b.Engine("a").Start()
	b.do(plans.ReapID)
	b.idle() // its owner still gets the full grace period
	b.is(sandbox.Ended)
	b.add(day)
	b.do(plans.ReapID)
	b.has()
}

// Promise (data): A clock that jumps never costs a sandbox its grace, and nothing is reaped while an engine's clock disagrees.
func TestClockJumps(t *testing.T) {
	t.Parallel()
	b := newWorld(t).bastion()
	b.do(plans.UpID)
	b.wrong.Store(int64(365 * day))
	contains(t, b.idle(), "the clocks of a and this machine differ by 365 days")
	if _, err := b.plan(plans.UpID, "owner", "tanaka"); err == nil {
		t.Error("a lease was planned by a wrong clock")
	}
	b.wrong.Store(0)

	b.add(365 * day) // both clocks jump, as they would on a single machine
	p := b.planned(plans.ReapID)
	b.wrong.Store(int64(time.Hour))
	contains(t, story(b.start(p)()), "failed stop", "differ by 1 h")
	b.wrong.Store(0)
	b.do(plans.ReapID)
	b.idle()
	b.add(-365 * day)
	b.idle()
	b.add(3 * day) // a stop dated next year must not delay deletion until then
	b.do(plans.ReapID)
	b.idle()
	b.add(day)
	b.do(plans.ReapID)
	b.has()
}

func TestGraceWaitsForTheNotification(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.owner.Notify = "echo no route to the mail server; exit 1"
	b := w.bastion()
	b.do(plans.UpID)
	for range 2 {
		w.add(5 * day)
		contains(t, story(b.start(b.planned(plans.ReapID))()), "failed stop", "no route to the mail server")
	}
	if s := b.only(); s.Running() || len(s.Parts) != 5 {
		t.Errorf("%+v", s)
	}
}

func TestLeasePrunedByHand(t *testing.T) {
	t.Parallel()
	b := newWorld(t).bastion()
	b.do(plans.UpID)
	b.call("DELETE /containers/eval-wang-lease-"+b.only().ID+"-2", "")
	b.add(30 * day)
	contains(t, b.idle(), "its lease was removed")
	contains(t, said(b.planned(plans.DropID).Findings), "warn: wang may still need it")
	b.do(plans.ExtendID, "for", "1h")
	if s := b.only(); s.Owner != "wang" || s.Ends.Sub(b.now()) != time.Hour || s.Grace != day {
		t.Errorf("%+v", s)
	}
}

func TestJobIsKnownWithoutItsLease(t *testing.T) {
	t.Parallel()
	b := newWorld(t).bastion()
	b.do(plans.UpID, "job", "12")
	b.call("DELETE /containers/eval-12-lease-"+b.only().ID+"-2", "")
	if s := b.only(); s.Lost == "" || s.Job != "12" {
		t.Errorf("%+v", s)
	}
}

func TestSecondUpDoesNotRepeatAMigration(t *testing.T) {
	t.Parallel()
	b := newWorld(t).bastion()
	b.must(os.WriteFile(filepath.Join(b.dir, "eval.yaml"), []byte(`services:
  migrate: {image: "team/app:1"}
  web: {image: "team/app:1", depends_on: {migrate: {condition: service_completed_successfully}}}`), 0o600))
	first := b.start(b.planned(plans.UpID))
	for pause := (retry.Backoff{Min: time.Millisecond, Max: 100 * time.Millisecond}); !slices.ContainsFunc(b.list(), (*sandbox.Sandbox).Running); {
		if !pause.Wait(t.Context()) {
			return
		}
	}
	b.call("POST /containers/eval-wang-migrate-1/stop", "")
	if rec := first(); rec.Status != actions.Succeeded {
		t.Fatal(story(rec))
	}
	if b.do(plans.UpID); b.only().Parts[0].Running {
		t.Error("the migration runs again")
	}
}

func TestEngineOutOfAddresses(t *testing.T) {
	t.Parallel()
	b := newWorld(t).bastion()
	b.Engine("a").Refuse("POST /networks/create", 404, "could not find an available, non-overlapping IPv4 address pool among the defaults to assign to the network", 1)
	contains(t, story(b.start(b.planned(plans.UpID))()), "enlarge default-address-pools")
}

func TestMisspeltVariable(t *testing.T) {
	t.Parallel()
	b := newWorld(t).bastion()
	if got := said(b.planned(plans.UpID, "set", "VERSIO=2 VERSION=2").Findings); strings.Count(got, "does not use the variable") != 1 || !strings.Contains(got, "variable VERSIO;") {
		t.Error(got)
	}
}
