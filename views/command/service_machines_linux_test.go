package command

import (
	"context"
	"io"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ringside/actions/planning/impact"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	labcloud "ringside/backends/lab/cloud"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/demo"
	"ringside/views/screen"
)

var cloudKinds = []string{labcloud.KVM, labcloud.OpenStack, labcloud.EC2}

// farm is the service web, of two machines, in a cloud that also has the instance bystander.
type farm struct {
	*bench
	*lab.MachineService
	fleet *fleet.Fleet
}

const (
	consent   = " -y --reason test"
	replacing = consent + " --accept machines/replaced"
)

func newFarm(t *testing.T, kind string) *farm {
	t.Helper()
	b := startBench(t, lab.Options{Engines: []lab.EngineOptions{engine("e", "development")}})
	f := &farm{bench: b, fleet: b.lab.Fleet()}

	var err error
	bystander := labcloud.Machine{Name: "bystander", Tags: map[string]string{"owner": "mika"}}
	f.MachineService, err = b.lab.AddMachineService(f.fleet, "web", labcloud.Options{Name: "c", Kind: kind, Environment: "development", Machines: []labcloud.Machine{bystander}})
	if err != nil {
		t.Fatal(err)
	}
	fleet.Prices.Set(f.fleet, fleet.Price{Size: "*", PerHour: "0.5 USD"})
	f.service().Verify = 100 * time.Millisecond
	b.change = func(to *fleet.Fleet) { *to = *f.fleet }

	t.Cleanup(func() {
		if first := f.Cloud.Servers()[0]; first.State != "running" {
			t.Errorf("the bystander is %s", first.State)
		}
	})
	return f
}

// newLiveFarm returns one whose users are on green.
func newLiveFarm(t *testing.T, kind string) *farm {
	t.Helper()
	f := newFarm(t, kind)
	f.says(t, 0, "deploy web --swap"+consent)
	return f
}

func (f *farm) service() *fleet.Service { return &f.fleet.Services[0] }

// useBuild makes a simulated Packer the source of the image.
func (f *farm) useBuild(t *testing.T) {
	f.service().Machines.Build, f.service().Machines.Image = "web", ""
	if _, err := f.lab.AddBuilds(f.fleet); err != nil {
		t.Fatal(err)
	}
	f.builder = instantPacker()
}

// instantPacker builds only machine images.
func instantPacker() *lab.Packer {
	return &lab.Packer{Pause: func(context.Context, string) error { return nil }}
}

// machines returns those of a colour that exist.
func (f *farm) machines(c fleet.Colour) []labcloud.Server {
	return slices.DeleteFunc(f.Cloud.Servers(), func(s labcloud.Server) bool {
		return s.State == "deleted" || !strings.HasPrefix(s.Name, "web-"+string(c))
	})
}

// ask returns the name of the machine that answers a user, or the failure.
func (f *farm) ask() string {
	request, _ := http.NewRequest(http.MethodGet, f.Proxy.URL(), nil)
	request.Host, request.Close = "web.example", true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()

	if body, _ := io.ReadAll(response.Body); response.StatusCode == http.StatusOK {
		return string(body)
	}
	return response.Status
}

// want checks where users are, also after a restart of the proxy, and how many machines each colour has.
func (f *farm) want(t *testing.T, live fleet.Colour, blue, green int) {
	t.Helper()
	for _, when := range []string{"now", "after a restart"} {
		if got := f.ask(); !strings.HasPrefix(got, "web-"+string(live)) {
			t.Fatalf("users get %q %s; want %s", got, when, live)
		}
		if err := f.Proxy.Reload(); err != nil {
			t.Fatal(err)
		}
	}
	if len(f.machines(fleet.Blue)) != blue || len(f.machines(fleet.Green)) != green {
		t.Fatalf("the cloud has %+v; want %d blue and %d green", f.Cloud.Servers(), blue, green)
	}
}

// problems returns those of the service, one a line.
func (f *farm) problems(t *testing.T) (text string) {
	patientFleet(f.patient).examine(t, func(_ *cli.App, snap *screen.Snapshot) {
		for _, p := range snap.Problems {
			if p.System == "services" {
				text += p.Text + "\n"
			}
		}
	})
	return text
}

