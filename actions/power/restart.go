package power

import (
	"context"
	"fmt"
	"time"

	"ringside/actions"
	"ringside/backends/base/retry"
	"ringside/backends/bmc"
	"ringside/backends/fleet"
)

// nouns maps each kind of restart to its name in findings: "supports no power cycle".
var nouns = map[bmc.Verb]string{bmc.Cycle: "power cycle", bmc.Reset: "reset", bmc.Restart: "graceful restart"}

// by describes how a host will be restarted if that differs from the request, and returns ""
// otherwise.
func (s seen) by() string {
	if len(s.Ways) == 0 || len(s.Ways[0]) == 1 && s.Ways[0][0] == s.Asked {
		return ""
	}
	switch w := s.Ways[0]; {
	case len(w) == 1:
		return "a " + nouns[w[0]]
	case w[0] == bmc.SoftOff:
		return "a shutdown, then power on"
	}
	return "power off, then power on"
}

// readWays reads the restart methods that a host supports, and saves the BMC's record of the
// last boot for use on resume.
func readWays(v bmc.Verb) func(context.Context, *job) error {
	return func(ctx context.Context, j *job) (err error) {
		j.seen.Asked = v
		if j.seen.Ways, err = j.Ways(ctx, v); err == nil {
			j.seen.Start, err = j.Start(ctx)
		}
		if err != nil {
			return err
		}
		return readBoot(ctx, j)
	}
}

// otherWay notes the fallback used when a BMC does not support the requested restart.
func otherWay(s seen, _ params) []actions.Finding {
	by := s.by()
	if by == "" {
		return nil
	}
	return []actions.Finding{{Guard: "way", Level: actions.Note, Text: fmt.Sprintf("its BMC does not support %s: using %s", nouns[s.Asked], by)}}
}

// restart reads the BMC's record of the last boot, then restarts the host with the first
// method that the BMC accepts.
func restart(ctx context.Context, j *job) (err error) {
	if j.was, err = j.Start(ctx); err != nil {
		return actions.NothingDone(err)
	}
	for _, w := range j.seen.Ways {
		if err = j.take(ctx, w); err == nil || !j.sent.IsZero() || fleet.TroubleOf(err) != bmc.Unsupported {
			return err
		}
		j.pr.Log("not supported: %s", asked[w[0]])
	}
	return err
}

// take sends the requests for one restart method.
func (j *job) take(ctx context.Context, w bmc.Way) error {
	if err := j.send(ctx, w[0]); err != nil || len(w) == 1 {
		return err
	}
	// From here on, a cancellation must not leave the host powered off.
	end, _ := ctx.Deadline()
	ctx = actions.WhileOwned(ctx)
	waiting, stop := context.WithDeadline(ctx, end)
	defer stop()
	pause := retry.Backoff{Min: pace / 10, Max: pace}
	for {
		p, err := j.power(waiting) // one failed check proves nothing; keep polling
		if p == bmc.Off {
			break
		}
		if !pause.Wait(waiting) {
			if err != nil {
				return fmt.Errorf("power-off requested, but cannot read the result: %w; if the host is off, turn it on", err)
			}
			return fmt.Errorf("power-off requested, but the host is still %s; if it shuts down later, it stays off until you turn it on", saw(p))
		}
	}

	if err := actions.StillOwned(ctx); err != nil { // it may be off because somebody wants it off
		return err
	}
	j.dark = true
	last, stop := context.WithTimeout(ctx, time.Minute)
	defer stop()
	return j.send(last, w[1])
}
