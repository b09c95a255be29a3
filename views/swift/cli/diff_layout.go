package cli

import (
	"slices"

	"ringside/actions/planning/impact"
	"ringside/backends/swift"
	"ringside/backends/swift/ring"
)

// outageRow is the worst loss of one node, zone or region, under each ring.
type outageRow struct {
	Tier string      `json:"tier"`
	Old  ring.Outage `json:"old"`
	New  ring.Outage `json:"new"`
}

// judgeLayouts judges the new rings as the plan of a ring change does. It completes the rows, and
// returns the lines for people. outlook may be nil.
func judgeLayouts(rows []DiffRow, pairs []ringPair, outlook *swift.Outlook) (lines []string) {
	var cluster *swift.Overview
	var forecast swift.Forecast
	if outlook != nil {
		var rings []ring.Named
		for _, p := range pairs {
			rings = append(rings, p.new)
		}
		cluster = outlook.After
		forecast = outlook.Forecast(rings)
		lines = append(lines, impact.DescribeForecast(forecast))
	}

	for i, p := range pairs {
		row, old := &rows[i], p.new
		old.Ring = p.old
		before, after := old.Tolerance(nil), p.new.Tolerance(nil)
		for tier, noun := range ring.Tiers {
			row.Outages = append(row.Outages, outageRow{Tier: noun, Old: before[tier], New: after[tier]})
		}

		row.Worse = []string{}
		if setbacks := impact.FindSetbacks(before, after); setbacks != nil {
			row.Worse = append(row.Worse, setbacks[0].Describe(cluster))
		}
		isElsewhere := func(f swift.Fill) bool {
			return !slices.ContainsFunc(f.Disk.In, func(m swift.Member) bool { return m.Ring == row.Ring })
		}
		if full := slices.DeleteFunc(impact.FindOverfilled(forecast), isElsewhere); len(full) > 0 && row.Moved > 0 {
			row.Worse = append(row.Worse, impact.DescribeOverfilled(full))
		}

		if before != after {
			lines = append(lines, row.Ring+": "+impact.DescribeTolerance(before, after))
		}
		for _, text := range row.Worse {
			lines = append(lines, row.Ring+": worse: "+text)
		}
	}
	return lines
}
