package maintenance

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/planning/peers/waves"
	"ringside/actions/reading/deployed"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

func TestWavesFollowPartitions(t *testing.T) {
	r := newRig(t, storage())
	for line, want := range map[string]int{"": 6, "single-first=true": 7, "wave=1": 12} {
		p, err := r.build("sw[001-012] " + line)
		r.must(err)
		if got := p.Steps[len(p.Steps)-1].Stage + 1; got != want || !strings.Contains(finding(p, "maintenance/waves"), fmt.Sprint(want, " waves")) {
			t.Errorf("%q: %d waves, want %d: %v", line, got, want, p.Findings)
		}
	}
}

func TestAnUnrelatedFailurePausesTheRun(t *testing.T) {
	r := newRig(t, storage())
	r.onReboot = func(host string) {
		if host == "sw001" {
			r.lab.Swift().Unmount("sw004", "d1")
		}
	}
	id := r.start("sw001 sw002")
	p := r.until(id, func(p Progress) bool { return strings.Contains(p.Waiting, "down: sw004/d1") })
	if p.Done != 1 { // the failures towards that disk have not spoilt the pass
		t.Errorf("%+v", p)
	}
	r.is("sw001", "")
	r.lab.Swift().Mount("sw004", "d1")
	r.ends(id, actions.Succeeded)
	r.is("sw001 sw002", "")
}

func TestANodeThatHasJustReturnedStillCountsAsDown(t *testing.T) {
	r := newRig(t, storage())
	x := newRound(r.set, r.env, params{Rule: waves.OneReplica, Suppression: time.Hour, Hosts: []member{{Target: r.target("sw001")}}})
	r.lab.Swift().Stop("sw002")
	_, err := x.read(t.Context(), time.Now())
	r.must(err)
	r.must(r.lab.Swift().Go("sw002"))
	now, err := x.read(t.Context(), time.Now())
	r.must(err)
	if s := x.schedule(now, others{}, []string{"sw001"}, nil, nil, false); s.Waves != nil {
		t.Errorf("sw001 may go while the proxies avoid sw002: %v", s.Waves)
	}
	x.Suppression = 0
	if s := x.schedule(now, others{}, []string{"sw001"}, nil, nil, false); len(s.Waves) != 1 {
		t.Errorf("sw001 still waits: %v", s.later)
	}
}

func TestAHostThatIsSetAsideCountsAsDown(t *testing.T) {
	r := newRig(t, storage())
	r.systems["sw001"].Installed = "6.1.0-40-amd64"
	id := r.start("sw001 sw002 kernel=6.1.0-42-amd64")
	if p := r.ends(id, actions.Failed); p.Hosts[0].State != Failed || !strings.Contains(p.Hosts[0].Error, "6.1.0-40") || p.Hosts[1].State != Pending || p.Wave != 1 {
		t.Fatalf("%+v", p)
	}
	r.hold("sw001")
	r.resume(id)
	r.until(id, func(p Progress) bool { return strings.HasPrefix(p.Waiting, "sw002: ") && p.Hosts[0].State == SetAside })
	r.is("sw001", "sw001")
}

func TestTheNextWaveWaitsForAPassOfEveryNode(t *testing.T) {
	r := newRig(t, storage())
	r.lab.Swift().Delay("sw009", time.Hour)
	id := r.start("sw001 sw002")
	r.until(id, func(p Progress) bool { return p.Waiting == "sw001: a replication pass on sw009" })
	r.is("sw001", "sw001")
}

func TestAServiceIsDrainedAndKeepsACopy(t *testing.T) {
	r := newRig(t, web(2))
	r.onReboot = func(host string) {
		service := r.env.Fleet.Services[0]
		if out, own := r.lab.Proxies("web")[0].Out(), service.Ports.On("e-"+host).Address(fleet.Blue); host != "sw003" && (!slices.Contains(out, own) || len(out) != 2) {
			t.Errorf("%s at %s reboots with %v out", host, own, out)
		}
		if err := r.visit(); err != nil {
			t.Errorf("%s: %v", host, err)
		}
	}
	p := r.ends(r.start("sw[001-003] command=true"), actions.Succeeded)
	if out := r.lab.Proxies("web")[0].Out(); len(p.Waves) != 2 || p.Done != 3 || out != nil {
		t.Errorf("%+v, out: %v", p, out)
	}
	r.is("sw001 sw002 sw003", "")
}

