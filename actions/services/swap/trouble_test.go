package swap_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
	"ringside/backends/traffic"
)

// hooked returns a lab whose steps call the given hook.
func hooked(t *testing.T, s shape, at func(l *lab.Lab, r *rig, point string, step int)) (*lab.Lab, *rig) {
	t.Helper()
	l, err := lab.Start(s.options())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	var r *rig
	r, err = open(t.Context(), l.Fleet(), filepath.Join(t.TempDir(), "ledger.db"), func(point string, step int) { at(l, r, point, step) })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.close)
	return l, r
}

// stepNamed reports whether the name of the active run's step i starts with prefix.
func stepNamed(r *rig, i int, prefix string) bool {
	live := r.Live()
	return len(live) > 0 && i < len(live[0].Steps) && strings.HasPrefix(live[0].Steps[i].Name, prefix)
}

// Whatever goes wrong in a deploy or swap, users stay on or return to the old colour, no
// request fails, and the run reports what happened.
func TestGoesWrong(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	var all cases
	defer all.Wait()
	web := func(r lab.Release) map[string]lab.Release { return map[string]lab.Release{"team/web:2": r} }
	for name, c := range map[string]struct {
		shape  shape
		before func(*lab.Lab, *rig)                             // called before the action
		at     func(l *lab.Lab, r *rig, point string, step int) // called mid-run
		args   actions.Args                                     // default: deploy 2 and swap
		want   string                                           // expected in the run's errors
		errors bool                                             // the release itself may fail some requests
		after  func(t *testing.T, l *lab.Lab, r *rig, rec actions.RunRecord)
	}{
		"never healthy": {shape: shape{releases: web(lab.Release{Ill: true}), gate: fleet.Gate{Within: hopeless}}, want: "is not healthy after 10 s: it is unhealthy"},
		"dies at once":  {shape: shape{releases: web(lab.Release{Dies: true})}, want: " exited"},
		"restarts in the gate": {shape: shape{releases: web(lab.Release{Errors: 100}), gate: fleet.Gate{Path: "/"}}, want: "exited and was restarted", at: func(l *lab.Lab, r *rig, point string, i int) {
			if point == "before" && stepNamed(r, i, "gate") {
				l.Engine("tokyo-1").CrashLoop("web-green-"+r.Live()[0].ID, true)
			}
		}},
		"gone in the gate": {want: "no green container on tokyo-2", at: func(l *lab.Lab, r *rig, point string, i int) {
			if point == "before" && stepNamed(r, i, "gate") {
				l.Engine("tokyo-2").Remove("web-green-" + r.Live()[0].ID)
			}
		}},
		"preview fails": {shape: shape{releases: web(lab.Release{Errors: 100}), gate: fleet.Gate{Path: "/", Within: hopeless}},
			want: "green failed the gate: GET / returned 500, expected 200 (on tokyo-1, on tokyo-2); not ready after 10 s; if it needs longer to start, raise gate.within"},
		"preview is slow": {shape: shape{releases: web(lab.Release{Slow: 80 * time.Millisecond}), gate: fleet.Gate{Path: "/", Latency: 40 * time.Millisecond, Within: hopeless}},
			want: "over the limit of 40 ms"},
		"sick after the switch": {shape: shape{releases: web(lab.Release{SickAfter: 10}), verify: patience}, errors: true,
			want: "green failed after the switch: "},
		"errors after the switch": {shape: shape{releases: web(lab.Release{Errors: 30}), verify: patience}, errors: true,
			want: "% errors ("},
		"dies after the switch": {shape: shape{verify: patience}, errors: true, want: "green failed after the switch: ",
			at: func(l *lab.Lab, r *rig, point string, i int) {
				if point == "before" && stepNamed(r, i, "watch") {
					go func() {
						for r.Live()[0].Steps[i].Total == 0 && !r.Live()[0].Status.Final() { // wait until the watch has seen it healthy
							time.Sleep(5 * time.Millisecond)
						}
						l.Engine("tokyo-1").Crash("web-green-" + r.Live()[0].ID)
						l.Engine("tokyo-2").Crash("web-green-" + r.Live()[0].ID)
					}()
				}
			}},
		"disk full at the pull": {before: func(l *lab.Lab, _ *rig) {
			l.Engine("tokyo-2").Refuse("POST /images/create", 500, "write /var/lib/docker/tmp/x: no space left on device", -1)
		}, want: "no space left on device: free disk space on the engine"},
		"disk full at the create": {before: func(l *lab.Lab, _ *rig) {
			l.Engine("tokyo-2").Refuse("POST /containers/create", 500, "mkdir /var/lib/docker/overlay2/x: no space left on device", -1)
		}, want: "no space left on device: free disk space on the engine"},
		"port taken": {at: func(l *lab.Lab, r *rig, point string, i int) {
			if point == "before" && stepNamed(r, i, "start tokyo-1") {
				l.Engine("tokyo-1").Refuse("POST /containers/*/start", 500, "driver failed programming external connectivity: port is already allocated", -1)
			}
		}, want: "port is already allocated"},
		"proxy refuses": {before: func(l *lab.Lab, _ *rig) { l.Proxies("web")[0].Refuse("Permission denied") }, want: "HAProxy refused: Permission denied"},
		"proxy is deaf": {before: func(l *lab.Lab, _ *rig) { l.Proxies("web")[0].Deafen(true) }, want: "HAProxy accepted the switch but did not apply it"},
		"second proxy refuses": {shape: shape{proxies: 2}, before: func(l *lab.Lab, _ *rig) { l.Proxies("web")[1].Refuse("Permission denied") },
			want: "HAProxy refused: Permission denied"},
		"second proxy is deaf": {shape: shape{proxies: 2}, before: func(l *lab.Lab, _ *rig) { l.Proxies("web")[1].Deafen(true) },
			want: "HAProxy accepted the switch but did not apply it"},
		"switched by hand while watched": {shape: shape{verify: patience}, want: "someone switched haproxy by hand: be_web_blue is live there",
			at: func(l *lab.Lab, r *rig, point string, i int) {
				if point == "before" && stepNamed(r, i, "watch") {
					for _, f := range l.Faults() {
						if f.ID == "hand/web" {
							f.Toggle()
						}
					}
				}
			}},
		"engine dies before the start": {at: func(l *lab.Lab, r *rig, point string, i int) {
			if point == "before" && stepNamed(r, i, "start tokyo-2") && r.once() {
				l.Engine("tokyo-2").Stop()
			}
		}, want: "engine tokyo-2: ", after: func(t *testing.T, l *lab.Lab, r *rig, rec actions.RunRecord) {
			l.Engine("tokyo-2").Start()
			until(t, "the containers are back", func() bool { st := r.look(t); ok, _ := st.Blue.Up(); return ok })
			id, err := r.Resume(t.Context(), rec.ID, confirmed)
			if rec := r.ended(t, id, err); rec.Status != actions.Succeeded {
				t.Errorf("resumed when the engine was back: %s %s\n%s", rec.Status, rec.Error, steps(rec))
			}
		}},
		"Compose file changes in mid-run": {at: func(l *lab.Lab, r *rig, point string, i int) {
			if point == "before" && stepNamed(r, i, "pull") {
				text, _ := os.ReadFile(r.s.Compose.File)
				os.WriteFile(r.s.Compose.File, []byte(strings.Replace(string(text), "COLOUR:", "COLOR:", 1)), 0o644)
			}
		}, want: "has changed since the plan was made: roll the run back and deploy again"},
	} {
		all.run(t, name, c.shape.gate.Within == hopeless, func(t *testing.T) {
			at := c.at
			if at == nil {
				at = func(*lab.Lab, *rig, string, int) {}
			}
			l, r := hooked(t, c.shape, at)
			if c.before != nil {
				c.before(l, r)
			}
			stop := r.load(t)
			args := c.args
			if args == nil {
				args = argsOf("service.deploy")
			}
			rec := r.act(t, "service.deploy", args)
			if rec.Status != actions.Failed || !strings.Contains(steps(rec), c.want) {
				t.Errorf("%s %s, want %q\n%s", rec.Status, rec.Error, c.want, steps(rec))
			}
			st := r.look(t)
			if st.Live != fleet.Blue || !st.Settled() {
				t.Errorf("live is %q, settled %v, %s", st.Live, st.Settled(), st.Why)
			}
			if res := stop(); !c.errors && res.Failed+res.IdleClosed > 0 {
				t.Errorf("%v, first %s", res, res.First)
			}
			if c.after != nil {
				c.after(t, l, r, rec)
				return
			}
			id, err := r.Rollback(t.Context(), rec.ID, confirmed)
			if errors.Is(err, actions.ErrNoWay) {
				return
			}
			if rec := r.ended(t, id, err); rec.Status != actions.RolledBack {
				t.Errorf("rolled back: %s %s\n%s", rec.Status, rec.Error, steps(rec))
			}
			r.expect(t, atFirst)
		})
	}
}

