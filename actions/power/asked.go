package power

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/planning/impact"
	"ringside/backends/bmc"
)

// wants maps each kind of run to the request that it sends to a host, and to the request
// that its rollback sends.
var wants = map[string]struct {
	verb bmc.Verb
	want bmc.Power
	back bmc.Verb
}{
	"power.on":       {bmc.TurnOn, bmc.On, bmc.SoftOff},
	"power.off":      {bmc.SoftOff, bmc.Off, bmc.TurnOn},
	"power.force":    {bmc.ForceOff, bmc.Off, bmc.TurnOn},
	"power.cycle":    {bmc.Cycle, bmc.On, ""},
	"power.reset":    {bmc.Reset, bmc.On, ""},
	"power.restart":  {bmc.Restart, bmc.On, ""},
	RebootID:         {bmc.Restart, bmc.On, ""},
	RecoverID:        {bmc.Cycle, bmc.On, ""},
	"power.media":    {bmc.Cycle, bmc.On, ""},
	"hosts.maintain": {bmc.Restart, bmc.On, ""},
	"install.run":    {bmc.TurnOn, bmc.On, ""},
	"install.retry":  {bmc.TurnOn, bmc.On, ""},
}

// Asks returns the power changes that runs requested, whether or not they finished, in run
// order. A step whose process died has no known end time, so it is treated as having failed
// at its start time.
func Asks(runs []actions.RunRecord) []impact.Asked {
	var out []impact.Asked
	for i := range runs {
		out = append(out, asksOf(&runs[i])...)
	}
	return out
}

func asksOf(r *actions.RunRecord) []impact.Asked {
	w, ok := wants[r.Kind]
	if !ok {
		return nil
	}
	out := make([]impact.Asked, 0, len(r.Steps))
	latest := map[string]int{} // by host
	for i := range r.Steps {
		s := &r.Steps[i]
		if at, asked := latest[s.Target.Name]; asked && s.Key == keyReturn && !s.Acted {
			noteReturn(&out[at], r, s)
		}
		if !s.Acted || r.Kind == "hosts.maintain" && (s.Key != "reboot" || s.Undoing) {
			continue
		}
		if slices.Contains([]string{keyNMI, keyMount, keyBootOnce, keyEject}, s.Key) {
			continue
		}

		a := impact.Asked{Host: s.Target.Name, Want: w.want, Verb: w.verb, By: r.Actor.User, Run: r.ID, At: s.Started, Until: s.Ended,
			Failed: s.Status == actions.Failed, LeftOff: s.Notes[notePowerCut] != nil, Installs: strings.HasPrefix(r.Kind, "install.")}
		if s.Undoing {
			a.Verb = w.back
			a.Want = map[bmc.Power]bmc.Power{bmc.On: bmc.Off, bmc.Off: bmc.On}[w.want]
		}
		if s.Status == actions.Running {
			a.Deadline = s.Deadline()
		}
		if awaitsBoot := r.Kind == RebootID || r.Kind == "hosts.maintain"; awaitsBoot || a.Failed {
			noteReturn(&a, r, s)
		}
		if s.Status == actions.Running && !r.Alive {
			a.Until, a.Failed = s.Started, true
		}
		latest[a.Host] = len(out)
		out = append(out, a)
	}
	return out
}

// noteReturn adds how a step that waits for the host has ended.
func noteReturn(a *impact.Asked, r *actions.RunRecord, s *actions.StepRecord) {
	switch {
	case s.Status == actions.Succeeded:
		a.Back = s.Ended
	case s.Status == actions.Failed && r.Status == actions.Cancelled: // the boot goes on
		a.Deadline = s.Deadline()
	case s.Status == actions.Failed:
		a.Deadline = s.Ended
	}
}

// AskCache is a caching version of Asks for repeated calls. It remembers requests from runs that
// are no longer passed in, so that a host turned off last week does not look like an
// unexpected outage. The zero value is ready to use. It is not safe for concurrent use.
type AskCache struct {
	runs map[string]page
	list []impact.Asked
}

// page holds one run's requests, and the fields used to detect changes.
type page struct {
	status actions.Status
	alive  bool
	ended  time.Time
	asks   []impact.Asked
}

// keptPerHost is the number of requests remembered per host. The latest few are enough to
// explain its current state.
const keptPerHost = 4

// Read merges in the given runs and returns all requests, newest first. The slice is shared,
// and is reused until something changes.
func (b *AskCache) Read(runs []actions.RunRecord) []impact.Asked {
	if b.runs == nil {
		b.runs = map[string]page{}
	}
	news := false
	for i := range runs {
		r := &runs[i]
		if _, ok := wants[r.Kind]; !ok {
			continue
		}
		was, known := b.runs[r.ID]
		if known && !r.Alive && was.status == r.Status && was.alive == r.Alive && was.ended.Equal(r.Ended) {
			continue
		}
		now := page{r.Status, r.Alive, r.Ended, asksOf(r)}
		b.runs[r.ID] = now
		news = news || !known || !slices.Equal(was.asks, now.asks)
	}
	if news {
		b.settle()
	}
	return b.list
}

// settle rebuilds the list, dropping requests over the per-host limit.
func (b *AskCache) settle() {
	var all []impact.Asked
	for _, p := range b.runs {
		all = append(all, p.asks...)
	}
	slices.SortFunc(all, func(x, y impact.Asked) int {
		return cmp.Or(y.At.Compare(x.At), strings.Compare(y.Run, x.Run), strings.Compare(x.Host, y.Host))
	})
	kept, used := map[string]int{}, map[string]bool{}
	b.list = make([]impact.Asked, 0, len(all))
	for _, a := range all {
		if kept[a.Host]++; kept[a.Host] <= keptPerHost {
			b.list = append(b.list, a)
			used[a.Run] = true
		}
	}
	for id, p := range b.runs {
		if !used[id] {
			p.asks = nil // keep the entry, which is tiny, so the run is not read again
			b.runs[id] = p
		}
	}
}
