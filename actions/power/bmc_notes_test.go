package power_test

import (
	"strings"
	"testing"

	"ringside/actions"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
)

func TestAPlanSaysWhatWentWrongWithItsBMC(t *testing.T) {
	late := bmc.Notes{Unanswered: []string{"the self-test"}, Why: "late", Gap: bmcstate.GapTime}
	unpinned := bmc.Notes{Unanswered: []string{"the self-test"}, Gap: bmcstate.GapUnpinned}
	for _, c := range []struct {
		verb  string
		notes bmc.Notes
		want  string
	}{
		{"force", bmc.Notes{IsUpdating: true}, "block bmc sw001: its BMC is updating firmware"},
		{"reset-bmc", bmc.Notes{IsUpdating: true}, "block bmc sw001: its BMC is updating firmware"},
		{"identify", bmc.Notes{IsUpdating: true}, ""},
		{"cycle", late, "warn bmc sw001: the self-test: late"},
		{"reset-bmc", late, "note bmc sw001: not checked: the self-test: late"},
		{"force", unpinned, "note bmc sw001: not checked: the self-test: Redfish's certificate is not trusted"},
		{"force", bmc.Notes{WorkedAround: []string{"using Redfish"}}, "note bmc sw001: using Redfish"},
		{"force", bmc.Notes{}, ""},
	} {
		r := newRig(t, t.TempDir(), 1, bmcstate.On)
		r.bmcs["sw001"].notes = c.notes
		got := said(r.build(t, c.verb, nil, r.hosts()...).Findings)
		if !strings.Contains(got, c.want) || (c.want == "" && strings.Contains(got, " bmc ")) {
			t.Errorf("%s with %+v: got %q, want %q", c.verb, c.notes, got, c.want)
		}
	}
}

func TestAPlanRetriesALoginOnlyIfAsked(t *testing.T) {
	r := newRig(t, t.TempDir(), 1, bmcstate.On)
	for _, c := range []struct {
		verb string
		args actions.Args
		want bmc.PlanNeeds
	}{
		{"cycle", nil, bmc.PlanNeeds{IsHurried: true}},
		{"cycle", actions.Args{"retry-login": "true"}, bmc.PlanNeeds{IsHurried: true, RetriesLogin: true}},
		{"boot", actions.Args{"device": "pxe"}, bmc.PlanNeeds{}},
	} {
		r.build(t, c.verb, c.args, r.hosts()...)
		if got := r.bmcs["sw001"].needs; got != c.want {
			t.Errorf("%s %v: got %+v, want %+v", c.verb, c.args, got, c.want)
		}
	}
}
