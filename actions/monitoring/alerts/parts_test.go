package alerts_test

import (
	"maps"
	"testing"

	"ringside/actions/monitoring/alerts"
	"ringside/actions/problem"
	"ringside/backends/bmc/bmcstate"
)

func TestAFurtherFailedPartIsNews(t *testing.T) {
	const id = "bmc/health/h00"
	drive := func(bay, serial string, health bmcstate.Health) bmcstate.Fault {
		return bmcstate.Fault{Label: "drive " + bay, Text: "drive " + bay + ": " + string(health), Kind: "drive", Serial: serial, Health: health}
	}
	dead, failing := drive("11", "A", bmcstate.Critical), drive("2", "B", bmcstate.Warning)
	pulled := dead
	pulled.Text = "drive 11: missing"
	renamed := drive("Bay 12", "A", bmcstate.Critical)
	renamed.Key = dead.Label
	rebuilding := drive("2", "C", bmcstate.Warning)
	rebuilding.Text = "drive 2: rebuilding"
	sensor := bmcstate.Fault{Label: "HDD", Text: "HDD: Drive Fault", Watches: "drive", Health: bmcstate.Critical}

	for name, c := range map[string]struct {
		then             []bmcstate.Fault
		upgraded, isNews bool
	}{
		"one is repaired":           {then: []bmcstate.Fault{dead}},
		"one is pulled":             {then: []bmcstate.Fault{pulled, failing}},
		"one gets a better name":    {then: []bmcstate.Fault{renamed, failing}},
		"renamed by an upgrade":     {then: []bmcstate.Fault{renamed, failing}, upgraded: true},
		"a replacement rebuilds":    {then: []bmcstate.Fault{dead, rebuilding}},
		"a third fails":             {then: []bmcstate.Fault{dead, failing, drive("1", "C", bmcstate.Warning)}, isNews: true},
		"a namesake fails":          {then: []bmcstate.Fault{dead, failing, drive("2", "", bmcstate.Warning)}, isNews: true},
		"the failing one dies":      {then: []bmcstate.Fault{dead, drive("2", "B", bmcstate.Critical)}, isNews: true},
		"a replacement is dead":     {then: []bmcstate.Fault{drive("11", "C", bmcstate.Critical)}, isNews: true},
		"the same after an upgrade": {then: []bmcstate.Fault{dead, failing, sensor}, upgraded: true},
		"a third after an upgrade":  {then: []bmcstate.Fault{dead, failing, drive("1", "C", bmcstate.Warning)}, upgraded: true, isNews: true},
	} {
		s := newSite()
		s.failed = []bmcstate.Fault{dead, failing}
		s.settle()
		s.acknowledge(s.snap.Problems[0])
		before := s.tracker.Firing[id]
		if c.upgraded {
			s.known.Acks[0].Members = map[string]bool{id: true}
			before.Members = map[string]alerts.Member{id: before.Members[id]}
		}

		s.failed = c.then
		s.settle()
		unacknowledged := s.snap.Problems[0].Acked == ""
		relabelled := !maps.Equal(before.Labels, s.tracker.Firing[id].Labels)
		audible := len(s.batch.Quiet) == 0
		if unacknowledged != c.isNews || relabelled != c.isNews || audible != c.isNews {
			t.Errorf("%s: unacknowledged %t, new labels %t, audible %t; want all %t", name, unacknowledged, relabelled, audible, c.isNews)
		}
	}
}

func TestAPartIsAcknowledgedFromWhereItCannotBeRead(t *testing.T) {
	s := newSite()
	s.failed = []bmcstate.Fault{{Label: "drive 1", Text: "drive 1: critical", Kind: "drive", Serial: "A", Health: bmcstate.Critical}}
	s.settle()

	p := s.snap.Problems[0]
	s.acknowledge(problem.Recall(p.ID, p.System, p.Severity, p.Subject, p.Text))
	if s.settle(); len(s.batch.Quiet) != 1 {
		t.Errorf("got the silences %v, want one", s.batch.Quiet)
	}
}
