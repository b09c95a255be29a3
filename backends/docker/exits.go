package docker

import (
	"context"
	"errors"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/moby/moby/api/types/events"
	"github.com/moby/moby/client"

	"ringside/backends/base/bound"
	"ringside/backends/base/crashloop"
	"ringside/backends/base/safe"
)

// ExitCodes returns the codes with which a container has exited between two times on its engine's
// clock. A restart erases the code from the container itself. The engine remembers only its latest
// events, so some may be missing.
func (e *Engine) ExitCodes(ctx context.Context, id string, since, until time.Time) (codes []int, err error) {
	past, err := e.readPastEvents(ctx, id, since, until, "die")
	for _, m := range past {
		code, err := strconv.Atoi(m.Actor.Attributes["exitCode"])
		if err == nil && m.Action == events.ActionDie && m.Actor.ID == id {
			codes = append(codes, code)
		}
	}
	return codes, err
}

// readPastEvents returns those of a container, oldest first. id may be the beginning of its ID.
func (e *Engine) readPastEvents(ctx context.Context, id string, since, until time.Time, actions ...string) (past []events.Message, _ error) {
	cl, err := e.open()
	if err != nil {
		return nil, err
	}

	ctx, cancel := bound.Silence(ctx, answerLimit)
	defer cancel()
	stream := cl.Events(ctx, client.EventsListOptions{Since: unix(since), Until: unix(until), Filters: make(client.Filters).Add("container", id).Add("event", actions...)})
	for {
		select {
		case m := <-stream.Messages:
			past = append(past, m)
		case err := <-stream.Err:
			if errors.Is(err, io.EOF) {
				return past, nil
			}
			return nil, e.fail("read past events", err)
		}
	}
}

// findCleanExits tells the workers that end by design from the containers that crash. It asks only about
// a few that were restarted lately.
func (e *Engine) findCleanExits(ctx context.Context, knowns map[string]known) {
	const most, lately, limit = 16, 10 * time.Minute, 2 * time.Second

	var ids []string
	for id, k := range knowns {
		restartsAfterAnyExit := k.policy == "always" || k.policy == "unless-stopped"
		wasRestarted := k.state == Running && k.restarts > 0 && time.Since(k.started) < lately
		if restartsAfterAnyExit && wasRestarted {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)

	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	codes := make([][]int, min(len(ids), most))
	safe.Each("read exit codes", ids[:len(codes)], inspectLanes, func(i int, id string) {
		started := knowns[id].started
		codes[i], _ = e.ExitCodes(ctx, id, started.Add(-lately), started) // an unknown exit counts as a failure
	})

	for i, latest := range codes {
		slices.Reverse(latest)
		if failures := slices.Index(latest, 0); failures >= 0 {
			k := knowns[ids[i]]
			k.recycled = max(0, k.restarts-failures)
			knowns[ids[i]] = k
		}
	}
}

// Recycles reports whether it has ended cleanly after some work, and is about to be restarted.
func (c *Container) Recycles() bool {
	endedCleanly := c.ExitCode == 0 && !c.OOM
	return c.State == Restarting && endedCleanly && c.Finished.Sub(c.Started) >= crashloop.ShortestLife
}

// Failures returns how many failing exits in a row have led to a restart.
func (c *Container) Failures() int {
	if c.Recycles() {
		return 0
	}
	return c.Restarts - c.Recycled
}

// IsInCrashLoop applies crashloop.IsLoop.
func (c *Container) IsInCrashLoop(now time.Time) bool {
	if c.State == Restarting {
		return crashloop.IsLoop(c.Failures(), 0)
	}
	return c.State == Running && crashloop.IsLoop(c.Failures(), now.Sub(c.Started))
}

// IsExiting reports whether an engine refused to update a container because that has just exited.
func IsExiting(err error) bool {
	return err != nil && (says("cannot update")(err) || says("Cannot update")(err))
}
