package team

import (
	"context"
	"time"

	"ringside/actions/store/team/database"
	"ringside/backends/base/retry"
	"ringside/backends/bmc"
	"ringside/backends/watch"
)

// relayEvery is how often power readings are published, and fetched.
const relayEvery = 2 * time.Second

// PublishPower shares this process's power readings until ctx is done, so that consoles need no
// sessions on the BMCs.
func PublishPower(ctx context.Context, db *database.DB, bmcs *bmc.Set, state func() *watch.State) {
	sent := map[string]time.Time{}
	for retry.Rest(ctx, relayEvery, nil) {
		var list []database.Reading
		s, now := state(), time.Now()
		for _, c := range bmcs.All() {
			e, _ := s.Entry(c.Name())
			name, at, gap := c.RelayName(), e.At, time.Duration(0)
			if e.Err != nil { // a failing BMC is polled seldom, and fails until a poll says otherwise
				at, gap = now, bmc.RelayLasts/3
			}
			if at.Sub(sent[name]) <= gap {
				continue
			}
			if text, ok := bmc.Pack(e.Facts, e.Err); ok {
				list = append(list, database.Reading{Source: name, Body: text, At: at})
			}
		}
		if list != nil && db.Publish(ctx, list...) == nil { // after a failure, the next round has them
			for _, r := range list {
				sent[r.Source] = r.At
			}
		}
	}
}

// FollowPower returns a function that hands the published readings to the BMCs until ctx is done.
// Call FollowPower before they are watched: their first polls wait for its first answer.
func FollowPower(db *database.DB, bmcs *bmc.Set) func(ctx context.Context) {
	by, waiting := map[string]*bmc.Controller{}, map[*bmc.Controller]bool{}
	for _, c := range bmcs.All() {
		by[c.RelayName()], waiting[c] = c, true
		c.SparePolls(time.Now().Add(bmc.RelayLasts)) // or until the first answer or its timeout
	}
	return func(ctx context.Context) {
		for after := int64(0); len(by) > 0 && ctx.Err() == nil; retry.Rest(ctx, relayEvery, nil) {
			var list []database.Reading
			list, after, _ = db.Readings(ctx, "bmc/", after) // without them, readings grow old and the polls resume
			for _, r := range list {
				if c := by[r.Source]; c != nil && c.Relay(r.Body, r.At) == nil {
					delete(waiting, c)
				}
			}
			for c := range waiting {
				c.SparePolls(time.Time{})
				c.Refresh()
			}
			clear(waiting)
		}
	}
}
