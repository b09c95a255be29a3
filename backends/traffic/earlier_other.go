//go:build !linux

package traffic

import (
	"errors"
	"time"
)

var errNoProc = errors.New("cannot inspect processes on this system")

// earlierThan and connected need /proc.
func earlierThan(int, time.Duration, string) ([]int, error) { return nil, errNoProc }
func connected([]int, []string) (int, error)                { return 0, errNoProc }