// Predictable problems block the plan or add a warning, with a suggested fix.
func TestFindings(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	for name, c := range map[string]struct {
		shape  shape
		before func(t *testing.T, l *lab.Lab, r *rig)
		act    string
		args   actions.Args
		want   string // finding or error
	}{
		"stamped for verification": {shape: shape{environment: "production", releases: map[string]lab.Release{"team/web:2": {Labels: map[string]string{fleet.LabelEnvironment: "verification"}}}},
			before: func(t *testing.T, _ *lab.Lab, r *rig) {
				e, _ := r.world.Engine("tokyo-1")
				if _, err := e.Pull(t.Context(), "team/web:2", nil); err != nil {
					t.Fatal(err)
				}
			}, want: "block stamp: team/web:2 the image is labelled for verification, but this is production"},
		"not in the registry": {args: actions.Args{"image": "missing"}, want: "error: deploy: no engine can pull team/web:missing; nothing was changed"},
		"unknown digest":      {args: actions.Args{"image": "team/web@sha256:" + strings.Repeat("ab", 32)}, want: "note digest: web users are on blue 1"},
		"other repository":    {args: actions.Args{"image": "team/api:2"}, want: `error: deploy: image "team/api:2": service web is deployed from team/web, not from team/api`},
		"no tag":              {args: actions.Args{"image": "team/web"}, want: "error: deploy: image \"team/web\": missing tag or digest: use team/web:TAG"},
		"network":             {shape: shape{compose: "    networks: [back]\nnetworks: {back: {name: back, external: true}}\n"}, want: "declares both network_mode and networks"},
		"dependency":          {shape: shape{compose: "    depends_on: {db: {condition: service_healthy}}\n  db: {image: postgres}\n"}, want: "block depends_on: tokyo-1 web/db does not meet the Compose file's condition (service_healthy)"},
		"refused key":         {shape: shape{compose: "    pre_stop: [{command: a}]\n"}, want: "cannot use pre_stop in service web: hooks are not run"},
		"replaced key":        {shape: shape{compose: "    container_name: web\n"}, want: "note compose: web container_name web is replaced"},
		"unset variable":      {shape: shape{environment: "production", compose: "    user: $RINGSIDE_UNSET\n"}, want: "block compose: web the variable RINGSIDE_UNSET is not set"},
		"engine silent":       {before: func(_ *testing.T, l *lab.Lab, _ *rig) { l.Engine("tokyo-2").Stop() }, want: "block engine: tokyo-2 does not answer: "},
		"service held":        {before: held(fleet.Target{Kind: fleet.KindService, Name: "web"}), want: "block hold: web put on hold by aoi until removed: new disks"},
		"engine held":         {before: held(fleet.Target{Kind: fleet.KindEngine, Name: "tokyo-2"}), want: "block hold: tokyo-2 put on hold by aoi"},
		"site held":           {before: held(fleet.Target{Kind: fleet.KindSite, Name: "tokyo"}), want: "block hold: tokyo put on hold by aoi"},
		"disk full": {before: func(_ *testing.T, l *lab.Lab, _ *rig) { l.Engine("tokyo-2").SetSpace(100 << 20) },
			want: "block disk: tokyo-2 disk too full: 104.9 MB free, the image may need 268.4 MB; on that server"},
		"disk nearly full": {before: func(t *testing.T, l *lab.Lab, r *rig) {
			l.Engine("tokyo-2").SetSpace(roomFor(t, r, "tokyo-2") + 20<<20)
		},
			want: "warn disk: tokyo-2 disk nearly full: "},
		"disk not known": {want: "note disk: tokyo-1 free disk space is unknown"},
		"registry denies": {before: func(_ *testing.T, l *lab.Lab, _ *rig) {
			l.Engine("tokyo-2").Refuse("GET /distribution/*", 401, "unauthorized: authentication required", -1)
		}, want: "block registry: tokyo-2 team/web:2 is not in its registry, or your login cannot read it: push it, or run docker login docker.io"},
		"half switched": {before: func(t *testing.T, l *lab.Lab, r *rig) {
			p := l.Proxies("web")[0]
			text, _ := os.ReadFile(p.MapFile())
			os.WriteFile(p.MapFile(), []byte(strings.ReplaceAll(string(text), "blue", "green")), 0o644)
		}, want: "block proxy: web/haproxy sends users to be_web_blue, but its saved config says be_web_green: first run ringside services settle web"},
		"proxy silent": {before: func(_ *testing.T, l *lab.Lab, _ *rig) { l.Proxies("web")[0].Stop() }, want: "error: deploy: nothing was changed: the live colour is unknown: haproxy does not answer"},
		"neither colour": {before: func(t *testing.T, l *lab.Lab, r *rig) {
			p := l.Proxies("web")[0]
			text, _ := os.ReadFile(p.MapFile())
			os.WriteFile(p.MapFile(), []byte(strings.ReplaceAll(string(text), "blue", "maintenance")), 0o644)
			p.Reload()
		}, want: "error: deploy: nothing was changed: the live colour is unknown: haproxy: the map sends web.example to be_web_maintenance, which matches neither colour"},
		"wrong port": {before: func(_ *testing.T, _ *lab.Lab, r *rig) {
			p := r.fleet.Services[0].Ports.Engines["tokyo-1"]
			p.Green = 7
			r.fleet.Services[0].Ports.Engines["tokyo-1"] = p
		}, want: "block proxy: web/haproxy be_web_green has no server with port 7, where tokyo-1 publishes green: correct the proxy's configuration, or ports: in ringside.yaml; if both are right, delete HAProxy's stale server-state-file"},
		"nothing to swap to":    {act: "service.swap", want: "error: nothing to swap to; nothing was changed: users are on blue, and green is empty. Deploy first: ringside deploy web --image IMAGE"},
		"nothing to go back to": {act: "service.rollback", want: "error: nothing to roll back to; nothing was changed: users are on blue, and green is empty"},
		"nothing to retire":     {act: "service.retire", want: "error: retire: nothing to do: blue is live, and the idle colour of web is empty"},
		"nothing to settle":     {act: "service.settle", want: "error: settle: nothing to do: all saved configs of web match the live colour"},
		"swap to the sick": {act: "service.swap", before: func(t *testing.T, l *lab.Lab, r *rig) {
			r.done(t, "service.deploy", actions.Args{"image": "2"})
			l.Engine("tokyo-2").SetHealth(r.look(t).Green.Engines[1].Container.Name, "unhealthy")
		}, want: "block health: web green is not ready for users: tokyo-2/web-green-"},
		"swap to half": {act: "service.swap", before: func(t *testing.T, l *lab.Lab, r *rig) {
			r.done(t, "service.deploy", actions.Args{"image": "2"})
			l.Engine("tokyo-2").Remove(r.look(t).Green.Engines[1].Container.Name)
		}, want: "note role: web recreates the containers that green has lost: web on tokyo-2"},
		"swap to half, without a record": {act: "service.swap", before: func(t *testing.T, l *lab.Lab, r *rig) {
			l.Engine("tokyo-1").Add(lab.ContainerSpec{Name: "web-green-2", Image: "team/web:2", Labels: map[string]string{fleet.LabelService: "web", fleet.LabelColour: "green", fleet.LabelRun: "2"}})
		}, want: "block digest: web green runs different releases on different engines"},
		"no way back from a migration": {act: "service.rollback", before: func(t *testing.T, _ *lab.Lab, r *rig) {
			p := r.build(t, "service.deploy", actions.Args{"image": "2", "swap": "true", "contract-migration": "true"})
			if !strings.Contains(said(p.Findings), "warn migration: web rollback will not be safe: the new release includes a contract migration") {
				t.Errorf("no word about the migration\n%s", said(p.Findings))
			}
			id, err := r.Start(t.Context(), p, confirmed)
			r.ended(t, id, err)
		}, want: "block migration: web green (live) included a contract migration: the older release may no longer work"},
		"takes a rollback away": {before: func(t *testing.T, _ *lab.Lab, r *rig) {
			r.done(t, "service.deploy", argsOf("service.deploy"))
		}, args: actions.Args{"image": "3"}, want: "note hold: tokyo-"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, r := newLab(t, c.shape)
			if c.before != nil {
				c.before(t, l, r)
			}
			act, args := c.act, c.args
			if act == "" {
				act = "service.deploy"
			}
			if args == nil && act == "service.deploy" {
				args = actions.Args{"image": "2"}
			}
			p, err := r.reg.Build(t.Context(), r.env, act, []fleet.Target{r.s.Target()}, args)
			got := ""
			if err != nil {
				got = "error: " + err.Error()
			} else {
				got = said(p.Findings)
			}
			if !strings.Contains(got, c.want) {
				t.Errorf("got\n%s\nwant %s", got, c.want)
			}
		})
	}
}

