package actions

// Halt wraps an error of Do after which no further step may start, whatever StopAt allows.
func Halt(err error) error { return &halting{err} }

type halting struct{ error }

func (h *halting) Unwrap() error { return h.error }