func (f *farm) wantProblem(t *testing.T, parts ...string) {
	t.Helper()
	got := f.problems(t)
	if parts == nil && got != "" {
		t.Fatalf("got the problems %q; want none", got)
	}
	for _, part := range parts {
		if !strings.Contains(got, part) {
			t.Fatalf("got the problems %q; want %q", got, part)
		}
	}
}

func TestLifeOfAServiceOfMachines(t *testing.T) {
	t.Parallel()
	for _, kind := range cloudKinds {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			f := newFarm(t, kind)
			f.wantProblem(t)
			f.says(t, 0, "deploy web --swap"+consent)
			f.want(t, fleet.Green, 0, 2)
			f.says(t, 0, "deploy web --swap"+consent, "already live")

			f.says(t, 0, "deploy web @live"+consent, "Ready: blue")
			f.want(t, fleet.Green, 2, 2)
			f.says(t, 0, "swap web"+consent, "their timers run too")
			f.want(t, fleet.Blue, 2, 2)
			f.wantProblem(t)
			f.says(t, 0, "services show web", "MACHINE", f.machines(fleet.Blue)[1].Address)
			f.says(t, 0, "services list -o json", `"held"`)

			f.says(t, 0, "rollback web"+consent)
			f.want(t, fleet.Green, 2, 2)
			f.wantProblem(t, "was rolled back", "2 machines, 24.00 USD a day")
			f.says(t, cli.ExitBlocked, "rollback web"+consent, "not a rollback")

			f.says(t, 0, "retire web"+consent, f.machines(fleet.Blue)[1].Name, "on their disks is lost")
			f.want(t, fleet.Green, 0, 2)
			f.wantProblem(t)
		})
	}
}

func TestMachinesFromABuild(t *testing.T) {
	t.Parallel()
	f := newFarm(t, labcloud.KVM)
	f.useBuild(t)
	f.says(t, cli.ExitUsage, "deploy web"+consent, "no machine image yet")
	f.says(t, 0, "build web --swap"+consent)
	f.want(t, fleet.Green, 0, 2)

	first := f.machines(fleet.Green)[0]
	run := f.lastRun(t)
	f.says(t, 0, "instances list -o json "+first.Name, `"build_run"`, run)
	f.says(t, 0, "trace "+first.Name, "used by 2 instances", "from build web", run)
	f.says(t, 0, "trace --all -o json", first.Name, "bystander", run)

	f.says(t, 0, "build web --swap"+consent)
	f.want(t, fleet.Blue, 2, 2)
	if second := f.machines(fleet.Blue)[0]; second.Image == first.Image {
		t.Errorf("both colours have the image %s", first.Image)
	}
}

// Promise (gate): Users move only to a group in which every machine has passed the gate.
func TestOneBadMachineFailsTheGate(t *testing.T) {
	t.Parallel()
	f := newLiveFarm(t, labcloud.EC2)
	f.service().Gate.Path = "/ready" // which the proxy does not check
	f.service().Gate.Within, f.service().Machines.Boot = 3*time.Second, 3*time.Second
	f.Answer(func(guest labcloud.Server, path string) int {
		if guest.Image == "ami-2" && strings.HasSuffix(guest.Name, "-2") && path == "/ready" {
			return http.StatusInternalServerError
		}
		return http.StatusOK
	})

	f.says(t, cli.ExitFailed, "deploy web ami-2 --swap"+consent, "failed the gate", "machine 2", "The machines of blue keep running")
	deploy := f.lastRun(t)
	f.want(t, fleet.Green, 2, 2)
	f.wantProblem(t, "failed its gate", "24.00 USD a day")
	f.says(t, cli.ExitFailed, "swap web --override test"+consent, "failed the gate")

	f.says(t, 0, "runs rollback "+deploy+consent)
	f.want(t, fleet.Green, 0, 2)
}