func held(target fleet.Target) func(*testing.T, *lab.Lab, *rig) {
	return func(t *testing.T, _ *lab.Lab, r *rig) {
		if err := r.led.Hold(t.Context(), actions.Hold{Target: target, By: "aoi", Why: "new disks", Since: time.Now()}); err != nil {
			t.Fatal(err)
		}
	}
}

// roomFor returns the free space that an engine needs for an image like the live one.
func roomFor(t *testing.T, r *rig, engine string) int64 {
	t.Helper()
	e, _ := r.world.Engine(engine)
	img, err := e.ImageOf(t.Context(), "team/web:1")
	if err != nil {
		t.Fatal(err)
	}
	return max(img.Size, 256<<20)
}

// A block caused by an environment label found during planning can be overridden with a
// reason. A label first seen after the pull stops the run.
func TestStamp(t *testing.T) {
	t.Parallel()
	stamped := shape{environment: "production", releases: map[string]lab.Release{"team/web:2": {Labels: map[string]string{fleet.LabelEnvironment: "verification"}}}}
	_, r := newLab(t, stamped)
	rec := r.act(t, "service.deploy", actions.Args{"image": "2"})
	if want := "the image is labelled for verification, but this is production: make a new plan to override this"; rec.Status != actions.Failed || !strings.Contains(steps(rec), want) {
		t.Errorf("%s, want %q\n%s", rec.Status, want, steps(rec))
	}
	p := r.build(t, "service.deploy", actions.Args{"image": "2"})
	if !p.Blocked() || !strings.Contains(said(p.Findings), "block stamp: team/web:2 the image is labelled for verification") {
		t.Fatalf("%s", said(p.Findings))
	}
	id, err := r.Start(t.Context(), p, actions.Approval{Confirmed: true, Override: "the fix cannot wait"})
	if rec := r.ended(t, id, err); rec.Status != actions.Succeeded || !strings.Contains(rec.Override, "cannot wait") {
		t.Errorf("%s, override %q\n%s", rec.Status, rec.Override, steps(rec))
	}
}

