package runner

// Halted reports whether a run has stopped starting new steps, so that a test can block a
// running step until then.
func (r *Runner) Halted(id string) bool {
	x, ok := r.find(id)
	return ok && x.stopped()
}