func TestAnOvertakenRunLeavesTheLiveMachinesAlone(t *testing.T) {
	t.Parallel()
	f := newLiveFarm(t, labcloud.EC2)
	f.service().Gate.Path = "/ready"
	f.service().Gate.Within, f.service().Machines.Boot = 3*time.Second, 3*time.Second
	f.Answer(func(guest labcloud.Server, path string) int {
		if guest.Image == "ami-2" && path == "/ready" {
			return http.StatusInternalServerError
		}
		return http.StatusOK
	})
	f.says(t, cli.ExitFailed, "deploy web ami-2 --swap"+consent)
	failed := f.lastRun(t)

	f.service().Gate.Within, f.service().Machines.Boot = time.Minute, time.Minute
	f.says(t, 0, "retire web"+consent)
	f.Cloud.Set(labcloud.Faults{Quota: 4})
	f.says(t, cli.ExitFailed, "deploy web ami-3 --swap"+consent)
	half := f.lastRun(t)
	f.Cloud.Set(labcloud.Faults{})
	f.says(t, 0, "deploy web ami-3 --swap"+consent)

	const since = consent + " --accept since"
	for _, line := range []string{"runs resume " + failed + since, "runs rollback " + failed + " --dry-run", "runs rollback " + half + since} {
		r := f.line(t, line)
		if regexp.MustCompile(`run: ringside (demo )?retire|users move from`).MatchString(r.out + r.err) {
			t.Errorf("%s: got %+v; want no advice to retire, and no move of users", line, r)
		}
		f.want(t, fleet.Blue, 2, 2)
	}
}

func TestMachinesThatFailTheWatchLoseTheirUsers(t *testing.T) {
	t.Parallel()
	f := newLiveFarm(t, labcloud.OpenStack)
	f.service().Verify = time.Minute
	f.Answer(func(guest labcloud.Server, path string) int {
		live, _ := os.ReadFile(f.Proxy.MapFile())
		if strings.HasPrefix(guest.Name, "web-blue") && strings.Contains(string(live), "be_web_blue") {
			return http.StatusInternalServerError
		}
		return http.StatusOK
	})
	f.says(t, cli.ExitFailed, "deploy web @live --swap"+consent, "failed after the switch")
	f.want(t, fleet.Green, 2, 2)

	// They may have users' data by now. And the record is in their tags, so that everybody knows of the failure.
	f.line(t, "runs rollback "+f.lastRun(t)+consent)
	f.want(t, fleet.Green, 2, 2)
	f.env = map[string]string{"XDG_STATE_HOME": t.TempDir(), "HOME": t.TempDir()}
	f.wantProblem(t, "failed its watch")
}

// The proxy still has a server that answers, so only the cloud shows this.
func TestTheWatchSeesAMachineGo(t *testing.T) {
	t.Parallel()
	f := newLiveFarm(t, labcloud.EC2)
	f.service().Verify = time.Minute
	f.Proxy.HideChecks()

	var replaced sync.Once
	f.Answer(func(guest labcloud.Server, _ string) int {
		if live, _ := os.ReadFile(f.Proxy.MapFile()); guest.Image == "ami-2" && strings.Contains(string(live), "be_web_blue") {
			replaced.Do(func() { f.Cloud.Replace(guest.Name) })
		}
		return http.StatusOK
	})
	f.says(t, cli.ExitFailed, "deploy web ami-2 --swap"+consent, "blue has only 1 of its 2 machines")
	f.want(t, fleet.Green, 2, 2)
}

func TestCanaryOfMachines(t *testing.T) {
	t.Parallel()
	f := newLiveFarm(t, labcloud.EC2)
	f.service().Canary = fleet.Canary{Responses: 5, Timeout: time.Minute}

	users, stop := context.WithCancel(t.Context())
	var visiting sync.WaitGroup
	defer visiting.Wait()
	defer stop()
	visiting.Go(func() {
		for retry.Sleep(users, 10*time.Millisecond) == nil {
			if got := f.ask(); !strings.HasPrefix(got, "web-") {
				t.Errorf("a user got %q", got)
			}
		}
	})

	f.says(t, 0, "deploy web ami-2 --swap --canary 50,100"+consent, "at 50 %")
	stop()
	f.want(t, fleet.Blue, 2, 2)
}