// Two operators swap at the same time. On one machine the ledger admits only one of them,
// and across machines the markers do the same. If the markers were pruned, the proxy's own
// state is checked.
func TestTwoOperators(t *testing.T) {
	t.Parallel()
	var swapping atomic.Bool
	tried := make(chan struct{}) // the swap waits until the others have attempted their own
	l, one := hooked(t, shape{}, func(*lab.Lab, *rig, string, int) {
		if swapping.Load() {
			select {
			case <-tried:
			case <-t.Context().Done():
			}
		}
	})
	one.done(t, "service.deploy", actions.Args{"image": "2"})
	elsewhere, err := open(t.Context(), l.Fleet(), filepath.Join(t.TempDir(), "ledger.db"), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer elsewhere.close()
	elsewhere.env.Actor.Machine = "another"
	elsewhere.env.Actor.Host, elsewhere.env.Actor.User = "ops-2", "ren"

	mine, theirs := one.build(t, "service.swap", nil), elsewhere.build(t, "service.swap", nil)
	again := one.build(t, "service.swap", nil)
	swapping.Store(true)
	id, err := one.Start(t.Context(), mine, confirmed)
	if err != nil {
		t.Fatal(err)
	}
	var held *actions.HeldError
	if _, err := one.Start(t.Context(), again, confirmed); !errors.As(err, &held) || held.Lock.Run != id {
		t.Errorf("on the same machine: %v", err)
	}
	held = nil
	if _, err := elsewhere.Start(t.Context(), theirs, confirmed); !errors.As(err, &held) || held.Lock.Run != id || held.Lock.Actor.User != one.env.Actor.User {
		t.Errorf("on another machine: %v", err)
	}
	p := elsewhere.build(t, "service.swap", nil)
	if want := "block service lock: web locked by \"swap web from blue 1 to green 2\": "; !strings.Contains(said(p.Findings), want) || !p.Blocked() {
		t.Errorf("no %q in\n%s", want, said(p.Findings))
	}
	close(tried)
	if rec := one.ended(t, id, nil); rec.Status != actions.Succeeded {
		t.Fatal(steps(rec))
	}
	// The other operator's earlier plan is out of date: users are already on green.
	theirs2, err := elsewhere.Start(t.Context(), withID(theirs), confirmed)
	rec := elsewhere.ended(t, theirs2, err)
	if rec.Status != actions.Succeeded {
		t.Errorf("%s %s\n%s", rec.Status, rec.Error, steps(rec))
	}
	one.expect(t, blueStopped)
	// The proxy refuses a switch if its state differs from what the operator saw.
	var moved *traffic.MovedError
	if err := one.world.Proxies("web")[0].Switch(context.Background(), "", fleet.Blue); !errors.As(err, &moved) {
		t.Errorf("not refused: %v", err)
	}
}

// withID gives a refused plan a new run ID.
func withID(p *actions.Plan) *actions.Plan {
	p.ID = actions.NewID(time.Now())
	return p
}

// A run that died leaves its lock behind. On the same machine, the run is known to be dead
// and its lock is taken over. On another machine, taking over the lock requires an
// override.
func TestDeadLock(t *testing.T) {
	t.Parallel()
	l, r := newLab(t, shape{})
	stop := make(chan struct{})
	_, h := hookedOn(t, l, func(point string, i int) {
		if point == "before" {
			<-stop
		}
	})
	p := h.build(t, "service.deploy", actions.Args{"image": "2"})
	id, err := h.Start(t.Context(), p, confirmed)
	if err != nil {
		t.Fatal(err)
	}
	// The view from another machine.
	r.env.Actor.Machine = "another"
	r.env.Actor.Host = "ops-2"
	q := r.build(t, "service.deploy", actions.Args{"image": "3"})
	if !q.Blocked() || !strings.Contains(said(q.Findings), "ask them, or override to take over the lock") {
		t.Errorf("%s", said(q.Findings))
	}
	run, err := r.Start(t.Context(), q, actions.Approval{Confirmed: true, Override: "their console died"})
	if rec := r.ended(t, run, err); rec.Status != actions.Succeeded {
		t.Errorf("%s\n%s", rec.Error, steps(rec))
	}
	close(stop)
	h.ended(t, id, nil)
}

func hookedOn(t *testing.T, l *lab.Lab, at func(string, int)) (*lab.Lab, *rig) {
	r, err := open(t.Context(), l.Fleet(), filepath.Join(t.TempDir(), "ledger.db"), at)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.close)
	return l, r
}

