package docker

import (
	"context"
	"errors"
	"io"
	"strconv"
	"time"

	"github.com/moby/moby/api/types/events"
	"github.com/moby/moby/client"

	"ringside/backends/base/bound"
)

// ExitCodes returns the codes with which a container has exited between two times on its engine's
// clock. A restart erases the code from the container itself. The engine remembers only its latest
// events, so some may be missing.
func (e *Engine) ExitCodes(ctx context.Context, id string, since, until time.Time) (codes []int, err error) {
	cl, err := e.open()
	if err != nil {
		return nil, err
	}

	ctx, cancel := bound.Silence(ctx, answerLimit)
	defer cancel()
	stream := cl.Events(ctx, client.EventsListOptions{Since: unix(since), Until: unix(until), Filters: make(client.Filters).Add("container", id).Add("event", "die")})
	for {
		select {
		case m := <-stream.Messages:
			code, err := strconv.Atoi(m.Actor.Attributes["exitCode"])
			if err == nil && m.Action == events.ActionDie && m.Actor.ID == id {
				codes = append(codes, code)
			}
		case err := <-stream.Err:
			if errors.Is(err, io.EOF) {
				return codes, nil
			}
			return nil, e.fail("read past events", err)
		}
	}
}

// IsExiting reports whether an engine refused to update a container because that has just exited.
func IsExiting(err error) bool {
	return err != nil && (says("cannot update")(err) || says("Cannot update")(err))
}
