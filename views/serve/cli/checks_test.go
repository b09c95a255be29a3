package cli

import (
	"strings"
	"testing"

	"ringside/backends/fleet"
)

func TestCheckNotesASiteThatIsMonitoredOnlyAtItsHealthPage(t *testing.T) {
	for name, c := range map[string]struct {
		gate      string
		endpoints []fleet.Endpoint
		wantsNote bool
	}{
		"a health page":        {gate: "/up", wantsNote: true},
		"another site's home":  {gate: "/up", endpoints: []fleet.Endpoint{{Name: "blog", URL: "https://blog.example/"}}, wantsNote: true},
		"the advice, followed": {gate: "/up", endpoints: []fleet.Endpoint{{Name: "home", URL: "https://shop.example/"}}},
		"a gate at home":       {gate: "/"},
	} {
		shop := fleet.Service{Name: "shop", Gate: fleet.Gate{Path: c.gate}, Traffic: []fleet.Traffic{{URL: "https://shop.example"}}}
		f := &fleet.Fleet{Services: []fleet.Service{shop}}
		fleet.Endpoints.Set(f, c.endpoints...)

		got := describeUnwatchedHomePage(f, shop)
		if (got != "") != c.wantsNote || (c.wantsNote && !strings.Contains(got, " https://shop.example/ ")) {
			t.Errorf("%s: got %q, want a note with the home page's URL: %v", name, got, c.wantsNote)
		}
	}
}
