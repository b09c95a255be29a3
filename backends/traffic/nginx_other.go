//go:build !unix

package traffic

import "errors"

// readMaster cannot inspect processes without /proc.
func readMaster(string) master {
	return master{err: errors.New("cannot inspect processes on this system")}
}

// hangUp always fails, because this system has no signals.
func hangUp(pidFile string) error {
	return &reason{why: "nginx cannot be signalled on this system (" + pidFile + ")", hint: "set a reload command for the proxy"}
}
