package bmc

import "math/rand/v2"

// ports allocates port numbers on 127.0.0.1, the only loopback address available everywhere.
// They are below the ephemeral range, so a port that a fault closes is still free
// afterwards.
type ports struct{ next int }

const (
	firstPort = 10000
	lastPort  = 29999
	tries     = 500
)

func newPorts() ports { return ports{firstPort + rand.IntN(lastPort-firstPort)} }

// find calls open with successive ports until one is free. A port in use suggests another
// lab, which may hold the next thousand too.
func (p *ports) find(open func(port int) error) (err error) {
	for range tries {
		if p.next++; p.next > lastPort {
			p.next = firstPort
		}
		if err = open(p.next); err == nil {
			break
		}
		p.next = firstPort + rand.IntN(lastPort-firstPort)
	}
	return err
}
