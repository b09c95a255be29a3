package instances

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"ringside/backends/cloud"
	"ringside/backends/fleet"
)

// CostRow is the cost of one owner, project, cloud or instance in one unit.
type CostRow struct {
	Month     string     `json:"month"`
	Name      string     `json:"name"` // "" for instances without an owner
	Instances int        `json:"instances"`
	Hours     float64    `json:"hours"`
	Observed  float64    `json:"observed_hours"` // the part of Hours that is not from a cloud's records
	Cost      *float64   `json:"cost"`           // null for sizes without a price
	Unit      string     `json:"unit"`
	Items     []CostItem `json:"items"`
}

// CostItem is one instance's part of a CostRow.
type CostItem struct {
	Cloud   string       `json:"cloud"`
	ID      string       `json:"id"`
	Name    string       `json:"name"`
	Owner   string       `json:"owner"`
	Project string       `json:"project"`
	Size    string       `json:"size"`
	PerHour *float64     `json:"per_hour"` // null without a price
	Hours   float64      `json:"hours"`
	Ran     []cloud.Span `json:"ran"`
}

// CostKeys are the ways to group costs.
var CostKeys = map[string]func(CostItem) string{
	"owner":    func(x CostItem) string { return x.Owner },
	"project":  func(x CostItem) string { return x.Project },
	"cloud":    func(x CostItem) string { return x.Cloud },
	"instance": func(x CostItem) string { return x.Cloud + "/" + x.Name },
}

// CostRows totals usage, grouped by one of CostKeys. Different units are never added
// together.
func CostRows(f *fleet.Fleet, uses map[string][]cloud.Use, month, by string) (rows []*CostRow) {
	key, at := CostKeys[by], map[string]*CostRow{}
	for _, c := range fleet.Clouds.Of(f) {
		for _, u := range uses[c.Name] {
			price, unit, priced := cloud.Price(f, c.Name, u.Size)
			item := CostItem{c.Name, u.ID, u.Name, u.Owner, u.Project, u.Size, nil, math.Round(u.Hours()*100) / 100, u.Ran}
			id := fmt.Sprintf("%q %q %v", strings.ToLower(key(item)), unit, priced) // as in filters
			if priced {
				item.PerHour = &price
			}
			if by == "instance" { // several instances may share a name
				id += u.ID
			}
			r := at[id]
			if r == nil {
				if r = (&CostRow{Month: month, Name: key(item), Unit: unit}); priced {
					r.Cost = new(float64)
				}
				at[id], rows = r, append(rows, r)
			}
			r.Instances, r.Hours, r.Items = r.Instances+1, tidy(r.Hours+item.Hours), append(r.Items, item)
			if !u.Recorded {
				r.Observed = tidy(r.Observed + item.Hours)
			}
			if priced {
				*r.Cost = tidy(*r.Cost + price*item.Hours)
			}
		}
	}
	slices.SortStableFunc(rows, func(a, b *CostRow) int {
		none := new(-1.0)
		return cmp.Or(cmp.Compare(*cmp.Or(b.Cost, none), *cmp.Or(a.Cost, none)), cmp.Compare(a.Name, b.Name))
	})
	return rows
}

// tidy removes floating-point rounding errors.
func tidy(n float64) float64 { return math.Round(n*1e6) / 1e6 }
