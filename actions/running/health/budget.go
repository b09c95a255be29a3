package health

import (
	"context"
	"net/url"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"ringside/backends/base/records"
	"ringside/backends/base/retry"
	"ringside/backends/sitecheck"
)

// Budgets of requests, for one host and run.
const (
	mostRequests    = 200
	routineRequests = 90 // beyond these, a later look leaves out the sites that have passed
)

// By default, fail2ban bans an address at its fifth denial within ten minutes.
const (
	mostDenials  = 4
	spareDenials = 1 // kept for a site that a change breaks
	denialWindow = 10 * time.Minute
)

// requestBudget counts the requests to one place.
type requestBudget struct {
	memory   *Memory
	place    string
	requests atomic.Int64
}

// denials is what is remembered of a place that has denied requests. It is stored.
type denials struct {
	Times  []time.Time                   `json:"times"`
	Latest map[string]sitecheck.Response `json:"latest"` // by site, the good ones too
}

func (b *requestBudget) isSpent() bool { return b.requests.Load() >= mostRequests }

func (b *requestBudget) file() string {
	return filepath.Join(b.memory.Dir, "denials", url.QueryEscape(b.place)+".json")
}

// load must be called with the memory's lock held.
func (b *requestBudget) load() denials {
	if b.memory.denials == nil {
		b.memory.denials = map[string]denials{}
	}

	d := b.memory.denials[b.place]
	if b.memory.Dir != "" {
		_ = records.Load(b.file(), &d) // most places have none
	}
	if d.Latest == nil {
		d.Latest = map[string]sitecheck.Response{}
	}
	d.Times = slices.DeleteFunc(d.Times, func(at time.Time) bool { return time.Since(at) > denialWindow })
	b.memory.denials[b.place] = d
	return d
}

// recallDenials returns how many more denials the place may give, and a site's latest answer if that is known.
func (b *requestBudget) recallDenials(site sitecheck.Site) (denialsLeft int, latest sitecheck.Response) {
	b.memory.mu.Lock()
	defer b.memory.mu.Unlock()
	d := b.load()
	return mostDenials - len(d.Times), d.Latest[site.String()]
}

// ask requests a site's front page, and remembers a denial.
func (b *requestBudget) ask(ctx context.Context, visitor sitecheck.Machine, site sitecheck.Site) sitecheck.Response {
	return b.noteDenial(site, visitor.Visit(ctx, site, "/"))
}

// askForStylesheet adds that to a page's answer.
func (b *requestBudget) askForStylesheet(ctx context.Context, visitor sitecheck.Machine, site sitecheck.Site, page sitecheck.Response) sitecheck.Response {
	if page = visitor.CheckStylesheet(ctx, page); page.IsStylesheetDenied {
		b.noteDenial(site, page)
	}
	return page
}

func (b *requestBudget) noteDenial(site sitecheck.Site, answer sitecheck.Response) sitecheck.Response {
	b.memory.mu.Lock()
	defer b.memory.mu.Unlock()
	d := b.load()
	wasDenial := d.Latest[site.String()].IsDenial()
	d.Latest[site.String()] = answer
	if answer.IsDenial() || answer.IsStylesheetDenied {
		d.Times = append(d.Times, time.Now())
	}

	b.memory.denials[b.place] = d
	if b.memory.Dir != "" && (wasDenial || len(d.Times) > 0) {
		_ = records.Save(b.file(), d) // a run must work on a full disk too
	}
	return answer
}

// askInTurn asks a site until each server behind it has had its turn, or one answers worse than was.
func (b *requestBudget) askInTurn(ctx context.Context, visitor sitecheck.Machine, was component) sitecheck.Response {
	const gap = 150 * time.Millisecond

	for turn := 1; ; turn++ {
		answer := b.ask(ctx, visitor, was.Site)
		isLast := turn >= was.Turns || answer.IsDenial() || sitecheck.Compare(was.Answer, answer, sitecheck.Unchanged) != ""
		if isLast || retry.Sleep(ctx, gap) != nil {
			return answer
		}
	}
}
