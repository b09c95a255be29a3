//go:build !linux

package proc

// KillMarked does nothing: it needs Linux's /proc to see the environment of other processes.
func KillMarked(string) {}
