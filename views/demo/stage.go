package demo

import (
	"context"
	"slices"
	"sync"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/views/console"
	"ringside/views/console/tour"
)

// scene is an entry of the "Try this" card, and how to play it.
type scene struct {
	Key, Title, Promise string

	play func(*player)
	set  *set // the part of the fleet it changes
}

// set is a part of the fleet that scenes change. Its reset function restores it after any
// change by a scene or a user.
type set struct{ reset func(*player) }

// Faults injects the failures that only the lab can cause.
type Faults struct {
	CutPower   func(host string)
	Unpush     func(site, repository, tag string)
	SetRunning func(engine, container string, on bool)
	FailUsers  func(tag string)    // that release fails its pages from now on; "" for none
	Hurry      func(on bool) error // makes replication quick, for the reboots of Patched
	Patched    []string
}

// newScript returns the tour for a console. Its last scene calls changeFleet, and ends the console.
func newScript(o *console.Options, faults Faults, choice Choice, changeFleet func()) *tour.Script {
	show := largeShow
	if choice.Small {
		show = smallShow
	}

	var own sync.Map
	var left leftovers
	s := &tour.Script{Owns: func(run string) bool { _, ok := own.Load(run); return ok }}
	for _, x := range show.script {
		s.Scenes = append(s.Scenes, tour.Scene{Key: x.Key, Title: x.Title, Promise: x.Promise, IsInTour: show.isInTour(x)})
	}
	other := tour.Scene{Key: "n", Title: "Take over after a bad night", Promise: "a fleet full of problems to fix"}
	if !choice.Healthy {
		other.Title, other.Promise = "Start again", "on the healthy fleet"
	}
	s.Scenes = append(s.Scenes, other)

	s.Play = func(ctx context.Context, c tour.Console, chosen []tour.Scene, failed func(error)) {
		if slices.Equal(chosen, []tour.Scene{other}) {
			changeFleet()
			c.Quit()
			return
		}

		t := &stage{show: show, Console: c, own: &own, left: &left, Faults: faults, Env: o.Env, Registry: o.Registry, Runner: o.Runner, unattended: chosen == nil}
		var scenes []scene
		for _, x := range chosen {
			if x != other {
				scenes = append(scenes, show.script[slices.Index(s.Scenes, x)])
			}
		}
		if scenes == nil {
			t.Loop(ctx, failed)
		} else if err := t.Play(ctx, scenes); err != nil && ctx.Err() == nil {
			failed(err)
		}
	}
	return s
}

// stage plays scenes on a console. A scene uses it as a person would: it presses keys, reads plans
// and confirms them, so everything it shows comes from the real code. It waits for conditions,
// never for text on the screen, and pauses only to let people read.
type stage struct {
	show
	Console  tour.Console
	own      *sync.Map // the IDs of the runs that reset the fleet
	left     *leftovers
	Faults   Faults
	Env      *actions.Env
	Registry *actions.Registry
	Runner   console.Runner

	unattended bool
}

// leftovers is what scenes have changed, and no reset has restored. It outlasts a tour that is stopped.
type leftovers struct {
	sync.Mutex // held by the tour that plays

	sets     []*set
	run      string   // the last one that a scene has started
	rebooted []string // the hosts that were up when their reboots began
}

// Play plays the scenes in order. Resets run between them, and behind the card at the end.
func (t *stage) Play(ctx context.Context, scenes []scene) (err error) {
	t.left.Lock()
	defer t.left.Unlock()

	wasCutShort := true // an earlier tour may have been
	for i, s := range scenes {
		var due []*set
		if wasCutShort {
			due = slices.Clone(t.left.sets)
		}
		if continues := !wasCutShort && scenes[i-1].set == s.set; !continues {
			due = withSet(due, s.set)
		}

		caption := tour.Caption{Title: s.Title, At: i + 1, Of: len(scenes)}
		if wasCutShort, err = t.playScene(ctx, s, caption, due); err != nil {
			return err
		}
	}

	t.Console.End()
	crew := &player{stage: t, ctx: ctx}
	crew.reset(slices.Clone(t.left.sets))
	return crew.err
}

func withSet(sets []*set, s *set) []*set {
	if slices.Contains(sets, s) {
		return sets
	}
	return append(sets, s)
}

// playScene plays a scene once the due sets are reset. The presenter can skip it at any moment.
func (t *stage) playScene(whole context.Context, s scene, caption tour.Caption, due []*set) (skipped bool, err error) {
	ctx, skip := context.WithCancel(whole)
	defer skip()
	p := &player{stage: t, ctx: ctx, caption: caption}

	t.Console.OnSkip(skip)
	t.Console.Clear()
	caption.Text = "Preparing the fleet."
	t.Console.Say(caption)

	if p.reset(due); p.err == nil {
		t.left.sets = withSet(t.left.sets, s.set)
		s.play(p)
		p.pause()
	}

	if ctx.Err() != nil {
		return true, whole.Err()
	}
	return false, p.err
}

// reset ends the run of an earlier scene, and restores the sets.
func (p *player) reset(sets []*set) {
	for _, s := range sets {
		p.left.sets = withSet(p.left.sets, s)
	}

	p.wait("the scene's run to end", func() bool {
		hasEnded := true
		for _, r := range p.Runner.Live() {
			if !r.Status.Final() && r.ID == p.left.run {
				p.own.Store(r.ID, true) // its end is no news
				p.Runner.Cancel(r.ID)
				hasEnded = false
			}
		}
		return hasEnded
	})

	for _, s := range sets {
		if s.reset(p); p.err != nil {
			return
		}
		p.left.sets = slices.DeleteFunc(p.left.sets, func(other *set) bool { return other == s })
	}
}

// Loop plays the tour repeatedly until ctx is done, for example at a meetup booth. If a
// round fails, Loop reports it and starts a new round from the beginning.
func (t *stage) Loop(ctx context.Context, failed func(error)) {
	scenes := slices.DeleteFunc(slices.Clone(t.script), func(s scene) bool { return !t.isInTour(s) })
	for p := (&player{ctx: ctx}); p.err == nil; p.rest(4 * time.Second) {
		if err := t.Play(ctx, scenes); err != nil && ctx.Err() == nil {
			failed(err)
		}
	}
}

// target finds a target in the demo fleet.
func target[T any](all []T, name string, of func(T) fleet.Target) fleet.Target {
	for _, x := range all {
		if t := of(x); t.Name == name {
			return t
		}
	}
	return fleet.Target{Name: name}
}