// Promise (data): A deploy replaces a group of machines only with its key in --accept, or with auto_retire.
func TestReplacingMachinesNeedsConsent(t *testing.T) {
	t.Parallel()
	f := newLiveFarm(t, labcloud.EC2)
	f.says(t, 0, "deploy web ami-2 --swap"+consent)

	old := f.machines(fleet.Green)[0]
	f.says(t, cli.ExitBlocked, "deploy web ami-3 --swap"+consent, "machines/replaced", old.Name)
	f.says(t, 0, "deploy web ami-3 --swap"+replacing)
	f.want(t, fleet.Green, 2, 2)

	f.service().AutoRetire = true
	f.says(t, 0, "deploy web ami-4"+consent, f.machines(fleet.Blue)[0].Name)
	if got := f.machines(fleet.Blue)[0].Image + " " + f.machines(fleet.Green)[0].Image; got != "ami-4 ami-3" {
		t.Errorf("blue and green have %s; want ami-4 ami-3", got)
	}
}

func TestExhaustedQuotaLeavesOneGroup(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{labcloud.OpenStack, labcloud.EC2} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			f := newLiveFarm(t, kind)
			f.Cloud.Set(labcloud.Faults{Quota: 4})
			for range 2 {
				f.says(t, cli.ExitFailed, "deploy web @live --swap"+consent)
				f.want(t, fleet.Green, 1, 2)
				f.wantProblem(t, "half created", "1 machine, 12.00 USD a day")
			}
			f.says(t, cli.ExitBlocked, "swap web"+consent, "only 1 of its 2 machines")

			f.Cloud.Set(labcloud.Faults{})
			f.says(t, 0, "deploy web @live --swap"+consent, "already has 1 of the 2 machines")
			f.want(t, fleet.Blue, 2, 2)
			f.wantProblem(t)
			f.says(t, 0, "rollback web"+consent)
			f.want(t, fleet.Green, 2, 2)
		})
	}
}

// Promise (data): No override deletes a machine that has a new disk, is protected, is on hold, or is a host of the fleet.
func TestRetireKeepsWhatIsMoreThanAReplica(t *testing.T) {
	t.Parallel()
	f := newLiveFarm(t, labcloud.EC2)
	f.says(t, 0, "deploy web ami-2 --swap"+consent)
	old := f.machines(fleet.Green)[0]
	refuses := func(why string) {
		t.Helper()
		f.says(t, cli.ExitBlocked, "retire web --override test"+consent, why)
		f.says(t, cli.ExitBlocked, "deploy web ami-3 --override test"+replacing, why)
		f.want(t, fleet.Blue, 2, 2)
	}

	f.Cloud.Edit(old.Name, func(m *labcloud.Machine) { m.Volumes = []string{"vol-data"} })
	refuses("vol-data, which Ringside did not create")
	f.Cloud.Edit(old.Name, func(m *labcloud.Machine) { m.Volumes, m.Protected = nil, true })
	refuses("protect")
	f.Cloud.Edit(old.Name, func(m *labcloud.Machine) { m.Protected = false })
	f.fleet.Hosts = []fleet.Host{{Name: "db", IPs: []string{old.Address}}}
	refuses("the host db of this fleet")
	f.fleet.Hosts = nil

	f.Proxy.Stop()
	f.says(t, cli.ExitFailed, "retire web --override test"+consent, "nothing was changed")
	f.Proxy.Start()

	f.says(t, 0, "hold add instance:c/"+old.Name+" --reason evidence")
	refuses("evidence")
}

func TestCopiesAndNamesakesAreNotItsMachines(t *testing.T) {
	t.Parallel()
	f := newLiveFarm(t, labcloud.EC2)
	f.says(t, 0, "deploy web ami-2 --swap"+consent)

	var tags map[string]string
	f.Cloud.Edit(f.machines(fleet.Green)[0].Name, func(m *labcloud.Machine) { tags = maps.Clone(m.Tags) })
	tags["Name"] = "bystander"
	f.Cloud.Edit("bystander", func(m *labcloud.Machine) { m.Tags = tags })
	f.wantProblem(t, "are not its machines: bystander")

	// Another configuration has a service of that name, whose proxy also says that green is idle.
	f.service().Environment = "verification"
	f.says(t, 0, "retire web"+consent, "is empty")
	f.want(t, fleet.Blue, 2, 2)

	f.service().Environment = "development"
	f.says(t, 0, "retire web"+consent)
	f.want(t, fleet.Blue, 2, 0)
}

