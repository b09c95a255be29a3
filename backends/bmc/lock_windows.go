package bmc

// lockFile does nothing, since Windows cannot replace an open file. Of two processes that save in the
// same instant, the later one counts.
func lockFile(string) (unlock func()) { return func() {} }