func TestAServerThatAColleagueHasDrainedStaysSo(t *testing.T) {
	r := newRig(t, web(2))
	r.must(r.set.Proxies("web")[0].Drain(t.Context(), fleet.Blue, "s1"))
	p := r.ends(r.start("sw001"), actions.Succeeded)
	run, err := r.env.Ledger.Run(t.Context(), p.Run)
	r.must(err)
	if noted := lanesOf(run.Steps)["sw001"][keyHold].Notes[noteBefore][0]; !strings.Contains(noted, `"colour":"blue","name":"s1","state":"off"`) {
		t.Errorf("its sessions were not waited for: %s", noted)
	}
	if out := r.lab.Proxies("web")[0].Out(); !slices.Equal(out, []string{r.env.Fleet.Services[0].Ports.On("e-sw001").Address(fleet.Blue)}) {
		t.Errorf("out: %v", out)
	}
}

func TestAServerWithoutWeightIsNoCopy(t *testing.T) {
	s := deployed.Service{Live: fleet.Blue, Service: fleet.Service{Engines: []string{"e"}, Traffic: []fleet.Traffic{{}},
		Ports: fleet.Ports{Publish: fleet.Publish{Blue: 19001, Green: 19002}}}}
	for _, idle := range []bool{false, true} {
		s.Proxies = []deployed.ProxyState{{View: &traffic.View{Blue: traffic.Side{Servers: []traffic.Server{{Address: "127.0.0.1:19001", State: traffic.Up, Idle: idle}}}}}}
		if got := new(round).inPools(&s, "e"); got == idle {
			t.Errorf("with a weight of 0: %v, in its pool: %v", idle, got)
		}
	}
}

func TestKernels(t *testing.T) {
	r := newRig(t, web(2))
	for kernel, warns := range map[string]bool{"9.9-typo": true, "6.1.0-42-amd64": false, "any": false} {
		p, err := r.build("sw003 kernel=" + kernel)
		if r.must(err); (finding(p, "maintenance/kernel") != "") != warns {
			t.Errorf("%s: %v", kernel, p.Findings)
		}
	}
	r.ends(r.start("sw003 kernel=any"), actions.Succeeded)
}

