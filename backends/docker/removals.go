package docker

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/events"
	"github.com/moby/moby/client"

	"ringside/backends/base/bound"
)

// Removal is a container that has run, and is gone.
type Removal struct {
	Container *Container // with only its ID, name and labels, and Created if the engine remembers that
	At        time.Time
}

// ListRemovals returns the containers that have exited and been removed since some time. Both times are by the
// engine's clock. An engine remembers only its latest events, and none from before its restart, so the list is
// complete only if it remembers one from before since.
func (e *Engine) ListRemovals(ctx context.Context, since, now time.Time) (removals []Removal, isComplete bool, _ error) {
	const lookBack = time.Hour // for that earlier event

	cl, err := e.openForReading(ctx)
	if err != nil {
		return nil, false, err
	}
	ctx, cancel := bound.Silence(ctx, answerLimit)
	defer cancel()

	created, hasExited := map[string]time.Time{}, map[string]bool{}
	stream := cl.Events(ctx, client.EventsListOptions{Since: unix(since.Add(-lookBack)), Until: unix(now), Filters: make(client.Filters).Add("type", "container")})
	for {
		select {
		case m := <-stream.Messages:
			id, at := m.Actor.ID, time.Unix(0, m.TimeNano)
			switch {
			case at.Before(since):
				isComplete = true
			case m.Action == events.ActionCreate:
				created[id] = at
			case m.Action == events.ActionDie:
				hasExited[id] = true
			case m.Action == events.ActionDestroy && hasExited[id]:
				c := e.container(&container.Summary{ID: id, Names: []string{"/" + m.Actor.Attributes["name"]}, Labels: m.Actor.Attributes}, nil)
				c.Created = created[id]
				removals = append(removals, Removal{Container: c, At: at})
			}
		case err := <-stream.Err:
			if errors.Is(err, io.EOF) {
				return removals, isComplete, nil
			}
			return removals, false, e.fail("read past events", err)
		}
	}
}
