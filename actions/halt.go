package actions

// Halt wraps an error from Do so that no further step starts, regardless of StopAt.
func Halt(err error) error { return &halting{err} }

type halting struct{ error }

func (h *halting) Unwrap() error { return h.error }
