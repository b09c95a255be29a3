package whyview

import (
	"time"

	"ringside/actions/graphs"
	"ringside/actions/store/series"
)

// Row is one finding in JSON.
type Row struct {
	Kind    string     `json:"kind"` // problem, requests, change, locks, pattern, graph, swift_time, swift_errors or swift_disk
	Subject string     `json:"subject"`
	Text    string     `json:"text"`
	At      *time.Time `json:"at"` // when it began; null: unknown
	Run     string     `json:"run"`
	Count   int        `json:"count"`
	Before  float64    `json:"before"` // in unit
	After   float64    `json:"after"`
	Unit    string     `json:"unit"`
}

// ListRows returns all findings, in the order of the page.
func (s Sheet) ListRows() (rows []Row) {
	r := s.Report
	for _, t := range r.Troubles {
		rows = append(rows, Row{Kind: "problem", Subject: t.Subject, Text: s.tell(t.Text), At: ifKnown(t.Since)})
	}
	if x := r.Traffic; x.Failed > 0 && s.describeTraffic() != "" {
		rows = append(rows, Row{Kind: "requests", Subject: x.Log, Text: s.describeTraffic(), Count: x.Failed})
	}
	for _, c := range r.Changes {
		rows = append(rows, Row{Kind: "change", Text: s.tell(c.Text), At: &c.At, Run: c.Run})
	}
	for _, l := range r.Locks {
		rows = append(rows, Row{Kind: "locks", Subject: l.Of.String(), Text: s.describeLock(l), Count: l.Waiting})
	}
	for _, t := range r.Timings {
		rows = append(rows, Row{Kind: "swift_time", Text: t.Method, Count: t.Requests, Before: t.Before.Seconds(), After: t.Since.Seconds(), Unit: string(series.Seconds)})
	}
	for _, b := range r.Blames {
		rows = append(rows, Row{Kind: "swift_errors", Subject: b.Node, Text: b.Disks[0], At: &b.First, Count: b.Errors})
	}
	for _, rank := range r.Outliers {
		rows = append(rows, Row{Kind: "swift_disk", Subject: rank.Target().Name(), Text: rank.Part, Before: rank.Median, After: rank.Mean, Unit: string(series.Seconds)})
	}
	for _, n := range r.News {
		perHour := float64(n.Count) / r.Until.Sub(r.Start).Hours()
		rows = append(rows, Row{Kind: "pattern", Subject: n.Log.Name, Text: n.Text, At: &n.First, Count: n.Count, Before: n.HourBefore, After: perHour, Unit: "per_hour"})
	}
	for _, m := range r.Moves {
		subject := graphs.Target{Subject: m.Subject}.Name()
		rows = append(rows, Row{Kind: "graph", Subject: subject, Text: m.Metric.Name, Before: m.Before, After: m.After, Unit: string(m.Metric.Unit)})
	}
	return rows
}

func ifKnown(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}
