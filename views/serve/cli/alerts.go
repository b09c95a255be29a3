package cli

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"ringside/actions/monitoring/alerts"
	"ringside/backends/alertmanager"
	"ringside/backends/base/records"
	"ringside/backends/base/safe"
	"ringside/views/cli"
	"ringside/views/screen"
)

// resolving is how long an ended alert is posted as such, in case an Alertmanager misses a post.
const resolving = 2 * time.Minute

// catchUp is how long a new copy needs to read its sources, and for their problems to fire.
const catchUp = 90 * time.Second

// alerter decides what the Alertmanagers should hold. Each has a goroutine, so none delays a round.
type alerter struct {
	tracker alerts.Tracker
	planner alerts.Planner
	file    string
	saved   func(error)
	ended   map[*alerts.Incident]time.Time
	batch   atomic.Pointer[alerts.Batch]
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
	if err := records.Load(x.file, &x.tracker); err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.say("alerts from before this start may resolve too early: %v", err)
	}
	if a.Stores.TeamLedger != nil {
		x.joined = s.began
	}

	for _, c := range clients {
		// A team's copies see the same holds, and share their silences. Others each keep their own.
		sender := &alerts.Sender{Client: c, Author: "ringside serve for " + c.Spec.Name}
		if who := a.Stores.LatestEnv.Actor; a.Stores.TeamLedger == nil {
			sender.Author += " by " + who.User + "@" + who.Host
		}
		wake, posted, silenced := make(chan struct{}, 1), s.streak("alerts"), s.streak("silences")
		x.wake = append(x.wake, wake)
		up := s.metrics.delivered.WithLabelValues(c.Spec.Name)
		workers.Go("alert "+c.Spec.Name, func() {
			for {
				select {
				case <-ctx.Done():
					return
				case <-wake:
				}
				limited, cancel := context.WithTimeout(ctx, time.Minute)
				err, other := sender.Send(limited, *x.batch.Load(), time.Now())
				if cancel(); ctx.Err() == nil {
					posted(err)
					silenced(other)
					up.Set(number(err == nil && other == nil))
				}
			}
		})
	}
	return x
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
	mayLackAcks := len(m.Acks) > 0 && m.Now.Before(x.joined.Add(catchUp))
	x.batch.Store(&alerts.Batch{Alerts: x.tracker.Alerts(ended, m.Now), Quiet: x.tracker.Silences(quiet), Keep: m.Unread || mayLackAcks})
	for _, wake := range x.wake {
		select {
		case wake <- struct{}{}:
		default:
		}
	}
}

// Checks returns the tests of the Alertmanagers, for "ringside check".
func Checks(a *cli.App) (out []screen.Check) {
	for _, c := range alertmanager.Clients(a.Fleet) {
		out = append(out, screen.Check{Kind: "alertmanager", Name: c.Spec.Name, Do: func(ctx context.Context) (string, error) {
			version, err := c.Check(ctx)
			return "version " + version, err
		}})
	}
	return out
}