func TestCuresOfMachines(t *testing.T) {
	t.Parallel()
	f := newLiveFarm(t, labcloud.OpenStack)
	live := f.machines(fleet.Green)[0].Name

	moved := f.NewAddress()
	f.Cloud.Edit(live, func(m *labcloud.Machine) { m.Address = moved })
	f.wantProblem(t, "has the wrong addresses for green")
	followCure(t, f.patient, "service/address/", "service.settle")

	if err := os.WriteFile(f.service().Traffic[0].HAProxy.State, []byte("1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	f.wantProblem(t, "would lose the addresses of green")
	followCure(t, f.patient, "service/address/", "service.settle")
	f.want(t, fleet.Green, 0, 2)

	f.says(t, 0, "instances stop "+live+consent, "requests may fail until all users move to "+f.machines(fleet.Green)[1].Name)
	followCure(t, f.patient, "service/up/", "instance.start")

	f.service().Hold = 0
	f.says(t, 0, "deploy web @live --swap"+consent)
	f.wantProblem(t, "past its hold", "24.00 USD a day")
	followCure(t, f.patient, "service/group/", "service.retire")
	f.want(t, fleet.Blue, 2, 0)
}

func TestRollbackOfMachinesWithoutTheirCloud(t *testing.T) {
	t.Parallel()
	f := newLiveFarm(t, labcloud.EC2)
	f.says(t, 0, "deploy web ami-2 --swap"+consent)

	f.Cloud.Set(labcloud.Faults{LoggedOut: true})
	f.says(t, cli.ExitFailed, "retire web --override test"+consent, "nothing was changed")
	f.says(t, 0, "rollback web"+consent)
	f.want(t, fleet.Green, 2, 2)

	// No check passes over machines that it cannot see.
	f.says(t, cli.ExitFailed, "swap web --override test"+consent)
	f.want(t, fleet.Green, 2, 2)
}

func TestMachinesRefuseWhatIsForContainers(t *testing.T) {
	t.Parallel()
	f := newFarm(t, labcloud.EC2)
	for _, line := range []string{"deploy web --sync", "deploy web --without c", "deploy web --skip-jobs", "retire web --keep-images 2", "services backup web", "services remove web", "services logs web", "services show web --backups"} {
		f.says(t, cli.ExitUsage, line, "consists of machines")
	}

	if err := os.WriteFile(f.Proxy.ConfigFile(), []byte("backend be_web_green\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	f.says(t, cli.ExitBlocked, "deploy web --swap --override test"+consent, "add: server-state-file", "add: load-server-state-from-file global", "init-addr last,127.0.0.2")
	if all := f.Cloud.Servers(); len(all) != 1 {
		t.Errorf("a blocked deploy has created machines: %+v", all)
	}
}

func TestRefusalsOfMachinesNameACommandThatWorks(t *testing.T) {
	t.Parallel()
	f := newLiveFarm(t, labcloud.EC2)
	for _, line := range []string{"services logs web", "services exec web -- true", "services backup web", "services show web --backups", "services remove web"} {
		r := f.line(t, line)
		_, command, isNamed := strings.Cut(strings.Join(strings.Fields(r.err), " "), "run: ringside ")
		if !isNamed {
			t.Fatalf("%s: got %+v; want a command", line, r)
		}
		command = strings.TrimPrefix(command, "demo ")
		if strings.HasPrefix(command, "instances remove") {
			f.fleet.Services = nil
			command += consent
		}
		f.says(t, 0, command)
	}
	if left := f.machines(fleet.Green); len(left) > 0 {
		t.Errorf("got %+v; want no machines", left)
	}
}

func TestPlansNameTheServiceOfAMachine(t *testing.T) {
	t.Parallel()
	f := newFarm(t, labcloud.KVM)
	f.service().Environment = "production"
	f.says(t, 0, "deploy web --swap"+consent)
	f.says(t, 0, "deploy web @live"+consent)
	live, idle := f.machines(fleet.Green), f.machines(fleet.Blue)

	f.says(t, cli.ExitPlanned, "instances reboot --dry-run "+idle[0].Name, "no swap or rollback meanwhile: idle blue", "no harm to users")
	f.says(t, cli.ExitPlanned, "instances stop --dry-run "+live[0].Name, "all users move to "+live[1].Name)
	f.says(t, cli.ExitBlocked, "instances remove web-green-*"+consent, "web: goes down", "no other healthy machine")
	if r := f.line(t, "instances stop --dry-run bystander"); strings.Contains(r.out+r.err, "web") {
		t.Errorf("got %+v; want nothing about web", r)
	}

	f.says(t, 0, "instances stop "+live[0].Name+consent)
	f.says(t, cli.ExitBlocked, "instances stop "+live[1].Name+consent, "web: goes down")

	patientFleet(f.patient).examine(t, func(a *cli.App, snap *screen.Snapshot) {
		hypervisor := f.Cloud.Spec()
		hypervisor.Host = "hv" // only after the reading, which would go through SSH
		fleet.Clouds.Set(a.Fleet, hypervisor)

		losses := impact.HostLoss(a.Fleet, snap.State, []string{"hv"}, snap.Now)
		if len(losses) == 0 || losses[0].ID != "services/outage" || losses[0].Level != "block" {
			t.Errorf("without the hypervisor: got %+v; want an outage of web", losses)
		}
		if losses = impact.HostLoss(a.Fleet, watch.NewStore().State(), []string{"hv"}, snap.Now); losses[0].ID != "services/unknown" {
			t.Errorf("without a reading: got %+v; want web unknown", losses)
		}
	})
}

func TestMachinesWithSeveralFilesOfHAProxy(t *testing.T) {
	t.Parallel()
	f := newFarm(t, labcloud.EC2)
	whole, _ := os.ReadFile(f.Proxy.ConfigFile())
	global, backends, _ := strings.Cut(string(whole), "backend ")

	dir := t.TempDir()
	for name, text := range map[string]string{"1.cfg": global, "2.cfg": "backend " + backends, "3.cfg.old": "global\nserver-state-file /old"} {
		if err := os.WriteFile(dir+"/"+name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	h := f.service().Traffic[0].HAProxy
	h.Config = []string{dir + "/1.cfg"}
	f.says(t, cli.ExitBlocked, "deploy web"+consent, "may lose the addresses", "backend be_web_green is not in")
	h.Config = []string{dir}
	f.says(t, cli.ExitPlanned, "deploy web --dry-run")
}

func TestTheDemosServiceOfMachines(t *testing.T) {
	t.Parallel()
	b := startBench(t, lab.Options{Engines: []lab.EngineOptions{engine("e", "development")}})
	whole := b.lab.Fleet()
	wiki, err := b.lab.AddDemoMachines(whole)
	if err == nil {
		err = demo.StartMachines(whole, *wiki)
	}
	if err != nil {
		t.Fatal(err)
	}
	whole.Services[0].Verify = 100 * time.Millisecond
	b.change = func(to *fleet.Fleet) { *to = *whole }
	b.builder = instantPacker()

	f := &farm{bench: b}
	f.wantProblem(t)
	b.says(t, 0, "services show wiki", "blue live", "3.1")
	b.says(t, 0, "build wiki --swap"+consent)
	b.says(t, 0, "services show wiki", "green live")
	b.says(t, 0, "rollback wiki"+consent)
	b.says(t, 0, "retire wiki"+consent, "wiki-green")
	f.wantProblem(t)
}

// TestGuideOnMachines runs the guide's commands, with the guide's configuration of HAProxy.
func TestGuideOnMachines(t *testing.T) {
	t.Parallel()
	page := pages(t)[guidesDir+"machines.md"]
	blocks := func(kind string) (text string) {
		for _, m := range regexp.MustCompile("(?s)```"+kind+"\n(.*?)```").FindAllStringSubmatch(page, -1) {
			text += m[1]
		}
		return text
	}

	f := newFarm(t, labcloud.KVM)
	f.useBuild(t)
	h := f.service().Traffic[0].HAProxy
	config := strings.NewReplacer("/var/lib/haproxy/servers", h.State, "web_blue", h.Blue, "web_green", h.Green).Replace(blocks("haproxy"))
	if err := os.WriteFile(f.Proxy.ConfigFile(), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}

	for line := range strings.Lines(blocks("sh")) {
		command, _, _ := strings.Cut(line, "#")
		if command, isOurs := strings.CutPrefix(strings.TrimSpace(command), "ringside "); isOurs {
			f.says(t, 0, command+consent)
		}
	}
	f.want(t, fleet.Green, 0, 2)
}