func TestASwiftProxyIsDisabledWhileItIsAway(t *testing.T) {
	var disabled atomic.Bool
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if disabled.Load() {
			http.Error(w, "DISABLED BY FILE", http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(proxy.Close)
	o := storage()
	o.Swift.Nodes = o.Swift.Nodes[6:]
	r := newRig(t, o, func(f *fleet.Fleet) {
		f.Hosts[0].IPs = []string{"localhost"}
		f.Clusters[0].Proxies = append(f.Clusters[0].Proxies, strings.Replace(proxy.URL, "127.0.0.1", "localhost", 1))
	})
	if _, err := r.build("sw001"); err == nil || !strings.Contains(err.Error(), "may be a load balancer") {
		t.Errorf("got %v, want an address without a host to be no spare", err)
	}

	other, _, _ := strings.Cut(strings.TrimPrefix(r.env.Fleet.Clusters[0].Proxies[0], "http://"), ":")
	r.env.Fleet.Hosts[1].IPs = []string{other}
	p, err := r.build("sw001")
	if r.must(err); finding(p, "maintenance/swift-proxy") == "" {
		t.Errorf("no warning without the path: %v", p.Findings)
	}
	for file, want := range map[string]bool{"/run/swift/off": true, "/var/run/off": true, "/etc/swift/run/off": false} {
		p, err := r.build("sw001 disable-path=" + file)
		r.must(err)
		if slices.ContainsFunc(p.Findings, func(f actions.Finding) bool { return f.ID() == "maintenance/disable-path" && f.Leads }) != want {
			t.Errorf("%s: got %v, want a note that a boot removes it: %v", file, p.Findings, want)
		}
	}
	r.afterScript = func(host string) { _, there := r.systems[host].Files["/etc/swift/off"]; disabled.Store(there) }
	r.onReboot = func(string) {
		if !disabled.Load() {
			t.Error("it reboots while it is in its pool")
		}
	}
	if p := r.ends(r.start("sw001 disable-path=/etc/wrong disable-wait=0s"), actions.Failed); !strings.Contains(p.Hosts[0].Error, "does not report itself disabled") {
		t.Errorf("%+v", p)
	}
	r.ends(r.start("sw001 disable-path=/etc/swift/off disable-wait=0s"), actions.Succeeded)
	if r.is("sw001", ""); disabled.Load() {
		t.Error("it is still disabled")
	}
}

func TestWorkByHandLocksOnlyItsWave(t *testing.T) {
	r := newRig(t, web(2))
	id := r.start("sw001 sw002 by-hand=true")
	r.until(id, func(p Progress) bool { return p.Hosts[0].State == ByHand && p.Waiting != "" })
	r.is("", "sw001")
	if locks, _ := r.env.Ledger.Locks(t.Context()); len(locks) != 1 || locks[0].Target != actions.Turns.Key() {
		t.Errorf("locks: %v", locks)
	}
	second, err := r.build("sw003")
	r.must(err)
	if _, err := r.runner.Start(t.Context(), second, confirmed); !errors.As(err, new(*actions.HeldError)) {
		t.Errorf("a second run: %v", err)
	}
	r.release("sw001")
	r.until(id, func(p Progress) bool { return p.Hosts[0].State == Done && p.Hosts[1].State == ByHand })

	r.runner.Cancel(id)
	r.ends(id, actions.Cancelled)
	r.is("", "sw002")
	_, err = r.runner.Rollback(t.Context(), id, confirmed)
	r.must(err)
	if p, out := r.ends(id, actions.RolledBack), r.lab.Proxies("web")[0].Out(); out != nil || p.Hosts[0].State != Done || p.Hosts[1].State != RolledBack {
		t.Errorf("%+v, out: %v", p, out)
	}
	r.is("", "")
	if _, err := r.runner.Resume(t.Context(), id, actions.Approval{Confirmed: true, Override: "sure"}); !errors.Is(err, actions.ErrBlocked) {
		t.Errorf("resumed after a rollback: %v", err)
	}
}

func TestAHostThatDoesNotReturn(t *testing.T) {
	r := newRig(t, web(2))
	r.onReboot = func(host string) {
		if host == "sw001" {
			r.lab.BMC(host).Cut()
		}
	}
	id := r.start("sw001 sw002 timeout=2s")
	p := r.ends(id, actions.Failed)
	run, _ := r.env.Ledger.Run(t.Context(), id)
	if n, _ := r.reg.Next(run); p.Hosts[0].Power != "off" || n.Action != "power.on" || len(r.lab.Proxies("web")[0].Out()) != 2 {
		t.Errorf("%+v, next: %+v", p, n)
	}
	r.is("sw001", "")
}

func TestAFailedCommandRunsAgainOnResume(t *testing.T) {
	r := newRig(t, web(1))
	p, err := r.reg.Build(t.Context(), r.env, ID, []fleet.Target{r.target("sw002")}, actions.Args{"command": "cat /etc/ready"})
	r.must(err)
	id, err := r.runner.Start(t.Context(), p, confirmed)
	r.must(err)
	r.ends(id, actions.Failed)
	r.is("", "")
	r.systems["sw002"].Install(map[string]string{"/etc/ready": "yes"})
	r.lab.BMC("sw002").Reboot() // before the command, so it does not count
	for !r.lab.BMC("sw002").Running() {
		time.Sleep(10 * time.Millisecond)
	}
	r.resume(id)
	r.ends(id, actions.Succeeded)
	r.is("sw002", "")
}

func TestWhatIsLeftOut(t *testing.T) {
	o := web(1)
	o.Hosts = storage().Hosts[:6]
	r := newRig(t, o, func(f *fleet.Fleet) { f.Team = &fleet.Team{Database: "postgres://sw003.example:5432/ringside"} })
	r.env.Actor.Host = "sw002"
	r.hold("sw004")
	r.systems["sw005"].Files[fleet.MarkerFile] = "host=other"
	p, err := r.build("sw[001-006]")
	r.must(err)
	for _, want := range []string{"sw001 left out: service web needs this host", "sw002 left out: Ringside runs there", "sw003 left out: it has the team's database",
		"sw004 left out: put on hold by mika", "sw005 left out: this may not be the intended host"} {
		if got := finding(p, "maintenance/left-out"); !strings.Contains(got, want) || len(p.Targets) != 1 {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
	if _, err := r.build("sw001"); !errors.Is(err, actions.ErrBlocked) {
		t.Errorf("no host is left: %v", err)
	}
}

func TestASilentNodeIsNotTakenForDown(t *testing.T) {
	r := newRig(t, storage())
	r.lab.Swift().Stop("sw001")
	r.lab.Swift().Stop("sw002")
	p, err := r.build("sw001 sw002")
	r.must(err)
	if got := finding(p, "maintenance/waits"); !strings.Contains(got, "sw[001-002]") || finding(p, "maintenance/waves") != "" {
		t.Errorf("%v", p.Findings)
	}
}

func TestNoWaveStartsOutsideTheHours(t *testing.T) {
	r := newRig(t, web(1))
	later := time.Now().Add(3*time.Hour).Format(clock) + "-" + time.Now().Add(4*time.Hour).Format(clock)
	r.until(r.start("sw002 hours="+later), func(p Progress) bool { return p.Waiting == "the hours "+later })
	r.is("", "")
}

func TestHours(t *testing.T) {
	for text, want := range map[string]string{"22:00-06:00": "00:00 05:59 22:00", "6:00-22:00": "06:00 21:59", "22:00-24:00": "22:00"} {
		h, err := parseHours(text)
		got := slices.DeleteFunc([]string{"00:00", "05:59", "06:00", "21:59", "22:00"}, func(at string) bool { now, _ := time.Parse(clock, at); return !h.allow(now) })
		if err != nil || strings.Join(got, " ") != want {
			t.Errorf("%s allows %v: %v", text, got, err)
		}
	}
	for _, text := range []string{"22-6", "22:00", "10:00-10:00", "25:00-03:00"} {
		if _, err := parseHours(text); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}

func TestThePlanSaysWhenWritesRelyOnHandoffs(t *testing.T) {
	o := storage()
	o.Hosts, o.Swift.Nodes, o.Swift.Zones, o.Swift.Disks = o.Hosts[:4], o.Swift.Nodes[:4], 4, 4
	p, err := newRig(t, o).build("sw[001-004] rule=write-quorum")
	if err != nil {
		t.Fatal(err)
	}
	if got := finding(p, "maintenance/handoffs"); !strings.Contains(got, "objects/archive writes to 32 partitions rely on handoffs") {
		t.Errorf("want a warning for every partition of the erasure-coded ring: %q", got)
	}
}

func TestACancelledRunRemovesItsHold(t *testing.T) {
	r := newRig(t, web(2))
	r.onReboot = func(host string) { r.lab.BMC(host).Cut() }
	id := r.start("sw001 sw002")
	r.until(id, func(p Progress) bool { return p.Hosts[0].State == Rebooting })

	r.runner.Cancel(id)
	r.ends(id, actions.Cancelled)
	if holds, err := r.env.Ledger.Holds(t.Context()); len(holds) > 0 || err != nil {
		t.Errorf("got the holds %v (%v), want none", holds, err)
	}
}
