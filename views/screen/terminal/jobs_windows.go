package terminal

// JobControl reports whether a shell can suspend and resume this process.
func JobControl() bool { return false }
