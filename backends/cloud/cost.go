package cloud

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"path"
	"slices"
	"time"

	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// Price returns the hourly price of an instance size in the named cloud.
func Price(f *fleet.Fleet, cloud, size string) (amount float64, unit string, ok bool) {
	for _, p := range fleet.Prices.Of(f) {
		if match, _ := path.Match(p.Size, size); match && (p.Cloud == "" || p.Cloud == cloud) {
			return p.Amount()
		}
	}
	return 0, "", false
}

// Use is how long an instance ran during some period.
type Use struct {
	Instance
	Ran []Span
	// Recorded means that Ran comes from the cloud's own records. Otherwise Ran is what
	// Ringside has observed, plus the latest running period in EC2, and may be incomplete.
	Recorded bool
	// Resized means that it was resized after the period, and its earlier size is unknown.
	Resized bool
}

// Hours returns the total length of Ran.
func (u Use) Hours() (sum float64) {
	for _, s := range u.Ran {
		sum += s.To.Sub(s.From).Hours()
	}
	return sum
}

// Usage returns the instances that ran during a period, including those that have since
// been deleted. Each has the size that it had at the end of the period, as far as it is known.
func (c *Client) Usage(ctx context.Context, period Span) (out []Use, err error) {
	if _, err := c.Whole(ctx); err != nil {
		return nil, err
	}
	where, err := c.Where(ctx)
	if err != nil {
		return nil, err
	}
	pages, now := c.book.all()
	pages = slices.DeleteFunc(pages, func(p page) bool { return p.Where.Differs(where) })
	if period.To.After(now) {
		period.To = now
	}
	if !period.To.After(period.From) {
		return nil, nil
	}
	var records map[string]record
	if n, ok := c.driver.(*nova); ok {
		// A cloud may deny ordinary members access to its records.
		if records, err = n.usage(ctx, c, period, pages, now); err != nil && !is(err, Denied) {
			return nil, err
		}
	}
	for _, id := range slices.Sorted(maps.Keys(records)) {
		if r := records[id]; !r.known { // deleted before Ringside saw it, so its owner is unknown
			c.finish(&r.Instance)
			pages = append(pages, page{Instance: r.Instance})
		}
	}
	for _, p := range pages {
		if u := p.use(records[p.ID], period); u.Ran != nil {
			out = append(out, u)
		}
	}
	if records != nil {
		c.book.record(out, where)
	}
	return out, nil
}

// use returns an instance's use from the best source: the cloud's record, else what its records
// said earlier, else what Ringside saw.
func (p page) use(r record, period Span) Use {
	u := Use{Instance: p.Instance, Ran: clip(r.ran, period), Recorded: true}
	if kept := clip(p.Recorded, period); kept != nil && !r.logged && p.State == Deleted {
		u.Ran = kept
	} else if r.ID == "" {
		u.Ran, u.Recorded = clip(p.Ran, period), false
	}
	if r.logged && !r.resized.After(period.To) {
		return u
	}
	if i := slices.IndexFunc(p.Sizes, func(s pastSize) bool { return s.Until.After(period.To) }); i >= 0 {
		u.Size = p.Sizes[i].Size
	} else {
		u.Resized = r.resized.After(period.To)
	}
	return u
}

// clip returns the parts of spans that are within period.
func clip(spans []Span, period Span) (out []Span) {
	for _, s := range spans {
		if s.From.Before(period.From) {
			s.From = period.From
		}
		if s.To.After(period.To) {
			s.To = period.To
		}
		if s.To.After(s.From) {
			out = append(out, s)
		}
	}
	return out
}

// record is what nova knows of an instance's past.
type record struct {
	Instance
	ran     []Span
	known   bool      // the book has it
	logged  bool      // nova still has its actions
	resized time.Time // its latest resize
}

