//go:build linux

package stored

import (
	"maps"
	"math"
	"time"
)

const costsOf = "cost --by instance --month "

// compareCosts is compareListings for the costs of the last two days, which may lie in two months.
func (w *world) compareCosts(s state) {
	now := time.Now().UTC()
	got := map[string]costs{}
	for _, month := range []time.Time{now.AddDate(0, 0, -now.Day()), now} {
		w.addCosts(got, s, w.rows("", costsOf+month.Format("2006-01")))
	}
	want := map[string]costs{}
	for _, rows := range s.Saw {
		w.addCosts(want, s, rows)
	}

	// Each listing rounds its hours, and one instance keeps running.
	slack := 0.02 + time.Since(now).Hours()
	isClose := func(a, b costs) bool {
		return math.Abs(a.hours-b.hours) <= slack && math.Abs(a.observed-b.observed) <= slack && math.Abs(a.cost-b.cost) <= slack*b.cost/b.hours
	}
	if len(want) == 0 || !maps.EqualFunc(got, want, isClose) {
		w.t.Errorf("the costs are %+v, want %+v", got, want)
	}
}

type costs struct{ hours, observed, cost float64 }

// addCosts adds up the rows that differ only in their month and their amounts.
func (w *world) addCosts(sums map[string]costs, s state, rows []map[string]any) {
	for _, row := range rows {
		item := maps.Clone(row["items"].([]any)[0].(map[string]any))
		delete(item, "hours")
		instance := w.comparable(s, []any{row["name"], row["unit"], row["instances"], item})

		sum := sums[instance]
		sum.hours += row["hours"].(float64)
		sum.observed += row["observed_hours"].(float64)
		sum.cost += row["cost"].(float64)
		sums[instance] = sum
	}
}
