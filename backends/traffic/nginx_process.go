package traffic

import (
	"os"
	"strconv"
	"strings"
	"time"

	"ringside/backends/fleet/bound"
)

// startJitter is the uncertainty in a process's start time. The kernel reports both it and
// the uptime in hundredths of a second.
const startJitter = 50 * time.Millisecond

// master describes nginx's processes.
type master struct {
	workers []int     // sorted PIDs of the workers that accept requests
	newest  time.Time // start time of the newest worker
	leaving []int     // workers that are draining
	err     error     // why the processes could not be inspected
}

// pidOf reads a PID file.
func pidOf(file string) (int, error) {
	b, err := bound.File(file, 64<<10)
	if err != nil {
		return 0, err
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(b)))
	if err != nil || pid <= 1 {
		return 0, &reason{why: file + " does not contain a PID", hint: "check that nginx is running"}
	}
	return pid, nil
}

func modified(file string) (time.Time, error) {
	info, err := os.Stat(file)
	if err != nil {
		return time.Time{}, err
	}
	return info.ModTime(), nil
}
