package sitecheck

import (
	"context"
	"errors"
	"net"
	"strconv"
	"time"

	"ringside/backends/base/network"
)

const connectTimeout = 2 * time.Second

// ConnectQuietly tests a port without finishing the handshake, so its daemon never sees a connection. MariaDB
// and sshd lock out a client that connects and leaves.
func ConnectQuietly(ctx context.Context, address string, port int) error {
	dialer := network.Dialer{Timeout: connectTimeout, KeepAlive: -1, Control: holdLastAck}
	conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(address, strconv.Itoa(port)))
	if err != nil {
		return errors.New(describeBriefly(err))
	}
	_ = conn.Close() // it has answered
	return nil
}

// DialOutside connects to a machine as its users do.
func DialOutside(ctx context.Context, address string, port int) (net.Conn, error) {
	return (&network.Dialer{Timeout: connectTimeout}).DialContext(ctx, "tcp", net.JoinHostPort(address, strconv.Itoa(port)))
}
