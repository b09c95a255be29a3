package cloud

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// List is a cloud's instances. If it is partial, those that the cloud left out or could not
// describe have their last known facts and the state Unknown.
type List = bound.List[Instance]

// cutShort is what a list lacks if a driver stopped at its limit.
var cutShort = fmt.Sprintf("the cloud has more pages than Ringside reads (at most %d instances)", mostInstances)

// List returns the instances that exist, sorted by name.
func (c *Client) List(ctx context.Context) (list List, err error) {
	began := time.Now()
	var where Where
	if err = c.call(ctx, "list instances", func(ctx context.Context) error {
		if list, err = c.driver.list(ctx, ""); err == nil {
			where, err = c.driver.where(ctx)
		}
		if n, ok := c.driver.(*nova); ok && err == nil && n.hidesCells.Load() {
			list.Missing = cmp.Or(list.Missing, n.unaccounted(ctx, c.book.absent(list.Items, where)))
		}
		return err
	}); err != nil {
		return List{}, err
	}
	for i := range list.Items {
		c.finish(&list.Items[i])
	}
	if list.Missing != "" {
		list.Items = c.book.fillIn(list.Items, where)
	}
	slices.SortFunc(list.Items, func(a, b Instance) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID)) })
	list.Items = slices.CompactFunc(list.Items, func(a, b Instance) bool { return a.ID == b.ID }) // pages may overlap
	c.book.note(list, where, began)
	list.Items = slices.DeleteFunc(list.Items, func(in Instance) bool { return in.State == Deleted })
	return list, nil
}

// Whole returns the instances, or an error if the list is partial.
func (c *Client) Whole(ctx context.Context) ([]Instance, error) {
	list, err := c.List(ctx)
	if err != nil {
		return nil, err
	}
	all, err := list.Whole()
	return all, c.fail("list instances", err)
}

type timedList struct {
	items []Instance
	at    time.Time
}

// Recent is Whole for a caller that polls. It asks the cloud once per Pace, and after each change by this process.
// The result must not be modified.
func (c *Client) Recent(ctx context.Context) ([]Instance, error) {
	if last := c.recent.Load(); last != nil && time.Since(last.at) < Pace {
		return last.items, nil
	}

	all, err := c.Whole(ctx)
	if err == nil {
		c.recent.Store(&timedList{all, time.Now()})
	}
	return all, err
}

// Get returns one instance. If it does not exist, its state is Deleted.
func (c *Client) Get(ctx context.Context, id string) (in Instance, err error) {
	err = c.call(ctx, "read the instance", func(ctx context.Context) error {
		err := c.despiteLag(ctx, id, func() (err error) {
			in, err = c.driver.get(ctx, id)
			return err
		})
		if is(err, NotFound) {
			in, err = Instance{ID: id, State: Deleted}, nil
		}
		return err
	})
	if err != nil {
		return Instance{}, err
	}
	if c.finish(&in) {
		c.refresh()
	}
	return in, nil
}

// despiteLag makes a request about one instance. EC2 can deny for a while that an instance
// exists, so if it was in the last list, NotFound counts only once a new list agrees.
func (c *Client) despiteLag(ctx context.Context, id string, send func() error) error {
	err := send()
	if c.Kind != EC2 || !is(err, NotFound) {
		return err
	}

	back := retry.Backoff{Min: 200 * time.Millisecond, Max: time.Second}
	for is(err, NotFound) && c.isJustLaunched(id) {
		if !back.Wait(ctx) {
			return &reason{Trouble: Broken, Why: "EC2 has launched " + id + ", but does not show it yet", Hint: "try again in a minute"}
		}
		err = send()
	}
	if !is(err, NotFound) || !c.book.has(id) {
		return err
	}

	for tries := 0; tries < 3 && back.Wait(ctx); tries++ {
		if err = send(); !is(err, NotFound) {
			return err
		}
	}
	all, unread := c.Whole(ctx)
	if unread != nil {
		return &reason{Trouble: Broken, Why: "EC2 does not find the instance, and Ringside cannot confirm that with the list of instances: " + fleet.Reason(unread), Hint: "try again in a minute"}
	}
	if slices.ContainsFunc(all, func(in Instance) bool { return in.ID == id }) {
		return &reason{Trouble: Broken, Why: "EC2 lists the instance, but does not find it by its ID", Hint: "try again in a minute"}
	}
	return err
}

// isJustLaunched reports whether an instance cannot be gone yet: EC2 shows a terminated one for about an hour.
func (c *Client) isJustLaunched(id string) bool {
	at, isOurs := c.launched.Load(id)
	return isOurs && time.Since(at.(time.Time)) < 5*time.Minute
}

// GetAll is like Get, but for several instances. For more than a few, it starts from a list,
// except on KVM, where the list may have stale tags and disks.
func (c *Client) GetAll(ctx context.Context, ids []string) ([]Instance, error) {
	listed := map[string]Instance{}
	if len(ids) > 3 && c.Kind != KVM {
		list, err := c.List(ctx)
		if err != nil {
			return nil, err
		}
		for _, in := range list.Items {
			listed[in.ID] = in
		}
	}
	out := make([]Instance, len(ids))
	return out, safe.UntilError(ctx, "cloud request", len(ids), atOnce, func(ctx context.Context, i int) (err error) {
		if out[i] = listed[ids[i]]; out[i].ID == "" || out[i].State == Unknown {
			out[i], err = c.Get(ctx, ids[i])
		}
		return err
	})
}
