package sitecheck

import (
	"errors"
	"syscall"
)

// CanConnectQuietly says whether this system has the means for ConnectQuietly.
const CanConnectQuietly = true

// holdLastAck delays the last packet of the handshake by 200 ms, and makes a close send a reset.
func holdLastAck(_, _ string, socket syscall.RawConn) error {
	var refused error
	err := socket.Control(func(fd uintptr) {
		refused = errors.Join(
			syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_QUICKACK, 0),
			syscall.SetsockoptLinger(int(fd), syscall.SOL_SOCKET, syscall.SO_LINGER, &syscall.Linger{Onoff: 1}))
	})
	return errors.Join(err, refused)
}
