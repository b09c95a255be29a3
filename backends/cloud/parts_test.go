package cloud

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
	lab "ringside/backends/lab/cloud"
)

func at(hour int) time.Time { return time.Date(2026, 11, 1, hour, 0, 0, 0, time.UTC) }

func hoursOf(spans []Span) (text string) {
	for _, s := range spans {
		text += fmt.Sprintf(" %d-%d", s.From.Hour(), s.To.Hour())
	}
	return strings.TrimSpace(text)
}

func TestHoursFromNovaActions(t *testing.T) {
	t.Parallel()
	events := []Event{{At: at(12), Action: "shelve"}, {At: at(9), Action: "stop", Error: "Error"}, {At: at(8), Action: "reboot"},
		{At: at(6), Action: "start"}, {At: at(4), Action: "stop"}, {At: at(3), Action: "attach_volume"}, {At: at(1), Action: "create"}}
	if got := hoursOf(whileOn(Span{at(1), at(20)}, events)); got != "1-4 6-12" {
		t.Error(got)
	}
}

func TestObservedHours(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, seen := range []struct {
		hour  int
		state State
		boot  string
	}{{1, Running, "a"}, {3, Running, "a"}, {5, Running, "b"}, {6, Running, "b"}, {7, Stopped, ""}, {9, Running, "c"}, {10, Running, "c"}} {
		// Each list comes from a different process.
		newUsageLog(dir, fleet.Cloud{}).note(List{Items: []Instance{{ID: "1", Owner: "li", State: seen.state, boot: seen.boot}}}, Where{}, at(seen.hour))
	}
	b := newUsageLog(dir, fleet.Cloud{})
	b.note(List{}, Where{}, at(12))
	pages, _ := b.all()
	if left, _ := b.last(); len(left.Items) != 0 || pages[0].Owner != "li" || hoursOf(pages[0].Ran) != "1-3 5-6 9-10" {
		t.Errorf("%+v", pages)
	}
}

func TestUsageLeavesOutTimeSpentOff(t *testing.T) {
	eachKind(t, func(t *testing.T, kind string) {
		r := start(t, lab.Options{Kind: kind, Page: 1, Machines: []lab.Machine{{Name: "a", Age: 30 * time.Hour, Off: 20 * time.Hour}, {Name: "b", Age: 50 * time.Hour, Off: 45 * time.Hour}}})
		uses, err := r.Usage(t.Context(), Span{time.Now().Add(-100 * time.Hour), time.Now().Add(time.Hour)})
		must(t, err)
		if len(uses) != 2 || fmt.Sprintf("%.1f %.1f", uses[0].Hours(), uses[1].Hours()) != "10.0 5.0" || uses[0].Recorded != (kind == OpenStack) {
			t.Errorf("%+v", uses)
		}
	}, OpenStack, EC2)
}

func TestDeletingAStoppedInstanceAddsNoHours(t *testing.T) {
	t.Parallel()
	r := start(t, lab.Options{Kind: EC2, Machines: []lab.Machine{{Name: "a", Age: 30 * time.Hour, Off: 20 * time.Hour}}})
	id := list(t, r.Client)[0].ID
	for _, faults := range []lab.Faults{{Hold: true}, {}} { // shutting down, then terminated
		r.cloud.Set(faults)
		must(t, r.Do(t.Context(), Delete, id))
		uses, err := r.Usage(t.Context(), Span{time.Now().Add(-100 * time.Hour), time.Now().Add(time.Hour)})
		if must(t, err); len(uses) != 1 || fmt.Sprintf("%.1f", uses[0].Hours()) != "10.0" {
			t.Errorf("%+v: %+v", faults, uses)
		}
	}
}

func FuzzLibvirtReply(f *testing.F) {
	f.Add(encode(1, "name", make([]byte, 16), 3))
	f.Add(encode(1<<31-1, -1))
	f.Fuzz(func(_ *testing.T, b []byte) {
		x := &xdr{rest: b}
		x.list(func() { x.domain().id() })
		_ = libvirtError(&xdr{rest: b})
	})
}
