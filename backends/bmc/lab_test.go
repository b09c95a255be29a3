package bmc

import (
	"fmt"
	"testing"

	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	lab "ringside/backends/lab/bmc"
)

// bmcs holds a lab and the controllers for its hosts.
type bmcs struct {
	*lab.BMCs
	*Set
}

// Hosts returns the lab's hosts, with patience as their timeout.
func (l bmcs) Hosts() []fleet.Host {
	hosts := l.BMCs.Hosts()
	for _, h := range hosts {
		h.BMC.Timeout = patience
	}
	return hosts
}

// start starts a lab with no spontaneous events. speed is the simulation speed for
// requested actions.
func start(t testing.TB, speed float64, hosts ...lab.Spec) bmcs {
	t.Helper()
	l, err := lab.Start(lab.Options{Hosts: hosts, Seed: 7, Speed: speed})
	must(t, err)
	s := NewSet(&fleet.Fleet{Hosts: bmcs{BMCs: l}.Hosts(), Credentials: l.Credentials()})
	t.Cleanup(func() {
		s.Close()
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	})
	return bmcs{l, s}
}

// one starts a one-host lab and returns both ends of its BMC connection.
func one(t testing.TB, speed float64, spec lab.Spec) (*Controller, *lab.BMC) {
	t.Helper()
	if spec.Name == "" {
		spec.Name = "sw001"
	}
	l := start(t, speed, spec)
	return l.Set.All()[0], l.BMCs.All()[0]
}

// kinds lists the BMCs that every operator-level test runs against.
var kinds = []lab.Spec{
	{Name: "ipmi17", Protocol: lab.IPMI, Suites: []int{17}},
	{Name: "ipmi3", Protocol: lab.IPMI, Suites: []int{3}},
	{Name: "redfish1", Protocol: lab.Redfish, Model: 1},
	{Name: "redfish2", Protocol: lab.Redfish, Model: 2},
	{Name: "redfish3", Protocol: lab.Redfish, Model: 3},
}

// each runs a test against every kind of BMC.
func each(t *testing.T, speed float64, test func(*testing.T, *Controller, *lab.BMC)) {
	for _, k := range kinds {
		t.Run(k.Name, func(t *testing.T) {
			t.Parallel()
			c, b := one(t, speed, k)
			test(t, c, b)
		})
	}
}

func redfishOnly(c *Controller) bool { return c.host.BMC.Driver == "redfish" }

func status(t testing.TB, c *Controller) *bmcstate.Facts {
	t.Helper()
	f, err := c.Status(soon(t))
	must(t, err)
	return f
}

// becomes waits for a power state.
func becomes(t testing.TB, c *Controller, want bmcstate.Power) {
	t.Helper()
	until(t, fmt.Sprintf("%s is %s", c.Host().Name, want), func() bool { return status(t, c).Power == want })
}

// trouble returns the error that a call failed with.
func trouble(t testing.TB, err error) *fleet.Error {
	t.Helper()
	e, ok := err.(*fleet.Error)
	if !ok {
		t.Fatalf("the error is %T: %v", err, err)
	}
	return e
}
