package cloud

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ringside/backends/fleet"
	lab "ringside/backends/lab/cloud"
)

// rig is a simulated cloud, its client, and the requests that it has received.
type rig struct {
	*Client
	cloud *lab.Cloud
	dir   string

	mu   sync.Mutex
	seen []string
}

func start(t *testing.T, o lab.Options) *rig {
	t.Helper()
	dir, err := os.MkdirTemp("", "cloud") // short enough for a socket path
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	r := &rig{dir: dir}
	o.Name, o.Dir, o.Seen = "c", dir, func(op string) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.seen = append(r.seen, op)
	}
	r.cloud, err = lab.Start(o)
	must(t, err)
	t.Cleanup(r.cloud.Close)
	r.Client = open(t, dir, r.cloud.Spec()).All()[0]
	return r
}

func open(t *testing.T, dir string, specs ...fleet.Cloud) *Set {
	f := &fleet.Fleet{}
	fleet.Clouds.Set(f, specs...)
	s := NewSet(f, Options{Dir: dir, Getenv: func(name string) string { return map[string]string{"HOME": dir}[name] }})
	t.Cleanup(func() { s.Close() })
	return s
}

// requests returns the requests since the last call.
func (r *rig) requests() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	seen := r.seen
	r.seen = nil
	return seen
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func list(t *testing.T, c *Client) []Instance {
	t.Helper()
	all, err := c.Whole(t.Context())
	must(t, err)
	return all
}

func eachKind(t *testing.T, f func(t *testing.T, kind string), kinds ...string) {
	t.Parallel()
	if kinds == nil {
		kinds = []string{OpenStack, EC2, KVM}
	}
	for _, kind := range kinds {
		t.Run(kind, func(t *testing.T) { t.Parallel(); f(t, kind) })
	}
}

func machines(n int) (out []lab.Machine) {
	for i := range n {
		out = append(out, lab.Machine{Name: fmt.Sprintf("vm%04d", i), Age: time.Hour, Tags: map[string]string{"owner": "mika"}})
	}
	return out
}

func await(t *testing.T, c *Client, id string, want State) Instance {
	t.Helper()
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(50 * time.Millisecond) {
		in, err := c.Get(t.Context(), id)
		must(t, err)
		if in.State == want && in.Requested == "" {
			return in
		}
		if time.Now().After(end) || in.State == Failed {
			t.Fatalf("waiting for %s: %+v", want, in)
		}
	}
}

// life takes one instance from creation to deletion. The same test also runs against real
// clouds.
func life(t *testing.T, c *Client, r Request) {
	ctx := t.Context()
	r.Name, r.Token, r.Tags = fmt.Sprint("eval.", time.Now().UnixNano()), "run1", map[string]string{"Owner": "田中 <&>", TagUntil: "2030-01-31", "gone": "soon"}
	id, err := c.Create(ctx, r)
	must(t, err)
	if again, err := c.Create(ctx, r); again != id || err != nil {
		t.Errorf("the second create gave %s, %v; want %s", again, err, id)
	}
	r.Token = "run2"
	if _, err := c.Create(ctx, r); fleet.TroubleOf(err) != Conflict {
		t.Errorf("another request for the name: %v", err)
	}
	in := await(t, c, id, Running)
	if in.Name != r.Name || in.Size != r.Size || in.Owner != "田中 <&>" || in.Until.Format(time.DateTime) != "2030-01-31 23:59:59" || in.Created.IsZero() {
		t.Errorf("created %+v", in)
	}
	must(t, c.Tag(ctx, id, map[string]string{TagOwner: "wang", "gone": "", "never": ""}))
	all := list(t, c)
	in = all[slices.IndexFunc(all, func(in Instance) bool { return in.ID == id })]
	if _, kept := in.Tags["gone"]; in.Owner != "wang" || kept || in.Until.IsZero() {
		t.Errorf("tagged %+v", in)
	}
	if text, err := c.ConsoleLog(ctx, id); c.Kind != KVM && (err != nil || text == "" || strings.ContainsAny(text, "\x1b\r")) {
		t.Errorf("console log %q, %v", text, err)
	}
	must(t, c.Do(ctx, Reboot, id))
	await(t, c, id, Running)
	for _, v := range []Verb{Stop, Stop, Start, Start} {
		must(t, c.Do(ctx, v, id))
		await(t, c, id, v.Goal())
	}
	events, err := c.History(ctx, id)
	if c.Kind == OpenStack && (len(events) != 4 || events[0].Action != "start" || events[3].Action != "create" || events[0].By != "ops" || events[0].At.IsZero()) {
		t.Errorf("history %+v, %v", events, err)
	}
	for range 2 {
		must(t, c.Do(ctx, Delete, id))
		await(t, c, id, Deleted)
	}
	if slices.ContainsFunc(list(t, c), func(in Instance) bool { return in.ID == id }) {
		t.Error("it is still listed")
	}
}

