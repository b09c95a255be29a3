package console

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/console/tour"
	"ringside/views/kit"
	"ringside/views/screen"
)

// guardedRig returns a console whose plans are blocked if they affect db, or both a and b.
func guardedRig(t *testing.T, names ...string) *rig {
	r := newRig(t, func(o *Options) {
		stop, _ := o.Registry.Get("container.stop")
		o.Registry = actions.NewRegistry(actions.Guard{Check: func(_ context.Context, _ *actions.Env, p *actions.Plan) actions.Answer {
			has := func(name string) bool {
				return slices.ContainsFunc(p.Targets, func(t fleet.Target) bool { return t.Name == name })
			}
			if has("db") || has("a") && has("b") {
				return actions.Found(actions.Finding{Level: actions.Block, Text: "the shop goes down"})
			}
			return actions.DoesNotApply
		}})
		o.Registry.Add(stop)
	})
	r.home.selection = nil
	for _, n := range names {
		r.home.selection = append(r.home.selection, container(n, "development"))
	}
	r.press("X")
	return r
}

func TestEnterKeepsTheSafeTargets(t *testing.T) {
	t.Parallel()
	r := guardedRig(t, "a", "db", "b", "c")
	r.sees("BLOCKED", "Not blocked: tokyo-1/a,tokyo-1/c")
	r.press("enter")
	if p := r.topPlan().plan; p.Blocked() || fmt.Sprint(p.Targets) != "[tokyo-1/a tokyo-1/c]" || len(r.dialogs.list) != 1 || len(r.runner.started) > 0 {
		t.Errorf("enter planned %v and started %d runs", p.Targets, len(r.runner.started))
	}

	r = guardedRig(t, "a", "db")
	r.press("o", "enter")
	if !r.topPlan().plan.Blocked() {
		t.Error("enter dropped an override that was being typed")
	}

	guardedRig(t, "db", "db").misses("Not blocked")
}

// A blocked plan and its steps fit in 80x24, no matter how many notes it has.
func TestNotesMakeRoomForTheSteps(t *testing.T) {
	t.Parallel()
	r := guardedRig(t, "a", "db", "c")
	p := r.topPlan().plan
	for i := range 20 {
		p.Findings = append(p.Findings, actions.Finding{Level: actions.Note, Text: fmt.Sprint("note ", i)})
		if view := r.topPlan().View(80, 22); strings.Contains(view, " lines") {
			t.Fatalf("scrolls with %d notes:\n%s", i+1, view)
		}
	}
	p.Findings = p.Findings[len(p.Findings)-1:]
	if view := r.topPlan().View(80, 22); strings.Contains(view, "no warnings") {
		t.Errorf("a plan with a note is called free of warnings:\n%s", view)
	}
}

func TestAnEarlyEnterLeavesNoComplaint(t *testing.T) {
	t.Parallel()
	r := guardedRig(t, "a", "db")
	d := r.topPlan()
	found := safeMsg{d.plan, d.safe}
	d.safe = nil
	r.press("enter")
	r.sees("exactly")
	d.Update(found)
	if view := d.View(80, 22); strings.Contains(view, "exactly") {
		t.Error(view)
	}
}

func TestTheCardLetsOtherKeysThrough(t *testing.T) {
	t.Parallel()
	r := newRig(t, func(o *Options) {
		o.Tour = &tour.Script{Scenes: []tour.Scene{{Key: "s", Title: "Swap web", IsInTour: true}}}
	})
	r.run(r.Init())
	r.sees("Try this", "Swap web")
	r.press("3")
	r.sees("this is containers")
	r.misses("Try this")
	r.press("t")
	r.sees("Try this")

	r = newRig(t)
	r.run(r.Init())
	r.press("t")
	r.misses("Try this")
}

// The key that takes over from the tour confirms nothing, and neither does anything the
// tour sends afterwards.
func TestAnyKeyTakesOver(t *testing.T) {
	t.Parallel()
	r, stopped := newRig(t), false
	r.post = func(msg tea.Msg) { r.send(msg) }
	playing := &touring{post: r.post, stop: func() { stopped = true }}
	r.touring = playing
	playing.Send(press("X"))
	r.sees("n: skip")
	r.press("enter")
	playing.Send(press("enter"))
	if !stopped || r.topPlan().phase != review || len(r.runner.started) > 0 {
		t.Errorf("the tour stopped: %v; %d runs started", stopped, len(r.runner.started))
	}
}

// listScreen is a screen with five rows under a heading.
type listScreen struct {
	fakeScreen
	at int
}

func (s *listScreen) Do(id keymap.ID) tea.Cmd {
	s.at = min(4, max(0, s.at+map[keymap.ID]int{keymap.Up: -1, keymap.Down: 1}[id]))
	return s.fakeScreen.Do(id)
}

func (s *listScreen) View() string {
	return strings.Join(kit.Lines("heading\n"+strings.Repeat(" row\n", s.at)+"▌row", s.w, s.h), "\n")
}

func TestMouse(t *testing.T) {
	t.Parallel()
	list := &listScreen{fakeScreen: fakeScreen{name: "containers", selection: []fleet.Target{container("web", "development")}}}
	r := newRig(t, func(o *Options) { o.Rooms[1] = screen.NewRoom("containers", list) })
	if r.View().MouseMode != tea.MouseModeNone {
		t.Error("the mouse is on by default")
	}
	click := func(x, y int) { r.send(tea.MouseClickMsg{X: x, Y: y, Button: tea.MouseLeft}) }
	want := func(what string, row int, opened bool) {
		t.Helper()
		if list.at != row || slices.Contains(list.did, keymap.Open) != opened {
			t.Errorf("%s: row %d after %v", what, list.at, list.did)
		}
	}
	click(12, 1)
	r.sees("heading")
	click(5, above+3)
	want("a click", 2, false)
	click(5, above+12)
	click(5, above+12)
	want("a double click below the rows", 2, false)
	r.send(tea.MouseWheelMsg{Y: above, Button: tea.MouseWheelUp})
	want("the wheel", 0, false)
	click(5, above+2)
	click(5, above+2)
	want("a double click", 1, true)

	r.press("X")
	for y := range r.display.h {
		click(20, y)
		click(20, y)
	}
	if len(r.runner.started) > 0 || r.topPlan().phase != review {
		t.Error("a click answered a plan")
	}
}
