package services

import (
	"encoding/json"
	"fmt"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/views/screen"
)

const nothing = "no service selected"

// deployAndSwap requests a single plan that deploys and then swaps; the console prompts for
// the release.
func (s *Screen) deployAndSwap() tea.Cmd {
	targets := s.Selection()
	if len(targets) == 0 {
		return screen.Error(nothing)
	}
	return screen.Send(screen.Act{Action: "service.deploy", Targets: targets, Args: actions.Args{"swap": "true"}})
}

// withCurrent passes the name of the one selected service to do.
func (s *Screen) withCurrent(do func(service string) tea.Cmd) tea.Cmd {
	switch targets := s.Selection(); len(targets) {
	case 0:
		return screen.Error(nothing)
	case 1:
		return do(targets[0].Name)
	}
	return screen.Error("this action works on one service at a time")
}

// showLogs opens the log of the service's live release or, while its page shows a failure, of what failed.
func (s *Screen) showLogs() tea.Cmd {
	if s.detail != nil {
		if r, f := s.detail.failure(); f != nil && screen.EvidenceOf(r).Msg != nil {
			return screen.Send(screen.EvidenceOf(r).Msg)
		}
	}

	it := s.current()
	switch {
	case it == nil:
		return screen.Error(nothing)
	case it.svc.Machines != nil:
		return screen.Error("each machine has its own log: see the page Instances")
	case len(it.svc.LiveContainers("")) == 0:
		return screen.Error("no container of the live release is known")
	}
	return screen.Send(screen.Logs{it.target()})
}

// cancel requests cancellation of the service's active run.
func (s *Screen) cancel() tea.Cmd {
	it := s.current()
	switch {
	case it == nil:
		return screen.Error(nothing)
	case !it.underWay():
		return screen.Error("no active run on " + it.Service + " to cancel")
	}
	return screen.Send(screen.RunAct{Run: it.going.ID, What: "cancel"})
}

// resume requests a plan to resume the service's unfinished run.
func (s *Screen) resume() tea.Cmd {
	it := s.current()
	switch {
	case it == nil:
		return screen.Error(nothing)
	case it.underWay():
		return screen.Error("a run is in progress on " + it.Service + "; x cancels it")
	case it.going == nil:
		return screen.Error("no unfinished run on " + it.Service + " to resume")
	}
	return screen.Send(screen.RunAct{Run: it.going.ID, What: "resume"})
}

// clips lists the copy menu's choices for a service.
var clips = []screen.ClipOf[*item]{
	{Key: "n", Title: "name", Text: func(it *item) string { return it.Service }},
	{Key: "d", Title: "live digest", Text: func(it *item) string { return it.Digest }},
	{Key: "o", Title: "idle digest", Text: func(it *item) string { return it.OtherDigest }},
	{Key: "r", Title: "deploy run ID", Text: func(it *item) string { return it.Run }},
	{Key: "J", Title: "row as JSON", Text: func(it *item) string {
		b, err := json.Marshal(it.Row)
		if err != nil {
			return ""
		}
		return string(b)
	}, Long: true},
}

// copyMenu opens the copy menu: first the view's own choices, then those for the services,
// with one line per service.
func (s *Screen) copyMenu(items []*item, first ...screen.Clip) tea.Cmd {
	if len(items) == 0 {
		return screen.Error(nothing)
	}
	title := items[0].Service
	if len(items) > 1 {
		title = fmt.Sprintf("%d services", len(items))
	}
	return screen.AskCopy(s.look.Theme, title, append(first, screen.Clips(items, clips)...))
}
