package cli

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"ringside/actions/monitoring/alerts"
	"ringside/backends/alertmanager"
	"ringside/backends/base/human"
	"ringside/backends/base/records"
	"ringside/backends/base/safe"
	"ringside/backends/base/uptime"
	"ringside/views/cli"
)

// resolving is how long an ended alert is posted as such, in case an Alertmanager misses a post.
const resolving = 2 * time.Minute

// alerter decides what the Alertmanagers should hold, and what the receivers should know. Each has a
// goroutine, so none delays a round or another.
type alerter struct {
	tracker alerts.Tracker
	planner alerts.Planner
	file    string
	saved   func(error)
	ended   map[*alerts.Incident]time.Time
	batch   atomic.Pointer[alerts.Batch]
	digest  atomic.Pointer[alerts.Digest]
	wake    []chan struct{}
	joined  time.Time // when this process began to share a team's silences; zero without a team
}

func (s *server) newAlerter(ctx context.Context, a *cli.App, workers *safe.Group) *alerter {
	clients, names := alertmanager.Clients(a.Fleet), ""
	for _, c := range clients {
		names += "-" + c.Spec.Name
	}
	x := &alerter{ended: map[*alerts.Incident]time.Time{}, saved: s.streak("saving the alerts"),
		file: filepath.Join(filepath.Dir(a.LedgerPath()), "alerts"+names+".json")}
	if clients == nil {
		x.file = filepath.Join(messagesDir(a), "alerts.json")
	}
	x.tracker.NotBefore = s.alertsFrom
	if err := records.Load(x.file, &x.tracker); err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.say("alerts from before this start may resolve too early: %v", err)
	}
	if a.Stores.TeamLedger != nil {
		x.joined = s.began
	}

	for _, c := range clients {
		s.startAlertmanager(ctx, a, x, c, workers)
	}
	for _, to := range a.Fleet.Receivers {
		s.startReceiver(ctx, a, x, to, workers)
	}
	return x
}

func (s *server) startAlertmanager(ctx context.Context, a *cli.App, x *alerter, c *alertmanager.Client, workers *safe.Group) {
	// A team's copies see the same holds, and share their silences. Others each keep their own.
	sender := &alerts.Sender{Client: c, Author: "ringside serve for " + c.Spec.Name}
	if who := a.Stores.LatestEnv.Actor; a.Stores.TeamLedger == nil {
		sender.Author += " by " + who.User + "@" + who.Host
	}

	wake := x.subscribe()
	posted, silenced := s.streak("alerts"), s.streak("silences")
	up := s.metrics.delivered.WithLabelValues(c.Spec.Name)
	workers.Go("alert "+c.Spec.Name, func() {
		for awaitRound(ctx, wake) {
			began := time.Now()
			limited, cancel := context.WithTimeout(ctx, time.Minute)
			unposted, unsilenced := sender.Send(limited, *x.batch.Load(), began)
			cancel()

			if ctx.Err() == nil {
				posted(unposted)
				silenced(unsilenced)
				up.Set(number(unposted == nil && unsilenced == nil))
				s.failures.noteDelivery(unposted, began, kindAlertmanager, c.Spec.Name)
			}
		}
	})
}

// subscribe returns a channel for awaitRound.
func (x *alerter) subscribe() <-chan struct{} {
	wake := make(chan struct{}, 1)
	x.wake = append(x.wake, wake)
	return wake
}

func awaitRound(ctx context.Context, wake <-chan struct{}) bool {
	select {
	case <-ctx.Done():
	case <-wake:
	}
	return ctx.Err() == nil
}

// endOfBootWait returns when serve may start its first alert.
func endOfBootWait() (time.Time, error) {
	wait, err := human.ParseSpan(cmp.Or(os.Getenv("RINGSIDE_BOOT_WAIT"), "5m"))
	if err != nil {
		return time.Time{}, cli.Usagef("RINGSIDE_BOOT_WAIT must be a duration, such as 10m or 0s")
	}
	return uptime.BootedAt().Add(wait), nil
}

func (x *alerter) update(m alerts.Moment) {
	if len(x.wake) == 0 {
		return
	}
	quiet := x.planner.Silences(m)
	ended, news := x.tracker.Update(m, quiet)
	if news {
		x.saved(records.Save(x.file, &x.tracker))
	}
	for in, at := range x.ended {
		if m.Now.Sub(at) > resolving {
			delete(x.ended, in)
		} else {
			ended = append(ended, in)
		}
	}
	for _, in := range ended {
		if x.ended[in].IsZero() {
			x.ended[in] = m.Now
		}
	}
	slices.SortFunc(ended, func(a, b *alerts.Incident) int { return a.Since.Compare(b.Since) })

	// An acknowledgement silences only what fires, and another copy's alerts may fire before these do.
	mayLackAcks := len(m.Acks) > 0 && m.Now.Before(x.joined.Add(alerts.CatchUp))
	x.batch.Store(&alerts.Batch{Alerts: x.tracker.Alerts(ended, m.Now), Quiet: x.tracker.Silences(quiet), Keep: m.Unread || mayLackAcks})
	x.digest.Store(x.tracker.Digest(m))
	for _, wake := range x.wake {
		select {
		case wake <- struct{}{}:
		default:
		}
	}
}
