package bmc

import (
	"maps"
	"sync"
	"sync/atomic"
)

// Counters counts a BMC's requests since the lab started.
type Counters struct {
	Datagrams   int            // UDP datagrams received, including dropped ones
	Connections int            // TCP connections
	Commands    map[string]int // keyed by IPMI command name, or Redfish method and path
	Cuts        int            // IPMI requests to power down or to cycle
	Opened      int            // sessions opened, in both protocols
	Closed      int            // sessions closed by the client
	Lost        int            // sessions lost to an idle timeout or restart
	Open        int            // sessions currently open
}

// Total returns the total number of commands.
func (c Counters) Total() (n int) {
	for _, k := range c.Commands {
		n += k
	}
	return n
}

type counters struct {
	datagrams   atomic.Int64
	connections atomic.Int64
	cuts        atomic.Int64

	mu                   sync.Mutex
	commands             map[string]int
	opened, closed, lost int
}

func (c *counters) command(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.commands == nil {
		c.commands = map[string]int{}
	}
	c.commands[name]++
}

func (c *counters) add(what *int, n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	*what += n
}

// Counters returns the BMC's counters.
func (b *BMC) Counters() Counters {
	b.mu.Lock()
	if b.line != nil {
		b.line.forgetIdle()
	}
	b.mu.Unlock()
	c := &b.count
	c.mu.Lock()
	defer c.mu.Unlock()
	return Counters{
		Datagrams: int(c.datagrams.Load()), Connections: int(c.connections.Load()), Commands: maps.Clone(c.commands),
		Cuts: int(c.cuts.Load()), Opened: c.opened, Closed: c.closed, Lost: c.lost, Open: c.opened - c.closed - c.lost,
	}
}

// Counters returns the sums over all BMCs.
func (s *BMCs) Counters() Counters {
	sum := Counters{Commands: map[string]int{}}
	for _, b := range s.list {
		c := b.Counters()
		sum.Datagrams += c.Datagrams
		sum.Connections += c.Connections
		sum.Cuts += c.Cuts
		sum.Opened += c.Opened
		sum.Closed += c.Closed
		sum.Lost += c.Lost
		sum.Open += c.Open
		for k, n := range c.Commands {
			sum.Commands[k] += n
		}
	}
	return sum
}
