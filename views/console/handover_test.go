package console

import (
	"context"
	"errors"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/views/kit/kittest"
	"ringside/views/screen"
)

func TestHandoverFromThePalette(t *testing.T) {
	const notes = "# Handover\n\n## Open problems\n\n- **warning** sw089: BMC silent\n"
	var broken error
	r := newRig(t, func(o *Options) {
		o.Handover = func(context.Context, screen.Snapshot) (string, error) { return notes, broken }
	})
	shown := func() string {
		r.run(r.finder.searchFor("shift"))
		r.press("enter")
		return kittest.Plain(r.View().Content)
	}
	if got := shown(); !strings.Contains(got, "- warning sw089: BMC silent") {
		t.Fatal(got)
	}
	cmd, _, _ := r.dialogs.top().Update(kittest.Key("c"))
	if c := cmd().(screen.Copy); !strings.HasSuffix(c.Text, notes[len("# Handover\n"):]) {
		t.Errorf("copied %q", c.Text)
	}
	r.press("esc")
	r.overview.sources = append(r.overview.sources, "unread")
	if got := shown(); !strings.Contains(got, "Incomplete: only") {
		t.Error(got)
	}
	r.press("esc")
	broken = errors.New("the ledger is locked")
	if got := shown(); len(r.dialogs.list) > 0 || !strings.Contains(got, "the ledger is locked") {
		t.Error(got)
	}
}

func TestNoSuspendingDuringARun(t *testing.T) {
	r := newRig(t)
	r.o.Runner.(*fakeRunner).runs = []actions.RunRecord{{Status: actions.Running}}
	if r.press("ctrl+z"); !strings.Contains(kittest.Plain(r.View().Content), "a run is in progress") || r.lender.pending.run != nil {
		t.Error(kittest.Plain(r.View().Content))
	}
}
