package demo

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"ringside/actions"
	"ringside/backends/base/safe"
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
	CutPower func(host string)
	Unpush   func(site, repository, tag string)
	Hurry    func(on bool) error // makes replication quick, for the reboots of Patched
	Patched  []string
}

// newScript returns the tour for a console. Its last scene calls changeFleet, and ends the console.
func newScript(o *console.Options, faults Faults, healthy bool, changeFleet func()) *tour.Script {
	var own sync.Map
	s := &tour.Script{Owns: func(run string) bool { _, ok := own.Load(run); return ok }}
	for _, x := range script {
		s.Scenes = append(s.Scenes, tour.Scene{Key: x.Key, Title: x.Title, Promise: x.Promise})
	}
	other := tour.Scene{Key: "n", Title: "Take over after a bad night", Promise: "a fleet full of problems to cure"}
	if !healthy {
		other.Title, other.Promise = "Start again", "on the healthy fleet"
	}
	s.Scenes = append(s.Scenes, other)

	s.Play = func(ctx context.Context, c tour.Console, chosen []tour.Scene, failed func(error)) {
		if slices.Equal(chosen, []tour.Scene{other}) {
			changeFleet()
			c.Quit()
			return
		}

		t := &stage{Console: c, own: &own, Faults: faults, Env: o.Env, Registry: o.Registry, Runner: o.Runner, unattended: chosen == nil}
		var scenes []scene
		for _, x := range chosen {
			if x != other {
				scenes = append(scenes, script[slices.Index(s.Scenes, x)])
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
	Console  tour.Console
	own      *sync.Map // the IDs of the runs that reset the fleet
	Faults   Faults
	Env      *actions.Env
	Registry *actions.Registry
	Runner   console.Runner

	unattended bool
}

// Play plays the scenes in order and resets what they changed. The reset runs in the
// background, during the next scene or while the card is shown.
func (t *stage) Play(ctx context.Context, scenes []scene) (err error) {
	resets := map[*set]*reset{}
	for i, s := range scenes {
		if resets[s.set] == nil {
			resets[s.set] = t.startReset(ctx, s.set, nil)
		}

		var skipped bool
		caption := tour.Caption{Title: s.Title, At: i + 1, Of: len(scenes)}
		if skipped, err = t.playScene(ctx, s, caption, resets[s.set]); err != nil {
			break
		}

		last := i == len(scenes)-1
		if last {
			t.Console.End()
		}
		if last || skipped || scenes[i+1].set != s.set {
			resets[s.set] = t.startReset(ctx, s.set, resets[s.set])
		}
	}

	for _, r := range resets {
		<-r.done
		err = cmp.Or(err, r.err)
	}
	return err
}

// playScene plays a scene once its set is ready. The presenter can skip it at any moment.
func (t *stage) playScene(whole context.Context, s scene, caption tour.Caption, ready *reset) (skipped bool, err error) {
	ctx, skip := context.WithCancel(whole)
	defer skip()
	p := &player{stage: t, ctx: ctx, caption: caption}

	t.Console.OnSkip(skip)
	t.Console.Clear()
	caption.Text = "Preparing the fleet."
	t.Console.Say(caption)

	select {
	case <-ctx.Done():
	case <-ready.done:
		if p.err = ready.err; p.err == nil {
			s.play(p)
			p.pause()
		}
	}

	if ctx.Err() != nil {
		return true, whole.Err()
	}
	return false, p.err
}

// reset is the restoring of a set.
type reset struct {
	done chan struct{}
	err  error // set before done is closed
}

// startReset restores a set in the background, after an earlier reset if there is one.
func (t *stage) startReset(ctx context.Context, s *set, earlier *reset) *reset {
	r := &reset{done: make(chan struct{})}
	safe.Go("tour reset", func() {
		defer close(r.done)
		if earlier != nil {
			<-earlier.done
		}

		crew := &player{stage: t, ctx: ctx}
		s.reset(crew)
		r.err = crew.err
	})
	return r
}

// Loop plays every scene repeatedly until ctx is done, for example at a meetup booth. If a
// round fails, Loop reports it and starts a new round from the beginning.
func (t *stage) Loop(ctx context.Context, failed func(error)) {
	for p := (&player{ctx: ctx}); p.err == nil; p.rest(4 * time.Second) {
		if err := t.Play(ctx, script); err != nil && ctx.Err() == nil {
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
