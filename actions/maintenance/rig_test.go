package maintenance

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/clients"
	"ringside/actions/planning/guards"
	"ringside/actions/running/runner"
	"ringside/actions/running/runner/runnertest"
	"ringside/actions/store/ledger"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/bmc"
	"ringside/backends/lab/sshd"
	"ringside/backends/lab/swift"
	"ringside/backends/watch"
)

// rig is a lab whose hosts reboot over SSH.
type rig struct {
	*testing.T
	lab     *lab.Lab
	set     *clients.Set
	env     *actions.Env
	reg     *actions.Registry
	runner  *runnertest.Runner
	systems map[string]*sshd.Host

	mu          sync.Mutex
	reboots     []string
	onReboot    func(host string) // called just before; set it before the run starts
	afterScript func(host string)
}

type machine struct {
	*bmc.BMC
	of *rig
}

func (m machine) Reboot() {
	m.of.mu.Lock()
	m.of.reboots = append(m.of.reboots, m.Name())
	m.of.mu.Unlock()
	if m.of.onReboot != nil {
		m.of.onReboot(m.Name())
	}
	m.BMC.Reboot()
}

// storage is twelve nodes in six zones, so each may go down with one other.
func storage() lab.Options {
	o := lab.Options{Hosts: bmc.Many(12), Engines: []lab.EngineOptions{}, Swift: &swift.Options{Disks: 2, Zones: 6, PartPower: 8, Calm: true}}
	for _, h := range o.Hosts {
		o.Swift.Nodes = append(o.Swift.Nodes, h.Name)
	}
	return o
}

// web is a service with a copy on each of n hosts, and one more host.
func web(n int) lab.Options {
	o := lab.Options{Hosts: bmc.Many(n + 1), Services: []lab.ServiceOptions{{Name: "web", Image: "registry.example/web"}}}
	for _, h := range o.Hosts[:n] {
		o.Services[0].Engines = append(o.Services[0].Engines, "e-"+h.Name)
		o.Engines = append(o.Engines, lab.EngineOptions{Name: "e-" + h.Name, Host: h.Name, Containers: []lab.ContainerSpec{{Name: "web-blue", Image: "registry.example/web:1",
			Policy: "always", Labels: map[string]string{"ringside.service": "web", "ringside.colour": "blue"}}}})
	}
	return o
}

func newRig(t *testing.T, o lab.Options, edit ...func(*fleet.Fleet)) *rig {
	t.Parallel()
	r := &rig{T: t, systems: map[string]*sshd.Host{}, reg: actions.NewRegistry(append(guards.Common(), Guards()...)...)}
	for i := range o.Hosts {
		o.Hosts[i].BootsIn = 50 * time.Millisecond
	}
	o.Seed, o.Speed = 1, 1
	var err error
	r.lab, err = lab.Start(o)
	r.must(err)
	t.Cleanup(func() { r.lab.Close() })
	dir, f := t.TempDir(), r.lab.Fleet()
	server, err := sshd.Start(dir, func(host string) bool { return r.lab.BMC(host).Running() },
		func(ctx context.Context, s sshd.Session) int {
			code := r.systems[s.Host].Serve(ctx, s)
			if r.afterScript != nil {
				r.afterScript(s.Host)
			}
			return code
		})
	r.must(err)
	t.Cleanup(server.Close)
	for i, h := range f.Hosts {
		f.Hosts[i].SSH = server.SSH(h.Name)
		r.systems[h.Name] = &sshd.Host{Name: h.Name, Kernel: "6.1.0-38-amd64", Installed: "6.1.0-42-amd64", Now: time.Now, Files: map[string]string{}, Machine: machine{r.lab.BMC(h.Name), r}}
	}
	if o.Swift != nil {
		r.lab.Swift().Hurry(100 * time.Millisecond)
		f.Clusters[0].Recon.Timeout = 8 * time.Second
	}
	for _, e := range edit {
		e(f)
	}
	var set clients.Set
	r.must(set.Use(f, clients.Options{Records: dir, Getenv: func(string) string { return "" }}))
	t.Cleanup(func() { set.Close() })
	book, err := ledger.Open(t.Context(), filepath.Join(dir, "ledger.db"))
	r.must(err)
	t.Cleanup(func() { book.Close() })
	r.env = &actions.Env{Fleet: f, State: func() *watch.State { return &watch.State{} }, Ledger: book, Actor: ledger.SelfAs("command", ""), Now: time.Now}
	set.ProvideReadings(r.env, clients.Simulated)
	r.env.Read = nil // a run reads the fleet itself
	r.set = &set
	r.reg.Add(Action(&set))
	r.runner = runnertest.New(r.env, r.reg, runner.Options{})
	t.Cleanup(func() { _ = r.runner.Interrupt(context.Background()) })
	return r
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) target(name string) fleet.Target {
	h, _ := r.env.Fleet.Host(name)
	return h.Target()
}

