package command

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ringside/backends/lab/cloud"
	"ringside/views/cli"
)

func TestInstancePlansNameTheAccount(t *testing.T) {
	t.Parallel()
	b, _ := threeClouds(t)
	for _, verb := range []string{"stop", "reboot", "delete", "assign --owner li"} {
		r := b.prints(t, "instances "+verb+" os/a b c --dry-run", cli.ExitPlanned,
			"project os (p1), region RegionOne", "account 123456789012 (profile aws), region ap-northeast-1", "hypervisor qemu:///system")
		if strings.Contains(r.out, "not checked") {
			t.Errorf("%s: %s", verb, r.out)
		}
	}
}

func TestInstanceIsStartedFromItsOwnState(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	cloudBench(t, b, cloud.Options{Name: "os", Kind: cloud.OpenStack, Machines: []cloud.Machine{
		{Name: "a", Off: time.Hour, Parked: "SHELVED_OFFLOADED"}, {Name: "b", Off: time.Hour, Parked: "SUSPENDED"}, {Name: "c", Off: time.Hour, Parked: "PAUSED"},
		{Name: "locked", Off: time.Hour, Protected: true}, {Name: "broken", Fault: "no valid host"}}})
	b.prints(t, "instances stop c --dry-run", cli.ExitBlocked, "cannot stop a server in state PAUSED")
	b.prints(t, "instances start broken --dry-run", cli.ExitBlocked, "in state ERROR")
	b.prints(t, "instances start locked --dry-run", cli.ExitBlocked, "it is locked")
	b.prints(t, "instances start a b c --yes", cli.ExitDone)
}

func TestAnObstructedInstanceHoldsUpNoOther(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	cloudBench(t, b, cloud.Options{Name: "os", Kind: cloud.OpenStack, Machines: []cloud.Machine{
		{Name: "locked", Protected: true}, {Name: "broken", Fault: "no valid host"}, {Name: "a"}, {Name: "b"},
		{Name: "shelved", Off: time.Hour, Parked: "SHELVED_OFFLOADED"}, {Name: "suspended", Off: time.Hour, Parked: "SUSPENDED"}}})

	b.prints(t, "instances reboot locked a --yes --reason x", cli.ExitFailed, "left out: it is locked", "Restarted: os/a")
	b.prints(t, "instances stop locked a --yes --reason x", cli.ExitFailed, "left out: it is locked", "Down: os/a")
	b.prints(t, "instances stop suspended b --yes --reason x", cli.ExitDone, "Down: os/b")
	b.prints(t, "instances start broken a --yes", cli.ExitFailed, "in state ERROR", "Started: os/a")
	b.prints(t, "instances assign shelved a b --owner mika --yes", cli.ExitFailed, "cannot tag a server in state SHELVED", "2 of 3")
	b.prints(t, "instances delete locked a --yes --reason x", cli.ExitBlocked, "it is locked")
}

func TestInstancesOfAFilterAreJudgedOneByOne(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	office := map[string]string{"Schedule": "office-hours"}
	cloudBench(t, b, cloud.Options{Name: "aws", Kind: cloud.EC2, Machines: []cloud.Machine{
		{Name: "held", Tags: office}, {Name: "cache", Size: "i4i.large", Tags: office}, {Name: "plain", Tags: office}, {Name: "other"}}})
	b.prints(t, "hold add instance:aws/held --reason demo", cli.ExitDone)

	const stop = "instances stop tag:Schedule=office-hours --yes "
	b.prints(t, "instances stop held plain --yes --accept none", cli.ExitBlocked, "put on hold")
	b.prints(t, stop+"--accept none", cli.ExitFailed, "aws/held: left out: put on hold", "add instances/stop-destroys to --accept", "Down: aws/plain.")
	b.prints(t, stop+"--override urgent --reason x", cli.ExitFailed, "aws/held: left out: put on hold", "add instances/stop-destroys to --accept")
	b.prints(t, stop+"--override urgent --reason x --accept instances/stop-destroys", cli.ExitFailed, "aws/held: left out: put on hold", "done      stop aws/cache")
	b.prints(t, stop+"--override urgent", cli.ExitFailed, "aws/held: left out: put on hold")

	if got := b.objects(t, "instances list state:running", 0); len(got) != 2 {
		t.Errorf("got %v running, want held and other", got)
	}
}

