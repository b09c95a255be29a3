package console

import (
	"strings"
	"testing"

	"ringside/actions"
	"ringside/backends/bmc"
	"ringside/backends/fleet"
	"ringside/views/power"
)

func TestPaletteNeverWidensATarget(t *testing.T) {
	t.Parallel()
	r := newRig(t, func(o *Options) {
		o.Fleet.Hosts = []fleet.Host{{Name: "sw021", IPs: []string{"192.0.2.21"}, BMC: &fleet.BMC{Address: "192.0.2.2"}}}
		o.Fleet.Units = []fleet.Unit{{Name: "swiftd", Hosts: []string{"sw021"}}}
		o.Systems = append(o.Systems, power.System(bmc.NewSet(&fleet.Fleet{})))
		o.Registry.Add(actions.Action{ID: "power.restart", Verb: "restart", Takes: fleet.KindHost, Menu: declaredMenu("power.restart")},
			actions.Action{ID: "units.restart", Verb: "restart", Takes: fleet.KindUnit})
	})
	r.tick()

	for query, want := range map[string]string{
		"restart sw021":          "reboot sw021",
		"restart 192.0.2.21":     "reboot sw021",
		"restart sw021/swiftd":   "restart sw021/swiftd",
		"hold sw021/swiftd":      "hold sw021/swiftd",
		"hold sw021.tokyo:9100":  "hold sw021",
		"restart tokyo-1/web":    "restart tokyo-1/web", // the selection
		"restart tokyo-1/we":     "",
		"restart sw021/":         "",
		"restart sw021/nginx":    "",
		"hold sw021/nginx":       "",
		"restart sw021:6200":     "",
		"restart sw021.osaka":    "",
		"restart swiftd@sw021":   "",
		"restart http://sw021/a": "",
	} {
		var offered []string
		for _, e := range newPalette(r.finder.entries(), query, r.finder.directEntries).found {
			if e.note == "action" {
				offered = append(offered, e.title)
			}
		}
		if got := strings.Join(offered, ", "); got != want {
			t.Errorf("%q offers %q, want %q", query, got, want)
		}
	}
}

func TestPlanWarnsOfHiddenMarks(t *testing.T) {
	t.Parallel()
	for _, hidden := range []bool{false, true} {
		r := newRig(t)
		page := r.nav.room().Screen.(*fakeScreen)
		page.hidden = []fleet.Target{{Kind: fleet.KindContainer, Name: "no target of the plan"}}
		if hidden {
			page.hidden = page.selection
		}

		r.press("X")
		p := r.dialogs.top().Overlay.(*planDialog).plan
		if typed := p.Confirm.Kind == actions.TypeOut; typed != hidden {
			t.Errorf("hidden %v: the confirmation is %+v, with the findings %+v", hidden, p.Confirm, p.Findings)
		}
		if hidden {
			r.sees("hidden by the filter")
		}
	}
}