// usage combines two kinds of nova record. The usage report gives each instance's lifetime,
// but includes the time it was off; the action log shows when it was off.
//
// The report selects by launch time, which a rebuild, resize, rescue or unshelve resets. So it
// is read up to now, and checked against the instances that exist.
func (n *nova) usage(ctx context.Context, c *Client, period Span, pages []page, now time.Time) (map[string]record, error) {
	out, rows := map[string]record{}, 0
	const layout = "2006-01-02T15:04:05"
	query := url.Values{"start": {period.From.UTC().Format(layout)}, "end": {now.Add(time.Second).UTC().Format(layout)}, "detailed": {"1"}}
	for more := true; more; {
		var page struct {
			Usage struct {
				Servers []struct {
					Name, Flavor string
					ID           string `json:"instance_id"`
					Started      string `json:"started_at"`
					Ended        string `json:"ended_at"`
				} `json:"server_usages"`
			} `json:"tenant_usage"`
			Links links `json:"tenant_usage_links"`
		}
		var s *session
		if err := c.call(ctx, "read the usage", func(ctx context.Context) (err error) {
			if rows > mostInstances {
				return errEndless
			}
			if s, err = n.login(ctx, nil); err == nil {
				_, err = n.send(ctx, compute, "GET", "os-simple-tenant-usage/"+url.PathEscape(s.project.ID)+"?"+query.Encode(), nil, &page)
			}
			return err
		}); err != nil {
			return nil, err
		}
		for _, x := range page.Usage.Servers {
			query.Set("marker", x.ID)
			rows++
			if life := (Span{novaTime(x.Started), cmp.Or(novaTime(x.Ended), now)}); !life.From.IsZero() {
				out[x.ID] = record{Instance: Instance{ID: x.ID, Name: x.Name, Size: x.Flavor, Project: s.project.Name, State: Deleted}, ran: []Span{life}}
			}
		}
		more = page.Links.more() && len(page.Usage.Servers) > 0
	}
	for _, p := range pages {
		r, reported := out[p.ID]
		if !reported && (p.State == Running || p.State == Stopped || p.State == Paused) && !p.Created.IsZero() {
			r = record{ran: []Span{{p.Created, now}}}
		} else if !reported {
			continue
		}
		r.Instance, r.known = p.Instance, true
		out[p.ID] = r
	}
	list := slices.Collect(maps.Values(out))
	err := safe.UntilError(ctx, "cloud request", len(list), atOnce, func(ctx context.Context, i int) error {
		r := &list[i]
		life := r.ran[0]
		if !r.Created.IsZero() && r.Created.Before(life.From) {
			life.From = r.Created
		}
		if r.Created.After(period.To) && life.From.After(period.To) {
			return nil
		}
		events, err := c.History(ctx, r.ID)
		if is(err, NotFound) { // archived
			err = nil
		}
		r.ran, r.logged = whileOn(life, events), len(events) > 0
		if n := slices.IndexFunc(events, func(e Event) bool { return e.Action == "resize" && e.Error == "" }); n >= 0 {
			r.resized = events[n].At
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, r := range list {
		out[r.ID] = r
	}
	return out, nil
}

// turnsOn records which of nova's actions turn an instance on, and which turn it off.
var turnsOn = map[string]bool{"start": true, "unshelve": true, "resume": true, "unpause": true, "restore": true, "reboot": true,
	"stop": false, "shelve": false, "suspend": false, "pause": false, "delete": false}

// whileOn returns the parts of a lifetime during which the instance was on. events are
// sorted newest first.
func whileOn(life Span, events []Event) []Span {
	spans, on := []Span{life}, true
	for _, e := range slices.Backward(events) {
		switch turns, known := turnsOn[e.Action]; {
		case !known || e.Error != "" || turns == on:
		case turns:
			spans, on = append(spans, Span{e.At, life.To}), true
		default:
			spans[len(spans)-1].To, on = e.At, false
		}
	}
	// Unlike the start time in the usage report, the creation time never changes.
	if n := len(events) - 1; n >= 0 && events[n].Action == "create" && events[n].At.Before(life.From) {
		life.From, spans[0].From = events[n].At, events[n].At
	}
	return clip(spans, life)
}
