// Package releases describes deploys and swaps for screens: a service's current run, its
// progress, the gate's result and what is kept for rollback.
package releases

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/running/verdict"
	"ringside/actions/services"
	"ringside/backends/fleet"
	"ringside/views/kit"
)

// Going maps each service's key to its active run or, failing that, its newest unfinished
// run. runs must be sorted newest first.
func Going(runs []actions.RunRecord) map[string]*actions.RunRecord {
	out := map[string]*actions.RunRecord{}
	for i := range runs {
		r := &runs[i]
		if r.Status.Final() || !strings.HasPrefix(r.Kind, "service.") && !services.Builds(r) {
			continue
		}
		for _, t := range r.Targets {
			if old := out[t.Key()]; t.Kind == fleet.KindService && (old == nil || r.Alive && !old.Alive) {
				out[t.Key()] = services.Part(r, t.Name)
			}
		}
	}
	return out
}

// Gate is the result of a release's health gate.
type Gate struct {
	Status   actions.Status // "" if unknown
	Previews int64          // successful test requests
}

func (g Gate) String() string {
	switch {
	case g.Status == actions.Succeeded && g.Previews > 0:
		return fmt.Sprintf("gate %d/%d", g.Previews, g.Previews)
	case g.Status == actions.Succeeded:
		return "not tested by the gate"
	case g.Status == actions.Failed:
		return "gate failed"
	}
	return ""
}

// Results holds the latest gate result of each release.
type Results map[services.Deployed]Gate

// Of returns the gate result for a service's release.
func (all Results) Of(name string, r deployed.Release) Gate {
	return all[services.Deployed{Service: name, Run: r.Run}]
}

// Gates returns the gate results in runs.
func Gates(runs []actions.RunRecord) Results {
	out := Results{}
	for by, s := range services.Gates(runs) {
		out[by] = Gate{s.Status, s.Done}
	}
	return out
}

// drainOf returns how long a run lets the old colour drain.
func drainOf(r *actions.RunRecord) time.Duration {
	var p struct {
		Drain time.Duration `json:"drain"`
		Swap  *struct {
			Drain time.Duration `json:"drain"`
		} `json:"swap"`
	}
	if json.Unmarshal(r.Params, &p) != nil { // written by another version, so unknown
		return 0
	}
	if p.Swap != nil {
		return p.Swap.Drain
	}
	return p.Drain
}

// stepNow returns the running step, or else the last one started. It returns nil if no step
// has started.
func stepNow(r *actions.RunRecord) (now *actions.StepRecord) {
	for i := range r.Steps {
		s := &r.Steps[i]
		if s.Status == actions.Running {
			return s
		}
		if !s.Started.IsZero() {
			now = s
		}
	}
	return now
}

// Amount describes a running step's progress: open sessions and time left for a drain, time
// left for a watch window, and "n of m" for anything else.
func Amount(r *actions.RunRecord, s *actions.StepRecord, now time.Time) string {
	switch {
	case s.Status != actions.Running || s.Total <= 0:
		return ""
	case s.Unit == "sessions":
		text := fmt.Sprintf("%d open", s.Total-s.Done)
		if limit := drainOf(r); limit > 0 && !s.Started.IsZero() {
			text += ", " + kit.Age(limit-now.Sub(s.Started)) + " left"
		}
		return text
	case s.Unit == "seconds":
		return kit.Age(time.Duration(s.Total-s.Done)*time.Second) + " left"
	}
	return fmt.Sprintf("%d of %d %s", s.Done, s.Total, s.Unit)
}

// verbOf returns a short name for what a run does.
func verbOf(r *actions.RunRecord) string {
	if services.Builds(r) {
		return "rebuild"
	}
	verb, _ := strings.CutPrefix(r.Kind, "service.")
	if verb == "deploy" && slices.ContainsFunc(r.Steps, func(s actions.StepRecord) bool { return s.Key == services.StepSwitch }) {
		return "deploy and swap"
	}
	return verb
}

// InShort summarises a run: "swap 3/6: drain blue, 2 open, 8s left".
func InShort(r *actions.RunRecord, now time.Time) string {
	if !r.Alive {
		return verbOf(r) + " unfinished"
	}
	count := verdict.CountSteps(r)
	text := fmt.Sprintf("%s %d/%d", verbOf(r), count.Good, count.All)
	if s := stepNow(r); s != nil {
		text += ": " + shortName(s.Name)
		if a := Amount(r, s, now); a != "" {
			text += ", " + a
		}
	}
	return text
}

// shortName returns a step's name without the details after the colon.
func shortName(name string) string {
	name, _, _ = strings.Cut(name, ":")
	return name
}

// Watched returns the result of watching the new colour under live traffic: the last output
// line of the watch step. It returns "" if no such step has succeeded.
func Watched(r *actions.RunRecord) string {
	for _, s := range r.Steps {
		if n := len(s.Output); n > 0 && s.Unit == "seconds" && s.Status == actions.Succeeded {
			return s.Output[n-1]
		}
	}
	return ""
}

// Held returns the hold that keeps a colour for rollback.
func Held(c *deployed.ColourState, holds []actions.Hold, now time.Time) (actions.Hold, bool) {
	for _, p := range c.Engines {
		replicas := p.Replicas()
		for _, h := range holds {
			isOnLead := replicas != nil && h.Target.Kind == replicas[0].Target.Kind && h.Target.ID == replicas[0].Target.ID
			if isOnLead && (h.Until.IsZero() || h.Until.After(now)) {
				return h, true
			}
		}
	}
	return actions.Hold{}, false
}
