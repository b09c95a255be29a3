package livestate

import (
	"context"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

// Status says how much is known of a source.
type Status uint8

// The zero Status is Unread, so that a forgotten reading never looks safe.
const (
	Unread Status = iota // it should answer, and has not
	Absent               // the fleet has no such source
	Read
)

// Reading is what a state knows of one source. If that is Unread, Facts are its last known ones, or nil.
type Reading[T any] struct {
	deployed.Reading[*T]
	Status Status
}

// Engine returns the reading of a Docker engine.
func Engine(f *fleet.Fleet, state *watch.State, name string) Reading[docker.Facts] {
	facts, entry := docker.Latest(state, name)
	return classify(facts, entry, func() bool {
		return f != nil && slices.ContainsFunc(f.Engines, func(e fleet.Engine) bool { return e.Name == name })
	})
}

// Host returns the reading of a host's operating system, which is Absent without an SSH address.
func Host(f *fleet.Fleet, state *watch.State, name string) Reading[survey.Facts] {
	facts, entry := survey.Latest(state, name)
	return classify(facts, entry, func() bool {
		if f == nil {
			return false
		}
		h, _ := f.Host(name)
		return h.SSH != nil
	})
}

func classify[T any](facts *T, entry watch.Entry, isConfigured func() bool) Reading[T] {
	reading := Reading[T]{Reading: deployed.Reading[*T]{Facts: facts, Err: entry.Err, At: entry.At}}

	switch {
	case facts != nil && entry.Err == nil:
		reading.Status = Read
	case !entry.Heard && !isConfigured():
		reading.Status = Absent
	}
	return reading
}

// PictureOf reads nothing: it goes by state alone.
func PictureOf(env *actions.Env, state *watch.State) deployed.Picture {
	f := env.Fleet.WithEnginesPlaced()
	return deployed.Picture{Fleet: f, State: state, Clusters: swift.LatestOfAll(f, state, env.Now()), Services: deployed.Services(f, state)}
}

// ReadPicture reads what is around the targets, except the sources that are in known.
func ReadPicture(ctx context.Context, env *actions.Env, targets []fleet.Target, known *watch.State) deployed.Picture {
	if env.Read != nil {
		known = known.With(env.Read(ctx, targets, known))
	}
	return PictureOf(env, known)
}