// build takes hosts and NAME=VALUE.
func (r *rig) build(line string) (*actions.Plan, error) {
	args := actions.Args{"error-suppression": "0s", "single-first": "false", "timeout": "1m"}
	var targets []fleet.Target
	for word := range strings.FieldsSeq(line) {
		if name, value, ok := strings.Cut(word, "="); ok {
			args[name] = value
			continue
		}
		names, _ := fleet.Expand(word)
		for _, name := range names {
			targets = append(targets, r.target(name))
		}
	}
	return r.reg.Build(r.Context(), r.env, ID, targets, args)
}

var confirmed = actions.Approval{Confirmed: true}

func (r *rig) start(line string) string {
	r.Helper()
	p, err := r.build(line)
	r.must(err)
	id, err := r.runner.Start(r.Context(), p, confirmed)
	r.must(err)
	return id
}

// until waits for a run's progress, as another process would read it.
func (r *rig) until(id string, ok func(Progress) bool) Progress {
	r.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		run, err := r.env.Ledger.Run(r.Context(), id)
		r.must(err)
		p, _ := ProgressOf(run)
		if ok(p) {
			return p
		}
		if time.Now().After(end) || run.Status.Final() {
			r.Fatalf("%+v\n%s", p, run.Steps[0].Error)
		}
	}
}

func (r *rig) ends(id string, want actions.Status) Progress {
	r.Helper()
	_, err := r.runner.Wait(r.Context(), id)
	r.must(err)
	return r.until(id, func(p Progress) bool { return p.Status == want })
}

func (r *rig) resume(id string) {
	r.Helper()
	_, err := r.runner.Resume(r.Context(), id, confirmed)
	r.must(err)
}

func (r *rig) hold(host string) {
	r.must(r.env.Ledger.Hold(r.Context(), actions.Hold{Target: r.target(host), By: "mika", Why: "repair", Since: time.Now()}))
}

func (r *rig) release(host string) {
	r.must(runnertest.ReleaseAll(r.Context(), r.env.Ledger, r.target(host)))
}

// is compares the hosts that have rebooted, and those on hold.
func (r *rig) is(rebooted, held string) {
	r.Helper()
	holds, err := r.env.Ledger.Holds(r.Context())
	r.must(err)
	var names []string
	for _, h := range holds {
		names = append(names, h.Target.Name)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if got := strings.Join(slices.Sorted(slices.Values(r.reboots)), " "); got != rebooted || strings.Join(names, " ") != held {
		r.Fatalf("rebooted %q, want %q; on hold %q, want %q", got, rebooted, names, held)
	}
}

// visit returns an error unless a user of web gets a page.
func (r *rig) visit() error {
	req, _ := http.NewRequest(http.MethodGet, r.lab.Proxies("web")[0].URL(), nil)
	req.Host, req.Close = "web.example", true
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if _, err = io.Copy(io.Discard, res.Body); res.StatusCode != http.StatusOK {
		return fmt.Errorf("status %d", res.StatusCode)
	}
	return err
}

func finding(p *actions.Plan, id string) string {
	var out []string
	for _, f := range p.Findings {
		if f.ID() == id {
			out = append(out, f.Subject+" "+f.Text)
		}
	}
	return strings.Join(out, "\n")
}
