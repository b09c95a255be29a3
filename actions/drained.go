package actions

import (
	"context"
	"encoding/json"
	"slices"
)

// FromPools is the manner of Drains and PutsBack for the servers of a host in an HAProxy with "drain: true".
// The notes of the StepDrain say which of them the run has out.
const FromPools Manner = "pools"

// Keys of the notes of such a step. The runner keeps them, whatever the step itself notes.
const (
	NoteDrained = "drained" // a DrainedServer in each entry
	NoteAdopted = "adopted" // the run has taken over what earlier runs left drained on its host

	NoteTakenOut = "taken-out" // lines for the verdict, about servers that are out of service and not the run's
	NoteCut      = "cut"       // lines for the verdict, about the sessions that were open when the drain's time was up
	NotePool     = "pool"      // a label for the verdict: why the host is not where its health would put it

	// NoteLeftHost is on a failed step of a host with Pooling. It has the HostState that its error has shown,
	// and that no comparison can see.
	NoteLeftHost = "left-host"
)

// HostState is how a run has left a host, as far as its pools are concerned. Notes store it.
type HostState string

// States of a host on which a run has no more to do for now.
const (
	HostUntouched  HostState = "untouched"
	HostWorks      HostState = "works"
	HostRestored   HostState = "restored" // a rollback has undone the work, and is judged later
	HostBroken     HostState = "broken"
	HostUnread     HostState = "unread"
	HostBusy       HostState = "busy"       // the run's work may still be under way there
	HostUnfinished HostState = "unfinished" // its maintenance or its reinstall has stopped halfway
)

// GoesBack reports whether a host in that state belongs in its pools.
func (s HostState) GoesBack() bool { return s == HostUntouched || s == HostWorks || s == HostRestored }

// Pooling lets the runner move a host into and out of its pools. One step of the host's lane has it, and
// that step's notes say what is drained. The host's work is that step, unless it is a StepDrain, and those after it.
type Pooling struct {
	// Place puts the host where its state says. The runner calls it whenever the lane has ended or the host has
	// been judged, in both directions, and once more when the execution ends. It fails if it cannot put the host back.
	Place func(context.Context, Progress, HostState) error

	// DrainForUndo, if set, is called before a rollback undoes work that no step drains the host for any more.
	DrainForUndo func(context.Context, Progress)

	// MustFinish means that the host is unfit once its work has begun, until all of its steps are done.
	MustFinish bool
	// State, if set, takes the place of the judge, for a step that knows how far it has come.
	State func() HostState
}

// DrainedServer is a server that a run has taken out of its pool, or is about to. It is stored.
type DrainedServer struct {
	Front string `json:"front"` // the host of the HAProxy
	Name  string `json:"name"`  // "shop/web1"

	Disabled bool `json:"disabled,omitempty"` // the run has also put it into maintenance
	WasIdle  bool `json:"was_idle,omitempty"` // it got no visitors anyway, so its pool has not lost it to the run

	IsAdopted bool `json:"adopted,omitempty"` // an earlier run has drained it

	// Picks is how often HAProxy had chosen it by then. If that has risen, somebody has put it back since.
	Picks *int64 `json:"picks,omitempty"`
}

func (s DrainedServer) String() string { return s.Name + " on " + s.Front }

// DrainedServers returns the entries of NoteDrained.
func (n Notes) DrainedServers() (servers []DrainedServer) {
	for _, text := range n[NoteDrained] {
		var s DrainedServer
		if json.Unmarshal([]byte(text), &s) == nil {
			servers = append(servers, s)
		}
	}
	return servers
}

// WithDrainedServers returns a copy of the notes in which NoteDrained has these entries.
func (n Notes) WithDrainedServers(servers []DrainedServer) Notes {
	if len(servers) == 0 {
		return n.Without(NoteDrained)
	}

	var texts []string
	for _, s := range servers {
		text, _ := json.Marshal(s) // it has only plain values
		texts = append(texts, string(text))
	}
	return n.With(NoteDrained, texts...)
}

// WithDrainsOf returns the notes with those about drained servers taken from others.
func (n Notes) WithDrainsOf(others Notes) Notes {
	for _, key := range []string{NoteDrained, NoteAdopted, NoteTakenOut, NoteCut, NotePool, NoteLeftHost} {
		if others[key] != nil {
			n = n.With(key, others[key]...)
		}
	}
	return n
}

// OnlyChangesPools reports whether all that the step does is to drain its host FromPools, or to put it back.
func (s StepRecord) OnlyChangesPools() bool {
	isOther := func(e Effect) bool { return e.Manner != FromPools }
	return len(s.Effects) > 0 && !slices.ContainsFunc(s.Effects, isOther)
}

// DrainNotes returns the notes of the StepDrain in the running step's lane, or else that step's own.
func DrainNotes(ctx context.Context) Notes { return conductorOf(ctx).DrainNotes() }

// SaveDrainNotes replaces them, and returns once they are on disk.
func SaveDrainNotes(ctx context.Context, n Notes) error { return conductorOf(ctx).SaveDrainNotes(n) }

// HeldServers returns the servers of all hosts that the running step's run has out.
func HeldServers(ctx context.Context) []DrainedServer { return conductorOf(ctx).HeldServers() }
