package containers

import (
	"context"
	"fmt"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/serial"
)

// attachWanted is sent when the user confirms attaching in production.
type attachWanted struct{ item *item }

// attach connects the terminal to one container's main process. In production it asks first,
// unless the container cannot take input.
func (s *Screen) attach(items []*item) tea.Cmd {
	if len(items) != 1 {
		return screen.Error("select one container to attach to")
	}
	it := items[0]
	switch {
	case s.ReadOnly:
		return screen.Error("cannot attach: Ringside is read-only")
	case it.c.State != docker.Running:
		return screen.Error(fmt.Sprintf("%s is %s: attach needs a running container", it.title(), it.c.State))
	case !fleet.IsProduction(it.c.Environment) || it.c.Known && !it.c.TTY:
		return s.runAttach(it)
	}
	ask := kit.NewAsk("Attach in production", fmt.Sprintf("%s on %s is in production. What you type goes to its main process: no plan, no checks, no record.",
		it.title(), it.src.spec.Name), "attach", "cancel")
	return screen.Send(screen.Overlay{Dialog: ask, Answer: func(result any) tea.Msg {
		if result == true {
			return attachWanted{it}
		}
		return nil
	}})
}

func (s *Screen) runAttach(it *item) tea.Cmd {
	e, ok := s.engines(it.src.spec.Name)
	if !ok {
		return screen.Error("engine " + it.src.spec.Name + " is not in the fleet any more")
	}
	run := &serial.Attachment{Context: context.Background(), Engine: e, ID: it.c.ID, Name: it.title() + " on " + it.src.spec.Name}
	return screen.Send(screen.Borrow{Run: run, Done: func(err error) tea.Msg {
		if err != nil {
			return screen.Toast{Bad: true, Text: "cannot attach to " + it.title() + ": " + fleet.Reason(err)}
		}
		if run.Cut {
			return screen.Toast{Bad: true, Text: run.Ended()}
		}
		return screen.Toast{Text: "detached from " + it.title()}
	}})
}
