package maintenance

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/planning/guards"
	"ringside/actions/planning/unreverted"
	"ringside/backends/fleet"
	"ringside/backends/lab/labtest"
	"ringside/backends/ssh/survey"
)

func TestDeadDisksCanBeAccepted(t *testing.T) {
	r := newRig(t, storage())
	r.lab.Swift().Unmount("sw004", "d1")
	p, err := r.build("sw[001-012]")
	r.must(err)
	if got := finding(p, "maintenance/waits"); !strings.Contains(got, "--accept-dead-disks") {
		t.Errorf("got %q, want the offer", got)
	}

	p, err = r.build("sw[001-012] accept-dead-disks=true")
	r.must(err)
	if finding(p, "maintenance/waits") != "" || !strings.Contains(finding(p, "maintenance/waves"), "6 waves") {
		t.Errorf("got %v, want the 6 waves of the strict rule", p.Findings)
	}

	var accepted params
	r.must(json.Unmarshal(p.Params, &accepted))
	x := newRound(r.set, r.env, accepted)
	r.lab.Swift().Unmount("sw004", "d2")
	now, err := x.read(t.Context(), time.Now())
	r.must(err)
	if s := x.schedule(now, others{}, []string{"sw001"}, nil, nil, false); s.Waves != nil {
		t.Error("a disk that died after the plan is accepted too")
	}
}

func TestARebalanceIsWaitedForAndAlerts(t *testing.T) {
	r := newRig(t, storage())
	r.lab.Swift().Delay("sw009", 20*time.Hour) // its last pass is older than the object ring
	id := r.start("sw001")
	r.until(id, func(p Progress) bool { return strings.Contains(p.Waiting, "not settled: object") })
	r.is("", "")

	runs, err := r.env.Ledger.Runs(t.Context(), actions.RunQuery{Limit: 1})
	r.must(err)
	if early, late := unreverted.OverdueRuns(runs, runs[0].Created), unreverted.OverdueRuns(runs, time.Now().Add(24*time.Hour)); len(early) != 0 || len(late) != 1 {
		t.Errorf("problems at first: %v, a day later: %v; want none, then one", early, late)
	}
}

func TestAnotherNodesBootIsWaitedFor(t *testing.T) {
	r := newRig(t, storage())
	r.systems["sw002"].Booted = time.Now().Add(-time.Minute)
	r.lab.Swift().Delay("sw009", time.Hour)
	r.until(r.start("sw001"), func(p Progress) bool { return p.Waiting == "a replication pass on sw009, since sw002 has booted" })
	r.is("", "")
}

func TestAHostThatDiesAfterItsCheckFails(t *testing.T) {
	r := newRig(t, storage())
	r.lab.Swift().Stop("sw001")
	h := &host{round: newRound(r.set, r.env, params{Timeout: time.Nanosecond}), member: member{Target: r.target("sw001"), Storage: true}, noted: &before{}, backAt: time.Now()}
	if err := h.replicate(t.Context(), nil); !errors.Is(err, errLate) {
		t.Errorf("got %v, want the timeout", err)
	}
}

func TestOwnCommandsSurroundTheReboot(t *testing.T) {
	labtest.Slow(t)
	r := newRig(t, web(2))
	var asked []string
	r.systems["sw003"].Asked = func(script string, args []string) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if script == "command" {
			asked = append(asked, fmt.Sprint(args[0], len(r.reboots)))
		}
	}

	r.ends(r.start("sw003 depool=uname check=true repool=hostname"), actions.Succeeded)
	failed := r.ends(r.start("sw003 depool=false repool=df"), actions.Failed)
	_, err := r.runner.Rollback(t.Context(), failed.Run, confirmed)
	r.must(err)
	r.ends(failed.Run, actions.RolledBack)

	r.is("sw003", "")
	if got, want := strings.Join(asked, " "), "uname0 true1 hostname1 false1 df1"; got != want {
		t.Errorf("commands, with the reboots before each: %q, want %q", got, want)
	}
}

func TestAHostThatIsHandedOverMayBeWorkedOn(t *testing.T) {
	r := newRig(t, web(2))
	r.until(r.start("sw001 by-hand=true"), func(p Progress) bool { return p.Hosts[0].State == ByHand && p.Waiting != "" })
	for want := range 2 {
		if got := guards.Held(t.Context(), r.env, []fleet.Target{r.target("sw001")}); len(got) != want {
			t.Errorf("got %v, want %d blocks", got, want)
		}
		r.hold("sw001") // a colleague's hold still counts
	}
}

func TestAHostThatLeftTheFleetIsSetAside(t *testing.T) {
	r := newRig(t, web(2))
	x := newRound(r.set, r.env, params{Hosts: []member{{Target: fleet.Target{Kind: fleet.KindHost, Name: "gone"}}, {Target: r.target("sw003")}}})
	x.records = map[string]lane{"gone": {keyHold: {Acted: true}}}
	ahead, left, _, err := x.pick(t.Context(), time.Now())
	if err != nil || fmt.Sprint(ahead) != "[[sw003]]" || left["gone"] == "" {
		t.Errorf("waves %v, set aside %v, %v; want sw003 to go on", ahead, map[string]string(left), err)
	}
}

func TestContainersThatSomethingElseStarts(t *testing.T) {
	now, host := time.Now(), &survey.Facts{Uptime: 48 * time.Hour}
	host.Services.Items = []survey.Service{{Name: "docker-cache", AtBoot: true}, {Name: "compose@shop", AtBoot: true}, {Name: "manual"}}
	for _, c := range []struct {
		survey.Container
		want bool
	}{
		{survey.Container{Name: "cache"}, true},
		{survey.Container{Name: "shop-db-1", Labels: map[string]string{"com.docker.compose.project": "shop"}}, true},
		{survey.Container{Name: "pod", Labels: map[string]string{"io.kubernetes.pod.name": "dns"}}, true},
		{survey.Container{Name: "from-cron", Started: now.Add(-host.Uptime + time.Minute)}, true},
		{survey.Container{Name: "manual", Started: now}, false},
		{survey.Container{Name: "ache"}, false},
	} {
		if got := isSupervised(c.Container, host, now); got != c.want {
			t.Errorf("%s: %v, want %v", c.Name, got, c.want)
		}
	}
}
