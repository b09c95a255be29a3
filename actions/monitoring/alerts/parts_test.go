package alerts_test

import (
	"maps"
	"testing"

	"ringside/actions/monitoring/alerts"
	"ringside/actions/planning/impact"
	"ringside/backends/bmc"
)

func TestAFurtherFailedPartIsNews(t *testing.T) {
	const id = "bmc/health/h00"
	drive := func(bay, serial string, health bmc.Health) bmc.Fault {
		return bmc.Fault{Label: "drive " + bay, Text: "drive " + bay + ": " + string(health), Kind: "drive", Serial: serial, Health: health}
	}
	dead, failing := drive("11", "A", bmc.Critical), drive("2", "B", bmc.Warning)
	pulled := dead
	pulled.Text = "drive 11: missing"
	renamed := drive("Bay 12", "A", bmc.Critical)
	renamed.Key = dead.Label
	rebuilding := drive("2", "C", bmc.Warning)
	rebuilding.Text = "drive 2: rebuilding"
	sensor := bmc.Fault{Label: "HDD", Text: "HDD: Drive Fault", Watches: "drive", Health: bmc.Critical}

	for name, c := range map[string]struct {
		then             []bmc.Fault
		upgraded, isNews bool
	}{
		"one is repaired":           {then: []bmc.Fault{dead}},
		"one is pulled":             {then: []bmc.Fault{pulled, failing}},
		"one gets a better name":    {then: []bmc.Fault{renamed, failing}},
		"renamed by an upgrade":     {then: []bmc.Fault{renamed, failing}, upgraded: true},
		"a replacement rebuilds":    {then: []bmc.Fault{dead, rebuilding}},
		"a third fails":             {then: []bmc.Fault{dead, failing, drive("1", "C", bmc.Warning)}, isNews: true},
		"a namesake fails":          {then: []bmc.Fault{dead, failing, drive("2", "", bmc.Warning)}, isNews: true},
		"the failing one dies":      {then: []bmc.Fault{dead, drive("2", "B", bmc.Critical)}, isNews: true},
		"a replacement is dead":     {then: []bmc.Fault{drive("11", "C", bmc.Critical)}, isNews: true},
		"the same after an upgrade": {then: []bmc.Fault{dead, failing, sensor}, upgraded: true},
		"a third after an upgrade":  {then: []bmc.Fault{dead, failing, drive("1", "C", bmc.Warning)}, upgraded: true, isNews: true},
	} {
		s := newSite()
		s.failed = []bmc.Fault{dead, failing}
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
	s.failed = []bmc.Fault{{Label: "drive 1", Text: "drive 1: critical", Kind: "drive", Serial: "A", Health: bmc.Critical}}
	s.settle()

	p := s.snap.Problems[0]
	s.acknowledge(impact.Recall(p.ID, p.System, p.Severity, p.Subject, p.Text))
	if s.settle(); len(s.batch.Quiet) != 1 {
		t.Errorf("got the silences %v, want one", s.batch.Quiet)
	}
}
