package uptime

import (
	"time"

	"golang.org/x/sys/unix"
)

func read() (time.Duration, error) {
	booted, err := unix.SysctlTimeval("kern.boottime")
	if err != nil {
		return 0, err
	}
	return time.Since(time.Unix(booted.Unix())), nil
}
