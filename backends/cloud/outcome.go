package cloud

import (
	"context"
	"fmt"
	"slices"
)

// novaLogNames has the names that nova's action log may give to each verb.
var novaLogNames = map[Verb][]string{Start: {"start", "unshelve", "resume", "unpause"}, Stop: {"stop"}, Reboot: {"reboot"}, Delete: {"delete"}}

// Failure says how the cloud recorded the failure of the latest request with a verb, or returns "".
// Only OpenStack has such a log. It enters a request before it accepts it, so after Do the latest
// one is never an earlier attempt.
func (c *Client) Failure(ctx context.Context, v Verb, id string) (string, error) {
	if c.Kind != OpenStack {
		return "", nil
	}
	events, err := c.History(ctx, id)
	if err != nil {
		return "", err
	}

	i := slices.IndexFunc(events, func(e Event) bool { return slices.Contains(novaLogNames[v.Graceful()], e.Action) })
	if i < 0 || events[i].Error == "" {
		return "", nil
	}

	c.mu.Lock()
	delete(c.requested, id)
	c.mu.Unlock()
	c.refresh()
	return fmt.Sprintf("nova recorded the %s as failed (%s); for the cause, run: openstack server event list %s", events[i].Action, events[i].Error, id), nil
}
