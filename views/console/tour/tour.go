// Package tour is what the console offers to a script that plays it for an audience.
package tour

import (
	"context"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/views/screen"
)

// Script is a list of scenes, and what plays them.
type Script struct {
	Scenes      []Scene
	Unattended  bool // the console starts by playing all scenes, over and over
	WithoutCard bool // it starts on Home

	// Play plays scenes in order. If there are none, it repeats them all until ctx is done. It
	// calls failed for each attempt that went wrong.
	Play func(ctx context.Context, c Console, scenes []Scene, failed func(error))
	// Owns reports whether a run is the script's own work behind the scenes, which is not announced.
	Owns func(run string) bool
}

// Scene is one entry of the "Try this" card.
type Scene struct {
	Key, Title, Promise string
	IsInTour            bool // otherwise only the card offers it
}

// Caption tells the viewer what to watch.
type Caption struct {
	Title     string
	At, Of    int    // the scene's position in the tour
	Key, Text string // the key that a person would press here, if any
}

// Sight is a snapshot of what the console shows.
type Sight struct {
	screen.Snapshot
	Plan *actions.Plan // waiting for confirmation; nil if there is none
	Safe bool          // the plan is blocked; enter would keep only its safe targets
	Err  error         // why a plan could not be made or started
}

// Console is the console that a tour drives. Once a user takes over, it drops whatever the
// tour sends and cancels the tour's context.
type Console interface {
	Say(Caption)
	Send(tea.Msg)
	// Clear closes every dialog and goes to the first line of Home.
	Clear()
	// Point puts the cursor on a problem on the home screen.
	Point(problem string)
	Look(context.Context) (Sight, error)
	// Refresh refreshes the named sources immediately.
	Refresh(sources ...string)
	// AwaitSpace offers to go on, until the next caption. The presenter's space closes the channel.
	AwaitSpace() <-chan struct{}
	// OnSkip sets what the presenter's key for the next scene calls.
	OnSkip(func())
	// PlanAgain makes the open plan again.
	PlanAgain()
	// End shows the card.
	End()
	Quit()
}
