package lab

import (
	"errors"
	"time"

	"ringside/backends/lab/bmc"
)

// bmcTroubles lists the faults a presenter can inject into the demo's BMCs and hosts.
var bmcTroubles = []struct {
	host, id, title string
	set             func(b *bmc.BMC, on bool) error
}{
	{"sw023", "silence", "silence the BMC of sw023", fault(bmc.Silent)},
	{"sw028", "refuse", "close the BMC port of sw028", fault(bmc.Refused)},
	{"sw034", "sessions", "use up all BMC sessions of sw034", fault(bmc.SessionsFull)},
	{"sw046", "password", "change the BMC password of sw046", fault(bmc.WrongPassword)},
	{"sw075", "certificate", "give the BMC of sw075 an untrusted certificate", fault(bmc.UnknownCA)},
	{"sw056", "slow", "delay BMC responses from sw056 by 3 s", func(b *bmc.BMC, on bool) error {
		d := time.Duration(0)
		if on {
			d = 3 * time.Second
		}
		b.Slow(d)
		return nil
	}},
	{"sw067", "restart", "restart the BMC of sw067", func(b *bmc.BMC, _ bool) error {
		b.Restart(0)
		return nil
	}},
	{"sw070", "starting", "make the BMC of sw070 report that it is starting", fault(bmc.Starting)},
	{"sw081", "stuck", "make sw081 ignore power commands", fault(bmc.Stuck)},
	{"sw086", "deaf", "make sw086 ignore shutdown requests", fault(bmc.NeverSoftOff)},
	{"sw094", "fan", "stop a fan in sw094", fault(bmc.FanFault)},
	{"sw097", "supply", "fail a power supply in sw097", fault(bmc.SupplyFault)},
	{"sw054", "cut", "cut power to sw054, or turn it back on", func(b *bmc.BMC, on bool) error {
		if on {
			b.Cut()
		} else {
			b.Press()
		}
		return nil
	}},
}

func fault(f bmc.Fault) func(*bmc.BMC, bool) error {
	return func(b *bmc.BMC, on bool) error { return b.Set(f, on) }
}

func (l *Lab) bmcFaults() []Fault {
	var out []Fault
	for _, t := range bmcTroubles {
		if b := l.BMC(t.host); b != nil {
			out = append(out, l.toggle(t.id+"/"+t.host, t.title, func(on bool) error { return t.set(b, on) }))
		}
	}
	if all := l.bmcs.All(); len(all) > 2 {
		out = append(out, l.toggle("silence/third", "silence every third BMC", func(on bool) (err error) {
			for i := 2; i < len(all); i += 3 {
				err = errors.Join(err, all[i].Set(bmc.Silent, on))
			}
			return err
		}))
	}
	return out
}
