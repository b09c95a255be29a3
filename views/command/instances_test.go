package command

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/cloud"
	"ringside/views/cli"
)

// cloudBench adds clouds to a bench.
func cloudBench(t *testing.T, b *bench, options ...cloud.Options) (clouds []*cloud.Cloud) {
	dir, err := os.MkdirTemp("", "clouds") // short enough for a socket path
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	var specs []fleet.Cloud
	for _, o := range options {
		o.Dir, o.Environment = dir, "development"
		c, err := cloud.Start(o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		clouds, specs = append(clouds, c), append(specs, c.Spec())
	}
	b.change = func(f *fleet.Fleet) {
		fleet.Clouds.Set(f, specs...)
		fleet.Prices.Set(f, fleet.Price{Size: "m1.*", PerHour: "2 credits"}, fleet.Price{Size: "t3.small", Cloud: "aws", PerHour: "0.5 USD"})
	}
	return clouds
}

// prints runs a command line and checks its exit code and its output.
func (b *bench) prints(t *testing.T, line string, code int, parts ...string) result {
	t.Helper()
	r := b.line(t, line+" --read-timeout 1m")
	for _, want := range append(parts, "") {
		if r.code != code || !strings.Contains(r.out+r.err, want) {
			t.Fatalf("%s: want %d and %q: %+v", line, code, want, r)
		}
	}
	return r
}

func threeClouds(t *testing.T) (*bench, []*cloud.Cloud) {
	b, owned := newBench(t), map[string]string{"Owner": "mika"}
	return b, cloudBench(t, b,
		cloud.Options{Name: "os", Kind: cloud.OpenStack, Machines: []cloud.Machine{{Name: "a", Tags: owned}, {Name: "twin"}}},
		cloud.Options{Name: "aws", Kind: cloud.EC2, Machines: []cloud.Machine{{Name: "b", Tags: owned, Public: "203.0.113.9"}, {Name: "twin"}}},
		cloud.Options{Name: "kvm", Kind: cloud.KVM, Machines: []cloud.Machine{{Name: "c", Tags: owned}}})
}

func TestInstancePlans(t *testing.T) {
	t.Parallel()
	b, _ := threeClouds(t)
	const yes = " --yes --reason x"
	b.prints(t, "instances stop twin", cli.ExitUsage, "ambiguous")
	b.prints(t, "instances stop owner:nobody", cli.ExitUsage, "no instance matches")
	run := decode(t, b.prints(t, "instances stop owner:mika -o json"+yes, cli.ExitDone).out)[0]["run"]
	if n := len(decode(t, b.prints(t, "instances list state:stopped -o json", cli.ExitDone).out)); n != 3 {
		t.Errorf("%d are stopped", n)
	}
	b.prints(t, "instances stop os/a"+yes, cli.ExitDone, "nothing to do")
	b.prints(t, fmt.Sprint("runs rollback ", run, yes), cli.ExitDone)
	b.prints(t, "instances list state:stopped -o json", cli.ExitDone, "[]")
	b.prints(t, "instances reboot os/a aws/b"+yes, cli.ExitDone, "sent, not confirmed")
	b.prints(t, "instances history os/a", cli.ExitDone, "reboot by ops", "reboot 2 instances")
	b.prints(t, "instances assign os/a c --owner li"+yes, cli.ExitDone, "Owner=li (was mika)")
	b.prints(t, "instances extend c --until 2020-01-01"+yes, cli.ExitDone)
	b.prints(t, "instances tag c --set db_password=hunter2hunter2"+yes, cli.ExitUsage, "looks like a secret")
	b.prints(t, "status", cli.ExitDone, "1 instance has no owner", "1 instance runs past its end date")
	b.prints(t, "instances delete aws/b"+yes, cli.ExitDone)
	b.prints(t, "instances show aws/b", cli.ExitUsage, "no instance")
}

// Promise (data): Before instances are deleted, the plan names each one, its owner, and the volumes and addresses that go with it.
func TestInstanceDeletionSaysWhatGoes(t *testing.T) {
	t.Parallel()
	b, clouds := threeClouds(t)
	b.prints(t, "instances delete b c --dry-run", 1, "owner: mika", "volume vol-", "kept: address 203.0.113.9", "kept: volume /var/lib/libvirt/images/c.qcow2")
	clouds[1].Set(cloud.Faults{ReadOnly: true})
	b.prints(t, "instances delete b --yes --reason x", cli.ExitBlocked, "the cloud would refuse")
	b.prints(t, "hold add instance:c --reason evidence", cli.ExitDone)
	b.prints(t, "instances delete c --yes --reason x", cli.ExitBlocked, "evidence")
}

func TestStopThatDestroys(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	cloudBench(t, b, cloud.Options{Name: "aws", Kind: cloud.EC2, Machines: []cloud.Machine{{Name: "member", Tags: map[string]string{"aws:autoscaling:groupName": "pool"}},
		{Name: "cache", Size: "i4i.large"}, {Name: "scratch", Size: "m6gd.large"}, {Name: "plain", Size: "m6i.large"}}})
	b.prints(t, "instances stop member --dry-run", cli.ExitPlanned, "cannot be undone: its Auto Scaling group pool terminates")
	b.prints(t, "instances stop cache scratch --dry-run", cli.ExitPlanned, "local disks of i4i.large", "local disks of m6gd.large")
	b.prints(t, "instances stop member --yes", cli.ExitBlocked, "not accepted")
	b.prints(t, "instances stop member cache --yes --reason x", cli.ExitBlocked, "--accept instances/stop-destroys")
	b.prints(t, "instances stop member cache --yes --reason x --accept instances/stop-destroys", cli.ExitDone)
	b.prints(t, "instances stop plain --yes", cli.ExitDone)
}

func TestInstanceThatIsASandbox(t *testing.T) {
	t.Parallel()
	b, _ := threeClouds(t)
	clouds := b.change
	b.change = func(f *fleet.Fleet) {
		clouds(f)
		fleet.Templates.Set(f, fleet.Template{Name: "vm", Cloud: "aws", Image: "ami-1", Size: "t3.small"}, fleet.Template{Name: "bad", Cloud: "kvm", Image: "nonsense", Size: "2c-4g"})
		fleet.Owners.Set(f, fleet.Owner{Name: "default", Longest: "14d"})
	}
	if r := b.prints(t, "sandbox up bad --yes", cli.ExitFailed); strings.Count(r.out+r.err, "KVM needs a size") != 1 {
		t.Errorf("a refusal was tried again: %+v", r)
	}
	b.prints(t, "sandbox up vm --name mine --dry-run", cli.ExitPlanned, "account 123456789012 (profile aws), region ap-northeast-1")
	b.prints(t, "sandbox up vm --name mine --yes", cli.ExitDone)
	b.prints(t, "sandbox drop mine --dry-run", cli.ExitPlanned, "account 123456789012")
	b.prints(t, "instances assign mine --owner li --yes", cli.ExitUsage, "is a sandbox")
	b.prints(t, "instances tag mine --set ringside.owner=li --yes", cli.ExitUsage, "is a sandbox")
	b.prints(t, "instances extend mine --until 2020-01-01 --yes", cli.ExitUsage, "can only be moved to after", "ringside sandbox done mine")
	b.prints(t, "instances extend mine --until 2999-01-01 --yes", cli.ExitUsage, "may keep for")
	b.prints(t, "instances extend mine --yes --until "+time.Now().AddDate(0, 0, 5).Format(time.DateOnly), cli.ExitDone)
	b.prints(t, "instances history mine", cli.ExitDone, "create sandbox mine on aws by", "extend aws/mine")
	b.prints(t, "instances stop mine --dry-run", cli.ExitPlanned, "this sandbox goes down")
	b.prints(t, "instances tag b --set ringside.sandbox=b --yes", cli.ExitDone) // as on a clone
	b.prints(t, "instances assign b --owner li --yes", cli.ExitDone)
	b.prints(t, "instances tag b --set ringside.until=soon --yes", cli.ExitUsage, "must be a date")
	b.prints(t, "hold add sandbox:mine --reason evidence", cli.ExitDone)
	b.prints(t, "instances delete mine --yes --reason x", cli.ExitBlocked, "evidence")
	b.prints(t, "instances stop aws/b --dry-run", cli.ExitPlanned)
}

func TestExtendingADoneSandboxNeedsALaterEnd(t *testing.T) {
	t.Parallel()
	b, _ := threeClouds(t)
	clouds := b.change
	b.change = func(f *fleet.Fleet) {
		clouds(f)
		fleet.Templates.Set(f, fleet.Template{Name: "vm", Cloud: "aws", Image: "ami-1", Size: "t3.small"})
	}
	extend := "instances extend mine --yes --until " + time.Now().AddDate(0, 0, 5).Format(time.DateOnly)
	b.prints(t, "sandbox up vm --name mine --yes", cli.ExitDone)
	b.prints(t, extend, cli.ExitDone)
	b.prints(t, "sandbox done mine --yes", cli.ExitDone)

	b.prints(t, extend, cli.ExitUsage, "the next sandbox reap deletes")
	b.prints(t, "instances extend mine --yes --for 1d", cli.ExitDone)
	b.prints(t, "sandbox reap --yes", cli.ExitDone, "nothing to do")
}

func TestSandboxWithoutAnAddressSaysSo(t *testing.T) {
	t.Parallel()
	b, _ := threeClouds(t)
	clouds := b.change
	b.change = func(f *fleet.Fleet) {
		clouds(f)
		fleet.Templates.Set(f, fleet.Template{Name: "vm", Cloud: "kvm", Image: "default/debian-13.qcow2", Size: "2c-4g"})
	}
	if r := b.prints(t, "sandbox up vm --name mine --yes -o env", cli.ExitDone, "SANDBOX_HOST="); strings.Contains(r.err, "no address") {
		t.Error(r.err)
	}
	b.prints(t, "sandbox sleep mine --yes", cli.ExitDone) // libvirt reports no address for a domain that is off
	b.prints(t, "sandbox show mine -o env", cli.ExitDone, "SANDBOX_NAME=mine", "has no address")
}

func TestReadTimeoutEndsTheWaitForACloud(t *testing.T) {
	t.Parallel()
	b, clouds := threeClouds(t)
	b.prints(t, "instances list", cli.ExitDone)
	for _, c := range clouds {
		c.Set(cloud.Faults{Hang: true})
	}
	if r := b.line(t, "instances list -o json --read-timeout 50ms"); r.code != cli.ExitFailed || strings.Count(r.out, `"stale":true`) != 5 {
		t.Errorf("%+v", r)
	}
}

func TestLibvirtSocketInTheURIIsRefused(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.change = func(f *fleet.Fleet) {
		fleet.Clouds.Set(f, fleet.Cloud{Name: "kvm", Libvirt: "test:///default?socket=/other"})
	}
	b.prints(t, "instances list", cli.ExitFailed, "a socket in the URI")
}

func TestInstanceThatNeverStopsFailsAndResumes(t *testing.T) {
	t.Parallel()
	b, clouds := threeClouds(t)
	clouds[0].Set(cloud.Faults{Hold: true})
	b.prints(t, "instances stop os/a --timeout 1ms --yes -o json", cli.ExitFailed)
	// This run is cancelled once the cloud has accepted the request.
	var out, errOut bytes.Buffer
	a := b.app(&out, &errOut, "", "instances", "stop", "os/a", "--yes", "-o", "json", "--read-timeout", "1m")
	done := make(chan int)
	go func() { done <- execute(t, a) }()
	for !strings.Contains(b.prints(t, "instances list os/a", cli.ExitDone).out, "stopping") || a.Shutdown.Runner.Load() == nil || len(a.Shutdown.Runner.Load().Live()) == 0 {
		time.Sleep(5 * time.Millisecond)
	}
	run := a.Shutdown.Runner.Load().Live()[0].ID
	if a.Shutdown.Runner.Load().Cancel(run); <-done == cli.ExitDone {
		t.Fatalf("an accepted request counted as done: %s", &out)
	}
	clouds[0].Set(cloud.Faults{})
	b.prints(t, "runs resume "+run+" --yes", cli.ExitDone)
	if history := b.prints(t, "instances history os/a", cli.ExitDone).out; strings.Count(history, "stop by ops") != 1 {
		t.Error(history)
	}
}

func TestCloudWhoseLoginEndedShowsItsLastList(t *testing.T) {
	t.Parallel()
	b, clouds := threeClouds(t)
	b.prints(t, "check", cli.ExitDone, "ec2, 2 instances")
	clouds[1].Set(cloud.Faults{LoggedOut: true})
	b.prints(t, "instances list b -o json", cli.ExitFailed, `"stale":true`, "log in to AWS again")
	b.prints(t, "instances stop a --yes", cli.ExitFailed, "not every cloud answered")
	if r := b.prints(t, "instances stop aws/b --yes", cli.ExitFailed, "log in to AWS again"); strings.Contains(r.err, "CLOUD/NAME") {
		t.Error(r.err)
	}
	b.prints(t, "instances stop os/a --yes", cli.ExitDone)
	b.prints(t, "cost", cli.ExitFailed, "its hours are missing")
}

// Promise (way back): Stopping an instance has the guards of a host: the only live copy of a production service blocks it.
func TestInstanceHasTheGuardsOfHosts(t *testing.T) {
	t.Parallel()
	web := lab.ContainerSpec{Name: "web-blue", Image: "team/web:1", Labels: map[string]string{"ringside.service": "web", "ringside.colour": "blue"}}
	eval := lab.ContainerSpec{Name: "eval", Labels: map[string]string{"ringside.sandbox": "eval-wang", "ringside.sandbox.owner": "wang",
		"ringside.sandbox.id": "0123456789ab", "ringside.sandbox.part": "eval"}}
	e := engine("e1", "production", web, eval)
	e.Host = "node"
	l, err := lab.Start(lab.Options{Seed: 1, Engines: []lab.EngineOptions{e}, Services: []lab.ServiceOptions{{Name: "web", Engines: []string{"e1"}, Image: "team/web"}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	dir := t.TempDir()
	b := &bench{lab: l, env: map[string]string{"XDG_STATE_HOME": dir, "HOME": dir}}
	cloudBench(t, b, cloud.Options{Name: "aws", Kind: cloud.EC2, Machines: []cloud.Machine{{Name: "app", Address: "10.9.0.5"}, {Name: "other"}}})
	clouds := b.change
	b.change = func(f *fleet.Fleet) {
		clouds(f)
		f.Hosts = append(f.Hosts, fleet.Host{Name: "node", IPs: []string{"10.9.0.5"}})
	}
	b.prints(t, "instances stop app --yes --reason x", cli.ExitBlocked, "its only healthy live copy", "runs 2 containers on engine e1", "eval-wang of wang")
	if r := b.prints(t, "instances stop app --dry-run -o json", cli.ExitBlocked); strings.Count(r.out, "eval-wang") != 1 {
		t.Errorf("the sandbox must be named once: %s", r.out)
	}
	b.prints(t, "instances list app --metal", cli.ExitDone, "web BLUE live, engine e1 (2 containers)")
	b.prints(t, "instances delete app --dry-run", cli.ExitBlocked, "this engine is deleted too")
	b.prints(t, "hold add e1/eval --reason evidence", cli.ExitDone)
	b.prints(t, "instances reboot app --dry-run", cli.ExitBlocked, "goes down too, but was put on hold")
	b.prints(t, "instances stop other --yes", cli.ExitDone)
}

func TestCostKeepsNamesakesApart(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	web := func(owner string) cloud.Machine {
		return cloud.Machine{Name: "web", Tags: map[string]string{"owner": owner}, Age: time.Since(time.Date(2025, 10, 1, 0, 0, 0, 0, time.UTC))}
	}
	cloudBench(t, b, cloud.Options{Name: "aws", Kind: cloud.EC2, Machines: []cloud.Machine{web("mika"), web("li")}})
	const row = "aws/web,1,720.00,720.00,360.00,USD,"
	b.prints(t, "cost --month 2025-11 --by instance --csv", cli.ExitDone, row+"mika,aws,t3.small,0.5,i-", row+"li,aws,t3.small,0.5,i-")
}

func TestCost(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	// Each instance ran for the first ten hours of November 2025.
	first := time.Date(2025, 11, 1, 0, 0, 0, 0, time.UTC)
	ran := func(name, size, owner string) cloud.Machine {
		return cloud.Machine{Name: name, Size: size, Tags: map[string]string{"owner": owner}, Age: time.Since(first) + 48*time.Hour, Off: time.Since(first.Add(10 * time.Hour))}
	}
	cloudBench(t, b, cloud.Options{Name: "os", Kind: cloud.OpenStack, Machines: []cloud.Machine{ran("a", "", "mika"), ran("b", "", "mika"), ran("c", "g1", "=1+1")}},
		cloud.Options{Name: "aws", Kind: cloud.EC2, Machines: []cloud.Machine{ran("d", "", "mika")}})
	var got []string
	for _, r := range decode(t, b.prints(t, "cost --month 2025-11 -o json", cli.ExitDone, "no complete records for aws").out) {
		hours, cost := r["hours"].(float64), r["cost"]
		if cost != nil {
			cost = fmt.Sprintf("%.1f an hour", cost.(float64)/hours)
		}
		got = append(got, fmt.Sprintf("%s %.0f %.0f %v %s", r["name"], hours, r["observed_hours"], cost, r["unit"]))
	}
	if want := "mika 20 0 2.0 an hour credits|mika 10 10 0.5 an hour USD|=1+1 10 0 <nil> "; strings.Join(got, "|") != want {
		t.Errorf("%q", got)
	}
	b.prints(t, "cost --month 2025-11 --by instance --csv", cli.ExitDone, "month,instance,instances,hours,observed_hours,cost,unit,owner", ",,,'=1+1,os,g1,,")
	b.prints(t, "cost --month 2025-12 -o json", cli.ExitDone, "[]")
}

// TestThousandInstances logs how long a list takes. Every response
// takes 20 ms.
func TestThousandInstances(t *testing.T) {
	if os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("needs RINGSIDE_TEST_ALL=1")
	}
	b := newBench(t)
	var mu sync.Mutex
	var options []cloud.Options
	requests := map[string]int{}
	for kind, n := range map[string]int{cloud.OpenStack: 450, cloud.EC2: 450, cloud.KVM: 100} {
		o := cloud.Options{Name: kind, Kind: kind, Seen: func(string) { mu.Lock(); requests[kind]++; mu.Unlock() }}
		for i := range n {
			o.Machines = append(o.Machines, cloud.Machine{Name: fmt.Sprint("vm", i), Tags: map[string]string{"owner": "mika"}})
		}
		options = append(options, o)
	}
	for _, c := range cloudBench(t, b, options...) {
		c.Set(cloud.Faults{Delay: 20 * time.Millisecond})
	}
	for _, flag := range []string{"", " --known"} {
		began := time.Now()
		if n := strings.Count(b.prints(t, "instances list"+flag, cli.ExitDone).out, "mika"); n != 1000 {
			t.Errorf("%d instances", n)
		}
		mu.Lock()
		t.Logf("list%s: %v, requests %v", flag, time.Since(began), requests)
		clear(requests)
		mu.Unlock()
	}
}

func TestLocalDisksAreAskedFor(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	cloudBench(t, b, cloud.Options{Name: "aws", Kind: cloud.EC2, Machines: []cloud.Machine{{Name: "gpu", Size: "g7e.2xlarge"}, {Name: "odd", Size: "unknown.large"},
		{Name: "twin", Size: "m6i.large"}, {Name: "twin", Size: "m6i.large"}}})
	b.prints(t, "instances force gpu --dry-run", cli.ExitPlanned, "local disks of g7e.2xlarge")
	b.prints(t, "instances stop odd --dry-run", cli.ExitPlanned, "not checked: a stop may delete")
	b.prints(t, "instances restart owner:none --dry-run", cli.ExitPlanned, "aws/twin (i-")
}

func TestHardVerbs(t *testing.T) {
	t.Parallel()
	for _, o := range []cloud.Options{{Name: "aws", Kind: cloud.EC2}, {Name: "os", Kind: cloud.OpenStack}} {
		b := newBench(t)
		o.Machines = []cloud.Machine{{Name: "a"}, {Name: "b"}}
		cloudBench(t, b, o)
		b.prints(t, "instances reset a --yes --reason hung", cli.ExitDone)
		b.prints(t, "instances force b --yes --reason hung", cli.ExitDone)
		b.prints(t, "instances stop b --yes", cli.ExitDone, "nothing to do")
	}
}
