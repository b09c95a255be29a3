package services

import (
	"fmt"

	"ringside/actions/monitoring/rules/endpointrules"
	"ringside/actions/reading/deployed"
	"ringside/backends/base/human"
	"ringside/backends/endpoint"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/summary"
)

// The cells of a service's row on Home.
const (
	homeRelease = iota + 1
	homeStatus
	homeRates
)

// sparkCells is the width of the graph in such a row.
const sparkCells = 20

// newSmallPane returns the pane of a small site: each service's release and traffic, and below them its
// sites and its backup. It rewords the rows of the usual pane.
func newSmallPane(read func(screen.Snapshot) summary.Content) *screen.HomePane {
	columns := []kit.Column{
		{Min: 1, Want: 1},
		{Min: 6, Want: 18, Middle: true},
		{Min: 12, Want: 28, Clauses: true},
		{Min: sparkCells, Want: 44, Flex: true, Clauses: true},
		{Min: 20, Want: 21, Right: true},
	}

	return &screen.HomePane{Pane: summary.Pane{Good: 3, Whole: true, Leads: true, Columns: columns}, Read: func(s screen.Snapshot) summary.Content {
		c := read(s)
		for i := range c.Rows {
			describeForSmallSite(&c.Rows[i], &s, &s.Services[i])
		}
		return c
	}}
}

// describeForSmallSite keeps the status of a service that is unhealthy.
func describeForSmallSite(r *summary.Row, s *screen.Snapshot, svc *deployed.Service) {
	r.Details = listSitesAndBackup(s, svc)
	seen := svc.LiveWhereRead()
	if seen == "" {
		return
	}

	live := svc.Colour(seen)
	release, _ := live.Release()
	r.Drawn = summary.Drawn{}
	r.Cells[homeRelease] = "no release"
	if !live.Empty() {
		r.Cells[homeRelease] = release.Name() + ", " + human.Relative(release.At, s.Now)
	}

	switch {
	case svc.Headless():
	case live.Rate.Known && live.Rate.Errors == 0 && r.Sign == summary.Bad: // a proxy may not count its own error pages
		r.Cells[homeRates] = rate(live.Rate.Requests) + " req/s"
	case live.Rate.Known:
		r.Cells[homeRates] = fmt.Sprintf("%s req/s  %s err/s", rate(live.Rate.Requests), rate(live.Rate.Errors))
	default:
		r.Cells[homeRates] = "traffic unknown"
	}

	if hour := readLastHour(s, svc); hour.hasTraffic() && r.Sign == summary.Good {
		r.Cells[homeStatus] = ""
		r.Drawn = summary.Drawn{At: homeStatus, Text: func(t *kit.Theme, _ int) string { return t.BarRow(hour.listBars(t, sparkCells)) }}
	}
}

// listSitesAndBackup returns what is known of the service's first site, and of its backup.
func listSitesAndBackup(s *screen.Snapshot, svc *deployed.Service) (details []string) {
	if sites := endpointrules.SitesOf(s.Fleet, svc.Name); len(sites) > 0 {
		details = describeSite(s, sites[0])
	}

	switch backup := DescribeLastBackup(*svc, s.Now); backup {
	case "":
	case "none":
		details = append(details, "no backup")
	default:
		details = append(details, "backup "+backup)
	}
	return details
}

func describeSite(s *screen.Snapshot, site endpoint.Target) []string {
	report, entry := endpoint.Latest(s.State, site)
	switch {
	case report == nil, entry.Err != nil, len(report.Addresses) == 0:
		return []string{site.Name}
	case report.Level() == endpoint.Critical:
		return []string{site.Name + " fails"}
	}

	leg := report.Addresses[0].Main()
	details := []string{site.Name}
	if leg.Answered() {
		details[0] += fmt.Sprintf(" %.0f ms", float64(leg.FirstByte))
	}
	if leg.Certificate != nil {
		details = append(details, "certificate "+human.Rounded(leg.Certificate.Ends().Sub(s.Now)))
	}
	return details
}
