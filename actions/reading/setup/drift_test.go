package setup

import (
	"errors"
	"slices"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

func TestDrift(t *testing.T) {
	r, b := emptyHosts("h[1-2]"), &Baseline{}
	f := &fleet.Fleet{Hosts: hostsOf(r), HostsFrom: []fleet.HostsFrom{{}}}
	expect := func(when string, want ...string) {
		t.Helper()
		var got []string
		for _, d := range b.Advance(f, r) {
			got = append(got, d.Kind+" "+d.Hosts+" "+d.What)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", when, got, want)
		}
	}

	r[1].HasBMC, r[1].Facts.Services.Known = true, true
	expect("at first", "appeared h2 a BMC; add bmc: to the host")
	expect("left out on purpose")

	const newEngine = "appeared h1 a Docker engine; add to engines: - {hosts: h1}"
	r[0].Sockets, r[0].Facts.Addresses = []survey.Socket{{Path: usualSocket}}, []string{"10.0.0.1"}
	r[1].Facts.Services.Items = []survey.Service{{Name: "backup", Active: "active", Nature: survey.Job}, {Name: "queue", Active: "active", Nature: survey.Daemon}}
	expect("installed", newEngine)
	expect("not yet in the file", newEngine)
	f.Engines = []fleet.Engine{{Name: "other-name", Address: "tcp://10.0.0.1:2376"}}
	expect("in the file")

	r[0].Sockets, r[0].Err = nil, errors.New("no answer")
	r[1].Facts.Services = survey.Listing[survey.Service]{Failed: true}
	expect("unknown is not gone", "not compared h1 no answer", "not compared h2 units, because systemd does not answer")

	r[0].Err, r[1].Facts.Services = nil, survey.Listing[survey.Service]{Known: true}
	expect("removed", "gone h1 a Docker engine")
	r[1].Facts.Inactive.Items = []survey.InactiveUnit{{Name: "queue"}}
	expect("stopped", "gone h1 a Docker engine", "stopped h2 unit queue is enabled, but does not run; if that is intended: systemctl disable queue")
	f.Hosts[1].SSH, r = nil, r[:1]
	b.ListHasGaps = true
	expect("its file cannot be parsed", "gone h1 a Docker engine")
	b.ListHasGaps = false
	expect("only its BMC is left in the file", "gone h2 no longer listed with an SSH login", "gone h1 a Docker engine")

	r[0].Facts.Marker, r[0].Facts.Units = "host=h9", []survey.Unit{{Name: "mailer", Load: "not-found"}}
	for range 2 {
		expect("the file is wrong", "differs h1 marker says host=h9, should be h1", "gone h1 a Docker engine", "gone h1 unit mailer is not installed; remove it from units:")
	}
}
