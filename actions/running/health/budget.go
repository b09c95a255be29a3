package health

import (
	"context"
	"net/url"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"ringside/backends/answers"
	"ringside/backends/base/records"
	"ringside/backends/base/retry"
)

// Budgets of requests, for one host and run.
const (
	mostRequests    = 200
	routineRequests = 60 // beyond these, a later look leaves out the sites that have passed
)

// By default, fail2ban bans an address at its fifth denial within ten minutes.
const (
	mostDenials  = 4
	spareDenials = 1 // kept for a site that a change breaks
	denialWindow = 10 * time.Minute
)

// visits counts the requests to one place.
type visits struct {
	memory   *Memory
	place    string
	requests atomic.Int64
}

// denials is what is remembered of a place that has denied requests. It is stored.
type denials struct {
	Times  []time.Time               `json:"times"`
	Latest map[string]answers.Answer `json:"latest"` // by site, the good ones too
}

func (v *visits) isSpent() bool { return v.requests.Load() >= mostRequests }

func (v *visits) file() string {
	return filepath.Join(v.memory.Dir, "denials", url.QueryEscape(v.place)+".json")
}

// load must be called with the memory's lock held.
func (v *visits) load() denials {
	if v.memory.denials == nil {
		v.memory.denials = map[string]denials{}
	}

	d := v.memory.denials[v.place]
	if v.memory.Dir != "" {
		_ = records.Load(v.file(), &d) // most places have none
	}
	if d.Latest == nil {
		d.Latest = map[string]answers.Answer{}
	}
	d.Times = slices.DeleteFunc(d.Times, func(at time.Time) bool { return time.Since(at) > denialWindow })
	v.memory.denials[v.place] = d
	return d
}

// recall returns how many more denials the place may give, and a site's latest answer if that is known.
func (v *visits) recall(site answers.Site) (denialsLeft int, latest answers.Answer) {
	v.memory.mu.Lock()
	defer v.memory.mu.Unlock()
	d := v.load()
	return mostDenials - len(d.Times), d.Latest[site.String()]
}

// ask requests a site's front page, and remembers a denial.
func (v *visits) ask(ctx context.Context, visitor answers.Visitor, site answers.Site) answers.Answer {
	answer := visitor.Ask(ctx, site)

	v.memory.mu.Lock()
	defer v.memory.mu.Unlock()
	d := v.load()
	wasDenial := d.Latest[site.String()].IsDenial()
	d.Latest[site.String()] = answer
	if answer.IsDenial() {
		d.Times = append(d.Times, time.Now())
	}

	v.memory.denials[v.place] = d
	if v.memory.Dir != "" && (wasDenial || len(d.Times) > 0) {
		_ = records.Save(v.file(), d) // a run must work on a full disk too
	}
	return answer
}

// askInTurn asks a site until each server behind it has had its turn, or one answers worse than was.
func (v *visits) askInTurn(ctx context.Context, visitor answers.Visitor, was thing) answers.Answer {
	const gap = 150 * time.Millisecond

	for turn := 1; ; turn++ {
		answer := v.ask(ctx, visitor, was.Site)
		isLast := turn >= was.Turns || answer.IsDenial() || answer.WorseThan(was.Answer) != ""
		if isLast || retry.Sleep(ctx, gap) != nil {
			return answer
		}
	}
}