// A run is not affected if the clock jumps forward or back by hours.
func TestClockJumps(t *testing.T) {
	t.Parallel()
	_, r := newLab(t, shape{})
	var n atomic.Int64
	r.env.Now = func() time.Time { return time.Now().Add(time.Duration(n.Add(1)%3-1) * 5 * time.Hour) }
	rec := r.act(t, "service.deploy", argsOf("service.deploy"))
	if rec.Status != actions.Succeeded {
		t.Errorf("%s %s\n%s", rec.Status, rec.Error, steps(rec))
	}
	if st := r.look(t); st.Live != fleet.Green || !st.Settled() {
		t.Errorf("live is %q", st.Live)
	}
}

// Settle updates a proxy's saved config to match its live colour, however they diverged.
func TestSettle(t *testing.T) {
	t.Parallel()
	l, r := newLab(t, shape{proxies: 2})
	p := l.Proxies("web")[1]
	text, _ := os.ReadFile(p.MapFile())
	os.WriteFile(p.MapFile(), []byte(strings.ReplaceAll(string(text), "blue", "green")), 0o644)
	rec := r.done(t, "service.settle", nil)
	if len(rec.Steps) != 1 || rec.Steps[0].Name != "settle haproxy-2" {
		t.Errorf("%s", steps(rec))
	}
	r.expect(t, atFirst)
}

