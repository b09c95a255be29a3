// Package network opens the stream sockets that a simulation has to replace: a real socket stops
// the clock of testing/synctest. It also tracks which connections a piece of work has lost.
package network

import (
	"context"
	"net"
)

// Sockets takes the place of the operating system's network.
type Sockets interface {
	Dial(ctx context.Context, network, address string) (net.Conn, error)
	Listen(network, address string) (net.Listener, error)
}

// Simulated is nil, except in the simulation, which sets it before anything runs.
var Simulated Sockets

// Dialer is a net.Dialer that honours Simulated.
type Dialer net.Dialer

// DialContext connects to an address.
func (d *Dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	if Simulated != nil {
		return Simulated.Dial(ctx, network, address)
	}
	return (*net.Dialer)(d).DialContext(ctx, network, address)
}

// Listen is a net.Listen that honours Simulated.
func Listen(network, address string) (net.Listener, error) {
	if Simulated != nil {
		return Simulated.Listen(network, address)
	}
	return net.Listen(network, address)
}
