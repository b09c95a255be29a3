//go:build !linux

package sitecheck

import (
	"errors"
	"syscall"
)

// CanConnectQuietly says whether this system has the means for ConnectQuietly.
const CanConnectQuietly = false

func holdLastAck(string, string, syscall.RawConn) error { return errors.ErrUnsupported }