// Containers kept for rollback are protected from other plans.
func TestKept(t *testing.T) {
	t.Parallel()
	_, r := newLab(t, shape{keepsOld: true})
	r.done(t, "service.deploy", argsOf("service.deploy"))
	blue := r.look(t).Blue.Engines[0].Container
	p, err := r.reg.Build(t.Context(), r.env, "container.stop", []fleet.Target{{Kind: fleet.KindContainer, Scope: "tokyo-1", ID: blue.ID, Name: blue.Name}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if !p.Blocked() || !strings.Contains(said(p.Findings), "kept for rollback of web") {
		t.Errorf("%s", said(p.Findings))
	}
	// The rollback releases them, since they are live again.
	r.done(t, "service.rollback", nil)
	if holds, _ := r.led.Holds(t.Context()); len(holds) > 0 {
		t.Errorf("%d holds stay", len(holds))
	}
}

// A container never starts without its configs.
func TestConfigsAreCopiedFirst(t *testing.T) {
	t.Parallel()
	l, r := newLab(t, shape{compose: "    configs: [motd]\nconfigs: {motd: {content: hello}}\n"})
	end := l.Engine("tokyo-1").Refuse("PUT /containers/*/archive", 500, "no space left on device", -1)
	if rec := r.act(t, "service.deploy", actions.Args{"image": "2"}); rec.Status == actions.Succeeded {
		t.Fatal("the deploy succeeded without its file")
	}
	if c := r.look(t).Green.Engines[0].Container; c != nil && !c.Started.IsZero() {
		t.Errorf("%s has started", c.Name)
	}
	end()
	r.done(t, "service.deploy", actions.Args{"image": "2"})
	e, _ := r.world.Engine("tokyo-1")
	if _, err := e.ModeOf(t.Context(), r.look(t).Green.Engines[0].Container.ID, "/motd"); err != nil {
		t.Error(err)
	}
}
