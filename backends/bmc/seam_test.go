package bmc

import (
	"testing"

	lab "ringside/backends/lab/bmc"
)

// bmclib adds no requests of its own.
func TestSeam(t *testing.T) {
	each(t, fast, func(t *testing.T, c *Controller, b *lab.BMC) {
		status(t, c)
		n := b.Counters()
		must(t, switchPower(soon(t), c.driver, TurnOn))
		if m := b.Counters(); m.Total() < n.Total()+2 || m.Total() > n.Total()+3 || m.Opened != 1 { // a read, the allowed types, and the command
			t.Errorf("from %+v to %+v", n, m)
		}
	})
}

func BenchmarkSeam(b *testing.B) {
	c, _ := one(b, fast, lab.Spec{})
	status(b, c)
	ctx := b.Context()
	b.Run("through bmclib", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			must(b, switchPower(ctx, c.driver, TurnOn))
		}
	})
	b.Run("direct", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			must(b, c.driver.power(ctx, TurnOn))
		}
	})
}
