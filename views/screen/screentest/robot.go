// Package screentest drives screens in tests the way the console does: it presses keys, runs
// commands and inspects frames.
package screentest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/kit/kittest"
	"ringside/views/screen"
)

// Robot stands in for the console for one screen. A package's own robot type embeds Robot
// and passes itself as R. Chainable methods return R, so the methods of both types can be
// mixed in one chain.
type Robot[R any] struct {
	T     testing.TB
	Fresh func()    // if set, updates the test's state before each tick
	Hold  bool      // queue commands instead of running them
	Held  []tea.Cmd // the queued commands

	self     R
	room     *screen.Room
	snapshot func() screen.Snapshot
	keys     *keymap.Map
	sent     []tea.Msg // the screen's requests to the console
	w, h     int
}

// Start shows a screen in colour with its first snapshot. The screen is closed when the test
// ends.
func (r *Robot[R]) Start(t testing.TB, self R, s screen.Screen, snapshot func() screen.Snapshot, w, h int) {
	t.Helper()
	keys, faults := keymap.New(keymap.Table, nil)
	if faults != nil {
		t.Fatal(errors.Join(faults...))
	}
	t.Cleanup(s.Close)
	r.T, r.self, r.room, r.snapshot, r.keys = t, self, screen.NewRoom("home", s), snapshot, keys
	r.Resize(w, h)
	r.room.Restyle(screen.Look{Keys: r.keys, Theme: kit.NewTheme(true, false)})
	r.Tick()
}

// Resize resizes the screen.
func (r *Robot[R]) Resize(w, h int) {
	r.w, r.h = w, h
	r.room.Resize(w, h)
}

// Tick takes a new snapshot.
func (r *Robot[R]) Tick() {
	if r.Fresh != nil {
		r.Fresh()
	}
	r.Run(r.room.Refresh(r.snapshot()))
}

// Run runs a command. Its result goes to the screen, except that requests to the console are
// recorded for Last.
func (r *Robot[R]) Run(cmd tea.Cmd) {
	if cmd == nil {
		return
	}
	if r.Hold {
		r.Held = append(r.Held, cmd)
		return
	}
	switch m := cmd().(type) {
	case nil:
	case tea.BatchMsg:
		for _, c := range m {
			r.Run(c)
		}
	case screen.Toast, screen.Act, screen.Menu, screen.Copy, screen.Overlay, screen.RunAct, screen.Go, screen.Request, screen.Logs:
		r.sent = append(r.sent, m)
	default:
		r.Run(r.room.Update(m))
	}
}

// Release runs the queued commands and stops queueing.
func (r *Robot[R]) Release() {
	held := r.Held
	r.Hold, r.Held = false, nil
	for _, c := range held {
		r.Run(c)
	}
}

// Press presses keys, using the names that kittest.Key accepts.
func (r *Robot[R]) Press(keys ...string) R {
	r.T.Helper()
	for _, k := range keys {
		msg := kittest.Key(k)
		if r.room.Typing() {
			r.Run(r.room.Type(msg))
			continue
		}
		id, ok := r.keys.Lookup(r.room.Scopes(), msg.String())
		switch {
		case !ok:
			r.T.Fatalf("key %q is not bound in %v", k, r.room.Scopes())
		case id == keymap.Back:
			r.room.Back()
		default:
			r.Run(r.room.Do(id))
		}
	}
	return r.self
}

// Text types s.
func (r *Robot[R]) Text(s string) R {
	r.T.Helper()
	for _, c := range s {
		if c == ' ' {
			r.Press("space")
		} else {
			r.Press(string(c))
		}
	}
	return r.self
}

// Last returns the screen's latest request to the console, or nil.
func (r *Robot[R]) Last() tea.Msg {
	if len(r.sent) == 0 {
		return nil
	}
	return r.sent[len(r.sent)-1]
}

// Answer closes the most recently requested dialog with result.
func (r *Robot[R]) Answer(result any) {
	r.T.Helper()
	o, ok := r.Last().(screen.Overlay)
	if !ok {
		r.T.Fatalf("want a dialog request, got %#v", r.Last())
	}
	r.Run(screen.Send(o.Answer(result)))
}

// Frame validates the current frame and returns it without styles.
func (r *Robot[R]) Frame() string {
	r.T.Helper()
	f := r.room.View()
	kittest.Check(r.T, f, r.w, r.h)
	return kittest.Plain(f)
}

// See fails unless all parts are on screen.
func (r *Robot[R]) See(parts ...string) R {
	r.T.Helper()
	f := r.Frame()
	for _, p := range parts {
		if !strings.Contains(f, p) {
			r.T.Errorf("%q is not on screen:\n%s", p, f)
		}
	}
	return r.self
}

// Miss fails if any of the parts is on screen.
func (r *Robot[R]) Miss(parts ...string) R {
	r.T.Helper()
	f := r.Frame()
	for _, p := range parts {
		if strings.Contains(f, p) {
			r.T.Errorf("%q is on screen:\n%s", p, f)
		}
	}
	return r.self
}

// Until ticks until a condition holds.
func (r *Robot[R]) Until(what string, ok func() bool) {
	r.T.Helper()
	for end := time.Now().Add(60 * time.Second); ; time.Sleep(5 * time.Millisecond) {
		r.Tick()
		if ok() {
			return
		}
		if time.Now().After(end) {
			r.T.Fatalf("timed out waiting for %s:\n%s", what, r.Frame())
		}
	}
}

// Await ticks until all parts are on screen.
func (r *Robot[R]) Await(what string, parts ...string) {
	r.T.Helper()
	r.Until(fmt.Sprintf("%s %q", what, parts), func() bool {
		f := r.Frame()
		return !slices.ContainsFunc(parts, func(p string) bool { return !strings.Contains(f, p) })
	})
}

// Looks compares the frame with the golden files NAME-WIDTH (colour) and NAME-WIDTH-ascii,
// and validates the frame in the other themes. It leaves the screen in ASCII mode.
func (r *Robot[R]) Looks(name string) R {
	r.T.Helper()
	name = fmt.Sprintf("%s-%d", name, r.w)
	r.Frame()
	kittest.Golden(r.T, name, r.room.View())
	r.room.Restyle(screen.Look{Keys: r.keys, Theme: kit.NewTheme(false, false), GlyphCursor: true})
	r.Frame()
	r.room.Restyle(screen.Look{Keys: r.keys, Theme: kit.NewTheme(true, true)})
	kittest.Golden(r.T, name+"-ascii", r.Frame())
	return r.self
}

// ASCII fails if the frame contains non-ASCII characters.
func (r *Robot[R]) ASCII() {
	r.T.Helper()
	f := r.Frame()
	if i := strings.IndexFunc(f, func(c rune) bool { return c > '~' }); i >= 0 {
		r.T.Errorf("%q at byte %d in ASCII mode:\n%s", []rune(f[i:])[0], i, f)
	}
}
