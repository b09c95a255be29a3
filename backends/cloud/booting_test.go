package cloud

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/fleet"
	lab "ringside/backends/lab/cloud"
)

func createDomain(t *testing.T, r *rig, image string) string {
	t.Helper()
	id, err := r.Create(t.Context(), Request{Name: "new", Image: image, Size: "1c-1g", Token: "t"})
	must(t, err)
	return id
}

const debian = "default/debian-13.qcow2"

func TestGuestThatBoots(t *testing.T) {
	t.Parallel()
	r := start(t, lab.Options{Kind: KVM})
	r.cloud.Set(lab.Faults{Booting: 1})
	id := createDomain(t, r, debian)
	if got := list(t, r.Client)[0].Addresses; got != nil {
		t.Fatalf("it has the addresses %v during its boot", got)
	}

	r.cloud.Set(lab.Faults{})
	if list(t, r.Client)[0].Addresses == nil {
		t.Error("the list keeps the empty address from the boot")
	}

	r.cloud.Set(lab.Faults{Booting: 1})
	must(t, r.Change(t.Context(), Stop, id, t.Logf)) // the first shutdown is lost
}

func TestAutostartFollowsTheRequestedState(t *testing.T) {
	t.Parallel()
	r := start(t, lab.Options{Kind: KVM, Machines: []lab.Machine{{Name: "foreign"}}})
	ids := []string{r.cloud.Servers()[0].ID, createDomain(t, r, debian)}
	want := func(own bool) {
		t.Helper()
		if all := r.cloud.Servers(); all[0].Autostart || all[1].Autostart != own {
			t.Errorf("got %+v; want autostart off for the foreign domain, and %v for the new one", all, own)
		}
	}

	want(true)
	for _, v := range []Verb{Stop, Start} {
		for _, id := range ids {
			must(t, r.Change(t.Context(), v, id, t.Logf))
		}
		want(v == Start)
	}
}

func TestEmulationOnlyWithoutKVM(t *testing.T) {
	t.Parallel()
	for _, emulates := range []bool{false, true} {
		r := start(t, lab.Options{Kind: KVM, Emulates: emulates})
		createDomain(t, r, debian)
		if in, text := list(t, r.Client)[0], r.DescribeEmulation(t.Context()); in.Emulated != emulates || (text != "") != emulates {
			t.Errorf("emulated: %v, %q; want %v", in.Emulated, text, emulates)
		}
	}
}

func TestUpload(t *testing.T) {
	t.Parallel()
	r := start(t, lab.Options{Kind: KVM})
	write := func(content string) fleet.MachineImage {
		file := filepath.Join(t.TempDir(), "image")
		must(t, os.WriteFile(file, []byte(content), 0o600))
		return fleet.MachineImage{Ref: "default/new.qcow2", File: file, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(content)))}
	}
	rest := strings.Repeat("\x00", 3*streamChunk)

	changed := write("QFI\xfb" + rest)
	changed.SHA256 = "0"
	for want, image := range map[string]fleet.MachineImage{"not a qcow2": write(rest), "backing file": write("QFI\xfb....x" + rest), "has changed": changed} {
		if err := r.Upload(t.Context(), image, nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v; want %q", err, want)
		}
	}

	// An upload that is cut short does not count.
	image := write("QFI\xfb" + rest)
	if r.Upload(t.Context(), image, func(_, _ int64) { r.driver.close() }) == nil {
		t.Fatal("the upload has succeeded without a connection")
	}
	r.Client = open(t, r.dir, r.cloud.Spec()).All()[0]
	for _, want := range []int64{int64(len(rest) + 4), 0} {
		var sent int64
		must(t, r.Upload(t.Context(), image, func(done, _ int64) { sent = done }))
		if sent != want {
			t.Errorf("sent %d bytes; want %d", sent, want)
		}
	}
	createDomain(t, r, image.Ref)
}
