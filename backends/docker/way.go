package docker

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/url"
	"strconv"

	"ringside/backends/base/shellquote"
	"ringside/backends/fleet"
)

// Way is how this machine reaches the ports that an engine publishes.
type Way struct {
	Host string // an alias of ssh_config is resolved

	login     string // for ssh; "" if the engine is on this machine
	isProxied bool
}

// FindWay makes no connection.
func (e *Engine) FindWay(ctx context.Context) Way {
	u, err := url.Parse(Address(e.spec))
	switch {
	case err != nil, u.Scheme != "tcp" && u.Scheme != "ssh":
		return Way{Host: "127.0.0.1"}
	case u.Scheme == "tcp" && fleet.IsLocalhost(u.Hostname()):
		return Way{Host: u.Hostname()}
	case u.Scheme == "tcp":
		return Way{Host: u.Hostname(), login: shellquote.Join(u.Hostname())}
	}

	port, _ := strconv.Atoi(u.Port())
	to := fleet.SSH{Address: u.Hostname(), User: u.User.Username(), Port: port}
	if e.spec.Login != nil {
		to = *e.spec.Login.SSH
	}

	var route fleet.Route
	if e.pool != nil {
		route = e.pool.Route(ctx, to)
	}
	return Way{Host: cmp.Or(route.Host, to.Address), login: shellquote.Join(append(to.Options(), to.Address)...), isProxied: route.Via != ""}
}

// TunnelTo returns the command that brings a port to the same port of this machine, or "" if it needs none.
func (w Way) TunnelTo(p Port) string {
	isOutOfReach := w.isProxied || w.login != "" && p.IP.IsLoopback()
	if !isOutOfReach || p.Protocol != "tcp" {
		return ""
	}

	host, port := "127.0.0.1", strconv.Itoa(int(p.Public))
	if p.IP.IsValid() && !p.IP.IsUnspecified() {
		host = p.IP.String()
	}
	return fmt.Sprintf("ssh -N -L %s %s", shellquote.Join(port+":"+net.JoinHostPort(host, port)), w.login)
}
