package cli

import (
	"encoding/json"

	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// adviceList is the advice of a row. Without any it is an empty list, since null means unknown.
type adviceList []*advice.Advice

func (l adviceList) MarshalJSON() ([]byte, error) { return json.Marshal(advice.List(l...)) }

// settleLine returns the command that brings the proxies of a service into line.
func (a *App) settleLine(service string) string {
	return advice.Action("service.settle", fleet.Target{Kind: fleet.KindService, Name: service}).Line(a.SameFleet())
}
