package waves

import (
	"fmt"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/traffic"
	"ringside/views/kit"
	"ringside/views/screen"
)

// meter adds up what users have noticed while this console has watched a run: the responses that
// the proxies of all services count, and the partitions of all clusters.
type meter struct {
	since time.Time
	late  bool // the run began earlier

	last             map[[3]string]traffic.Side // by service, proxy and colour
	requests, failed int64
	uncounted        bool // some responses were not seen

	clusters      bool
	below, atMost int // the most partitions that were, or may have been, below quorum at once
	unread        bool
}

// lateAfter is how long after its start a run still counts as watched throughout.
const lateAfter = 10 * time.Second

func (m *meter) take(run actions.RunRecord, s *screen.Snapshot) {
	if m.last == nil {
		m.since, m.late, m.last = s.Now, s.Now.Sub(run.Created) > lateAfter, map[[3]string]traffic.Side{}
	}
	for _, svc := range s.Services {
		for _, p := range svc.Proxies {
			if p.View == nil || p.View.Uncounted() != "" {
				m.uncounted = true
				continue
			}
			m.count([3]string{svc.Name, p.Name, "blue"}, p.View.Blue)
			m.count([3]string{svc.Name, p.Name, "green"}, p.View.Green)
		}
	}
	below, atMost := 0, 0
	for _, c := range s.Clusters {
		m.clusters, m.unread = true, m.unread || c.Rings == nil
		for _, p := range c.Policies {
			below, atMost = below+p.Figures.AtLeast.BelowQuorum, atMost+p.Figures.AtMost.BelowQuorum
		}
	}
	m.below, m.atMost = max(m.below, below), max(m.atMost, atMost)
}

func (m *meter) count(key [3]string, now traffic.Side) {
	last, known := m.last[key]
	m.last[key] = now
	if !known || now.Requests < 0 || last.Requests < 0 {
		return
	}
	if now.Requests < last.Requests { // the proxy has restarted, and lost what it had counted since
		last, m.uncounted = traffic.Side{}, true
	}
	m.requests += now.Requests - last.Requests
	m.failed += max(0, now.Errors-last.Errors)
}

// line says what users have noticed, and what that rests on.
func (m *meter) line(t *kit.Theme) (left, right string) {
	var parts []string
	switch {
	case m.failed > 0:
		parts = append(parts, t.Bad.Paint(t.Glyph.Bad+" "+human.Count(m.failed, "failed request")))
	case m.uncounted:
		parts = append(parts, t.Unknown.Paint(t.Glyph.Unknown+" user errors not fully checked"))
	case len(m.last) > 0:
		parts = append(parts, t.Strong.Paint("0 failed requests"))
	}
	switch {
	case m.below > 0:
		parts = append(parts, t.Bad.Paint(t.Glyph.Bad+" "+human.Count(m.below, "partition")+" fell below quorum"))
	case m.unread:
		parts = append(parts, t.Unknown.Paint(t.Glyph.Unknown+" partitions not checked"))
	case m.atMost > 0:
		parts = append(parts, t.Unknown.Paint(fmt.Sprintf("%s up to %d partitions below quorum", t.Glyph.Unknown, m.atMost)))
	case m.clusters:
		parts = append(parts, t.Strong.Paint("0 partitions below quorum"))
	}
	if len(m.last) > 0 {
		right = human.Count(m.requests, "request")
	}
	if m.late && parts != nil {
		right = strings.TrimSpace(right + " since " + m.since.Local().Format("15:04"))
	}
	return strings.Join(parts, " "+t.Glyph.Bullet+" "), right
}
