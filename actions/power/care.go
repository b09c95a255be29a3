package power

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/bmc"
	"ringside/backends/fleet"
)

// clearEvents saves and then clears event logs.
var clearEvents = act{
	verb: "clear-sel", title: "Clear event logs", does: "clear the event log of", blind: true, effect: actions.Changes,
	help:  "Clear the system event logs of hosts, in waves. All entries are first saved with the run.",
	limit: func(params) time.Duration { return bmc.ClearLimit },
	read: func(ctx context.Context, j *job) error {
		list, err := j.Events(ctx, 1)
		if j.seen.Empty = len(list) == 0; !j.seen.Empty {
			j.seen.Newest = fingerprint(list[0])
			j.seen.LogOver = list[0].Protocol
		}
		return err
	},
	same: func(s seen, _ params) string {
		if s.Empty {
			return "already has an empty event log"
		}
		return ""
	},
	done: func(ctx context.Context, j *job) (bool, error) {
		if j.cleared || j.sent.IsZero() {
			return j.cleared, nil
		}
		list, err := j.Events(ctx, 2)
		if err != nil {
			return false, err
		}
		return len(list) < 2, actions.Observed("entries remain") // many BMCs add an entry when the log is cleared
	},
	do: func(ctx context.Context, j *job) error {
		saved := -1
		err := j.ClearEvents(ctx, func(list []bmc.Event) error {
			if len(list) > 0 && j.seen.LogOver != "" && list[0].Protocol != j.seen.LogOver {
				return fmt.Errorf("the plan read the log over %s, which does not answer now; run the command again", j.seen.LogOver)
			}

			// After a resume, saving a cleared log would replace the entries that were saved.
			j.cleared = saved < 0 && j.seen.Newest != "" && !slices.ContainsFunc(list, func(e bmc.Event) bool {
				return fingerprint(e) == j.seen.Newest
			})
			if j.cleared {
				return errors.New("already cleared")
			}
			if err := j.pr.SaveLog(eventLines(list)); err != nil {
				return fmt.Errorf("cannot save its entries: %w", err)
			}
			saved = len(list)
			return nil
		})
		switch {
		case j.cleared:
			j.pr.Log("already cleared since the plan was made: nothing sent")
			return nil
		case err != nil && saved < 0:
			return actions.NothingDone(err)
		case err != nil:
			return err
		}
		j.sent = time.Now()
		j.pr.Log("requested: clear the event log; %s saved with this run", human.Count(saved, "entry"))
		return nil
	},
	needs: func(j *job) actions.Precondition { // the rest of the proof is part of clearing: see ClearEvents
		return actions.Precondition{Text: "its event log can be read", Holds: func(ctx context.Context) error {
			_, err := j.Events(ctx, 1)
			return err
		}}
	},
	final: "the entries are deleted from the BMC",
}

// fingerprint tells an entry from a later one that reuses its ID. The text of a panic, which has no
// time, depends on how many of its pieces were read.
func fingerprint(e bmc.Event) string {
	if e.At.IsZero() && e.Raw != "" {
		return fmt.Sprintf("%x", sha256.Sum256([]byte(e.Raw)))
	}
	return fmt.Sprint(e.ID, " ", cmp.Or(e.First, e.At).Unix(), " ", e.Text)
}

func eventLines(list []bmc.Event) []string {
	lines := make([]string, len(list))
	for i, e := range list {
		at := "clock not set"
		if !e.At.IsZero() {
			at = e.At.Format(time.RFC3339)
		}
		lines[i] = strings.Join([]string{at, string(e.Severity), e.Sensor, e.Text}, "  ")
		if e.Raw != "" {
			lines[i] += "  raw: " + e.Raw
		}
	}
	return lines
}

// policies lists what a host can do when power returns after an outage.
var policies = []string{string(bmc.StartUp), string(bmc.StayOff), string(bmc.AsBefore)}

var policy = act{
	verb: "restore-policy", title: "Set the power restore policy", does: "set the restore policy of", blind: true, effect: actions.Changes,
	help:  "Set what hosts do when power returns: start (on), stay off (off), or return to their previous state (last).",
	args:  []actions.Arg{{Name: "policy", Required: true, OneOf: policies, Check: checkPolicy, Help: strings.Join(policies, ", ")}},
	parse: func(a actions.Args, p *params) error { p.Policy = bmc.Policy(a["policy"]); return nil },
	text:  func(p params) string { return " to " + string(p.Policy) },
	read:  func(ctx context.Context, j *job) (err error) { j.seen.Policy, err = j.Policy(ctx); return err },
	same: func(s seen, p params) string {
		if s.Policy == p.Policy {
			return "is already set to " + string(p.Policy)
		}
		return ""
	},
	done: func(ctx context.Context, j *job) (bool, error) {
		now, err := j.Policy(ctx)
		if err != nil {
			return false, err
		}
		return now == j.params.Policy, actions.Observed("set to " + string(now))
	},
	do:   func(ctx context.Context, j *job) error { return j.setPolicy(ctx, j.params.Policy) },
	undo: func(ctx context.Context, j *job) error { return j.setPolicy(ctx, j.seen.Policy) },
}

func (j *job) setPolicy(ctx context.Context, p bmc.Policy) error {
	if err := j.SetPolicy(ctx, p); err != nil {
		return err
	}
	j.pr.Detail("requested: %s", p)
	return nil
}

func checkPolicy(text string) error {
	if !slices.Contains(policies, text) {
		return errors.New("must be one of " + strings.Join(policies, ", "))
	}
	return nil
}

// resetBMC restarts BMCs. A BMC that stops responding and then comes back has restarted.
var resetBMC = act{
	verb: "reset-bmc", title: "Restart BMCs", does: "restart the BMC of", blind: true, onlyBMC: true, resetsBMC: true, effect: actions.Changes,
	help:  "Restart the BMCs of hosts, in waves; the hosts keep running.",
	args:  []actions.Arg{{Name: "timeout", Default: "6m", Check: checkTimeout, Help: "how long to wait for each BMC to come back"}},
	parse: parseTimeout, limit: limit,
	done: func(ctx context.Context, j *job) (bool, error) {
		if j.sent.IsZero() {
			return false, nil
		}
		switch err := j.Ping(ctx); {
		case err != nil:
			j.dark = true
			return false, actions.Observed("unreachable: " + fleet.Reason(err))
		case j.dark:
			return true, nil
		case time.Since(j.sent) < 3*settle:
			return false, actions.Observed("still responding; not restarted yet")
		}
		return true, actions.Unconfirmed("the BMC accepted the request but never stopped responding")
	},
	do: func(ctx context.Context, j *job) error {
		if err := j.RestartBMC(ctx); err != nil {
			return err
		}
		j.sent = time.Now()
		j.pr.Detail("requested: restart the BMC")
		return nil
	},
	once: true, final: "its open sessions end",
}
