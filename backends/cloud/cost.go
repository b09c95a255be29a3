package cloud

import (
	"cmp"
	"context"
	"net/url"
	"path"
	"slices"
	"time"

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
}

// Hours returns the total length of Ran.
func (u Use) Hours() (sum float64) {
	for _, s := range u.Ran {
		sum += s.To.Sub(s.From).Hours()
	}
	return sum
}

// Usage returns the instances that ran during a period, including those that have since
// been deleted.
func (c *Client) Usage(ctx context.Context, period Span) (out []Use, err error) {
	if _, err := c.List(ctx); err != nil {
		return nil, err
	}
	pages, now := c.book.all()
	if period.To.After(now) {
		period.To = now
	}
	if !period.To.After(period.From) {
		return nil, nil
	}
	known := map[string]Instance{}
	for _, p := range pages {
		out, known[p.ID] = append(out, Use{Instance: p.Instance, Ran: p.Ran}), p.Instance
	}
	if n, ok := c.driver.(*nova); ok {
		recorded, err := n.usage(ctx, c, period)
		if err != nil && !is(err, Denied) { // a cloud may deny ordinary members access to its records
			return nil, err
		} else if err == nil {
			out = recorded
		}
		for i := range recorded {
			if in, ok := known[out[i].ID]; ok {
				out[i].Instance = in
			} else { // deleted before Ringside saw it, so its owner is unknown
				c.finish(&out[i].Instance)
			}
		}
	}
	for i := range out {
		out[i].Ran = clip(out[i].Ran, period)
	}
	return slices.DeleteFunc(out, func(u Use) bool { return u.Ran == nil }), nil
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

// usage combines two kinds of nova record. The usage report gives each instance's lifetime,
// but includes the time it was off; the action log shows when it was off.
func (n *nova) usage(ctx context.Context, c *Client, period Span) (out []Use, err error) {
	const layout = "2006-01-02T15:04:05"
	query := url.Values{"start": {period.From.UTC().Format(layout)}, "end": {period.To.Add(time.Second).UTC().Format(layout)}, "detailed": {"1"}}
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
		if err := c.call(ctx, "read the usage", func(ctx context.Context) error {
			if len(out) > mostInstances {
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
			if life := (Span{novaTime(x.Started), cmp.Or(novaTime(x.Ended), period.To)}); !life.From.IsZero() {
				out = append(out, Use{Instance{ID: x.ID, Name: x.Name, Size: x.Flavor, Project: s.project.Name, State: Deleted}, []Span{life}, true})
			}
		}
		more = page.Links.more() && len(page.Usage.Servers) > 0
	}
	err = each(ctx, len(out), func(ctx context.Context, i int) error {
		events, err := c.History(ctx, out[i].ID)
		if is(err, NotFound) { // archived
			return nil
		}
		out[i].Ran = whileOn(out[i].Ran[0], events)
		return err
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// turnsOn records which of nova's actions turn an instance on, and which turn it off.
var turnsOn = map[string]bool{"start": true, "unshelve": true, "resume": true, "unpause": true, "restore": true, "reboot": true,
	"stop": false, "shelve": false, "suspend": false, "pause": false}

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
	// An unshelve or a rebuild resets the start time in the usage report, so use the creation
	// time instead.
	if n := len(events) - 1; n >= 0 && events[n].Action == "create" && life.From.Sub(events[n].At) > time.Hour {
		life.From, spans[0].From = events[n].At, events[n].At
	}
	return clip(spans, life)
}