func TestLife(t *testing.T) {
	eachKind(t, func(t *testing.T, kind string) {
		life(t, start(t, lab.Options{Kind: kind}).Client, map[string]Request{
			OpenStack: {Image: "debian-13", Size: "m1.medium", Network: "default", UserData: "#cloud-config"},
			EC2:       {Image: "ami-1", Size: "t3.large", UserData: "#cloud-config"},
			KVM:       {Image: "default/debian-13.qcow2", Size: "2c-4g", UserData: "#cloud-config"},
		}[kind])
	})
}

func TestAcceptedIsNotDone(t *testing.T) {
	eachKind(t, func(t *testing.T, kind string) {
		r := start(t, lab.Options{Kind: kind, Machines: machines(1)})
		r.cloud.Set(lab.Faults{Hold: true})
		id := list(t, r.Client)[0].ID
		for range 2 {
			must(t, r.Do(t.Context(), Stop, id))
		}
		if in := list(t, r.Client)[0]; in.State != Running || in.Requested != Stopped {
			t.Errorf("seen %s, requested %s", in.State, in.Requested)
		}
		r.cloud.Set(lab.Faults{})
		await(t, r.Client, id, Stopped)
	})
}

func TestRequestEndsWhenTheInstanceIsDeleted(t *testing.T) {
	eachKind(t, func(t *testing.T, kind string) {
		r := start(t, lab.Options{Kind: kind, Machines: machines(1)})
		id := list(t, r.Client)[0].ID
		must(t, r.Do(t.Context(), Stop, id))
		must(t, open(t, r.dir, r.Spec).All()[0].Do(t.Context(), Delete, id))
		if in, err := r.Get(t.Context(), id); in.Status() != "deleted" {
			t.Error(in.Status(), err)
		}
	})
}

func TestFailedStartInEC2(t *testing.T) {
	t.Parallel()
	r := start(t, lab.Options{Kind: EC2, Machines: []lab.Machine{{Name: "a", Age: 2 * time.Hour, Off: time.Hour}}})
	in := list(t, r.Client)[0]
	if in.Fault != "" {
		t.Errorf("a user stopped it: %s", in.Status())
	}
	for _, why := range []string{"Server.InsufficientInstanceCapacity: Insufficient capacity", "Client.InternalError: Client error on launch"} {
		r.cloud.Set(lab.Faults{Hold: true})
		must(t, r.Do(t.Context(), Start, in.ID))
		list(t, r.Client)
		r.cloud.Set(lab.Faults{NoStart: why})
		if got := list(t, r.Client)[0].Status(); got != "stopped ("+why+")" {
			t.Error(got)
		}
	}
	// Right after a request, EC2 may still show the fault of the previous one.
	r.requested[in.ID] = request{state: Running, at: time.Now().Add(time.Hour)}
	if in := list(t, r.Client)[0]; in.Requested != Running {
		t.Error(in.Status())
	}
	r.requested[in.ID] = request{state: Running, at: time.Now().Add(-2 * lag)}
	if in := list(t, r.Client)[0]; in.Requested != "" {
		t.Error(in.Status())
	}
}

func TestGetAllSeesTheChangesOfOthers(t *testing.T) {
	eachKind(t, func(t *testing.T, kind string) {
		r := start(t, lab.Options{Kind: kind, Machines: machines(4)})
		var ids []string
		for _, in := range list(t, r.Client) {
			ids = append(ids, in.ID)
		}
		other := open(t, r.dir, r.Spec).All()[0]
		must(t, other.Tag(t.Context(), ids[1], map[string]string{"owner": "li"}))
		must(t, other.Do(t.Context(), Delete, ids[2]))
		now, err := r.GetAll(t.Context(), ids)
		if must(t, err); now[0].Owner != "mika" || now[1].Owner != "li" || now[2].State != Deleted {
			t.Errorf("%+v", now)
		}
	})
}

func TestConsoleLogOfKVM(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "log")
	must(t, os.WriteFile(file, []byte(strings.Repeat("early\r\n", mostLog)+"\x1b[2Jlogin: "), 0o600))
	r := start(t, lab.Options{Kind: KVM, Machines: []lab.Machine{{Name: "a", Log: file}, {Name: "b"}, {Name: "c", Log: file + "2"}, {Name: "d", Log: dir}}})
	all := list(t, r.Client)
	for i, want := range []string{"login: ", "virsh edit", file + "2 as root", "not a regular file"} {
		text, err := r.ConsoleLog(t.Context(), all[i].ID)
		if got := fmt.Sprint(text, err); !strings.Contains(got, want) || strings.Contains(got, "\x1b") {
			t.Errorf("%s: %s", all[i].Name, got[max(0, len(got)-200):])
		}
	}
	l := r.driver.(*libvirt) // it is connected, so it does not dial the host
	l.spec.Host, l.tail = "hv", func(_ context.Context, host, file string, _ int) ([]byte, error) {
		return []byte(host + ":" + filepath.Base(file)), nil
	}
	if text, err := r.ConsoleLog(t.Context(), all[0].ID); text != "hv:log" {
		t.Errorf("on a host: %q, %v", text, err)
	}
}