func TestPartialListOfInstances(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	os := cloudBench(t, b, cloud.Options{Name: "os", Kind: cloud.OpenStack, Machines: []cloud.Machine{{Name: "near"}, {Name: "far", Cell: true}}})[0]
	b.prints(t, "instances list", cli.ExitDone)
	os.Set(cloud.Faults{CellDown: true})
	b.prints(t, "instances list state:unknown", cli.ExitFailed, "far", "the list is incomplete")
	b.prints(t, "status", cli.ExitFailed, "its list of instances is incomplete")
	b.prints(t, "cost", cli.ExitFailed, "its hours are missing")
	b.prints(t, "instances stop owner:none --dry-run", cli.ExitFailed, "name them")
	b.prints(t, "instances delete far --yes --reason x", cli.ExitFailed)
	b.prints(t, "instances delete near --yes --reason x", cli.ExitBlocked, "may have the same name")
	b.prints(t, "instances stop near --yes --reason x", cli.ExitDone)
}

// Promise (data): An instance is deleted only if it is still the one in the plan, is not protected, and takes no more with it than the plan listed.
func TestInstanceChangesAfterThePlan(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		verb, want string
		change     func(*cloud.Machine)
	}{
		{"delete", "volume vol-new would be deleted too", func(m *cloud.Machine) { m.Volumes = []string{"vol-new"} }},
		{"delete", "termination protection", func(m *cloud.Machine) { m.Protected = true }},
		{"delete", "its owner is now li", func(m *cloud.Machine) { m.Tags["owner"] = "li" }},
		{"delete", "now named db", func(m *cloud.Machine) { m.Tags["Name"] = "db" }},
		{"stop", "terminates a member", func(m *cloud.Machine) { m.Tags["aws:autoscaling:groupName"] = "pool" }},
	} {
		t.Run(c.want, func(t *testing.T) {
			t.Parallel()
			b := newBench(t)
			var aws atomic.Pointer[cloud.Cloud]
			var changes atomic.Int32
			aws.Store(cloudBench(t, b, cloud.Options{Name: "aws", Kind: cloud.EC2, Machines: []cloud.Machine{{Name: "a"}}, Seen: func(op string) {
				// The first is the dry run, with which planning ends.
				if (op == "TerminateInstances" || op == "StopInstances") && changes.Add(1) == 1 {
					aws.Load().Edit("a", c.change)
				}
			}})[0])
			b.prints(t, "instances "+c.verb+" a --yes --reason x", cli.ExitFailed, "nothing was changed", c.want)
			if n := changes.Load(); n != 1 {
				t.Errorf("%d requests for a change", n)
			}
		})
	}
}

func TestProtectedInstancesAreNotPlanned(t *testing.T) {
	t.Parallel()
	b, held := newBench(t), []cloud.Machine{{Name: "a", Protected: true}}
	cloudBench(t, b, cloud.Options{Name: "os", Kind: cloud.OpenStack, Machines: held}, cloud.Options{Name: "aws", Kind: cloud.EC2, Machines: held})
	b.prints(t, "instances delete os/a aws/a --dry-run", cli.ExitBlocked, "it is locked", "termination protection")
	b.prints(t, "instances stop aws/a --dry-run", cli.ExitBlocked, "stop protection")
}

func TestDeleteIsNotResumedInAnotherAccount(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	var aws atomic.Pointer[cloud.Cloud]
	var changes atomic.Int32
	aws.Store(cloudBench(t, b, cloud.Options{Name: "aws", Kind: cloud.EC2, Machines: []cloud.Machine{{Name: "a"}}, Seen: func(op string) {
		if op == "TerminateInstances" && changes.Add(1) == 2 { // the one after the dry run
			aws.Load().Set(cloud.Faults{ReadOnly: true})
		}
	}})[0])
	run := decode(t, b.prints(t, "instances delete a -o json --yes --reason x", cli.ExitFailed).out)[0]["run"]
	resume := fmt.Sprint("runs resume ", run, " --yes --reason x")
	aws.Load().Set(cloud.Faults{Account: "999"})
	b.prints(t, resume, cli.ExitFailed, "the plan was for account 123456789012", "are now for account 999")
	aws.Load().Set(cloud.Faults{})
	b.prints(t, resume, cli.ExitDone)
}