func TestRefreshSendsOneRequestForEachPage(t *testing.T) {
	eachKind(t, func(t *testing.T, kind string) {
		r := start(t, lab.Options{Kind: kind, Machines: machines(25), Page: 10})
		list(t, r.Client)
		r.requests()
		all := list(t, r.Client)
		if got, want := r.requests(), map[string]int{OpenStack: 3, EC2: 3, KVM: 3}[kind]; len(all) != 25 || len(got) != want {
			t.Errorf("%d instances with the requests %q, want %d requests", len(all), got, want)
		}
	})
}

func TestThrottlingAndExpiredTokensAreRiddenOut(t *testing.T) {
	eachKind(t, func(t *testing.T, kind string) {
		r := start(t, lab.Options{Kind: kind, Machines: machines(1)})
		list(t, r.Client)
		for faults, want := range map[lab.Faults]int{{Throttle: 1}: 2, {Expire: true}: map[string]int{OpenStack: 3, EC2: 2}[kind]} {
			r.requests()
			r.cloud.Set(faults)
			if all, got := list(t, r.Client), r.requests(); len(all) != 1 || len(got) != want {
				t.Errorf("%+v: requests %q, want %d", faults, got, want)
			}
		}
	}, OpenStack, EC2)
}

func TestRefusedPasswordIsNotTriedAgain(t *testing.T) {
	t.Parallel()
	r := start(t, lab.Options{Kind: OpenStack})
	r.cloud.Set(lab.Faults{LoggedOut: true})
	for range 3 {
		if _, err := r.List(t.Context()); fleet.TroubleOf(err) != BadLogin {
			t.Fatal(err)
		}
	}
	if got := r.requests(); len(got) != 1 {
		t.Errorf("requests %q", got)
	}
}

func TestWrongSecretFailsTheSignature(t *testing.T) {
	t.Parallel()
	r := start(t, lab.Options{Kind: EC2})
	text, err := os.ReadFile(r.Spec.File)
	must(t, err)
	must(t, os.WriteFile(r.Spec.File, []byte(strings.Replace(string(text), "access_key = ", "access_key = x", 1)), 0o600))
	if _, err := r.List(t.Context()); fleet.TroubleOf(err) != BadLogin || !strings.Contains(err.Error(), "signature") {
		t.Error(err)
	}
}

func TestDryRunChangesNothing(t *testing.T) {
	t.Parallel()
	r := start(t, lab.Options{Kind: EC2, Machines: machines(1)})
	id := list(t, r.Client)[0].ID
	must(t, r.Allowed(t.Context(), Delete, id))
	r.cloud.Set(lab.Faults{ReadOnly: true})
	if err := r.Allowed(t.Context(), Delete, id); fleet.TroubleOf(err) != Denied || !Refused(err) || strings.Contains(err.Error(), "Encoded") {
		t.Error(err)
	}
	await(t, r.Client, id, Running)
}

func TestHangingCloudShowsTheSavedList(t *testing.T) {
	eachKind(t, func(t *testing.T, kind string) {
		r := start(t, lab.Options{Kind: kind, Machines: machines(3)})
		list(t, r.Client)
		r.cloud.Set(lab.Faults{Hang: true})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var got []fleet.Reading
		open(t, r.dir, r.Spec).Sources()[0].Watch(ctx, func(r fleet.Reading) { got = append(got, r); cancel() })
		if f := got[0].Facts.(*Facts); len(got) != 1 || !f.Remembered || len(f.Instances.Items) != 3 || f.Instances.Items[0].Owner != "mika" {
			t.Errorf("%+v", got)
		}
	})
}

// Promise (secrets): A secret in an instance's tags is masked before it is shown or saved.
func TestTagsAreMaskedAndCleaned(t *testing.T) {
	t.Parallel()
	r := start(t, lab.Options{Kind: OpenStack, Machines: []lab.Machine{{Name: "a\x1b[2J", Tags: map[string]string{"db_password": "hunter2hunter2"}}}})
	shown := fmt.Sprint(list(t, r.Client))
	saved, err := os.ReadFile(r.book.path)
	must(t, err)
	if all := shown + string(saved); strings.Contains(all, "hunter2") || strings.Contains(all, "\x1b") || !strings.Contains(shown, "db_password") {
		t.Error(all)
	}
}
