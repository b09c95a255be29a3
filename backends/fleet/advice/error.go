package advice

import "fmt"

// advisedError is an error whose text recommends commands.
type advisedError struct {
	error
	advice []*Advice
}

func (e *advisedError) Unwrap() error { return e.error }

func (e *advisedError) Advice() []*Advice { return e.advice }

// Errorf is fmt.Errorf, but keeps each *Advice among args for Of, and each Option for OptionsOf.
func Errorf(format string, args ...any) error {
	err := &advisedError{error: Offer(fmt.Errorf(format, args...), OptionsAmong(args)...)}
	for _, arg := range args {
		if a, ok := arg.(*Advice); ok {
			err.advice = append(err.advice, a)
		}
	}

	if err.advice == nil {
		return err.error
	}
	return err
}

// Wrap attaches advice to an error, for a caller that puts the command into a message of its own.
func Wrap(err error, a *Advice) error { return &advisedError{err, []*Advice{a}} }

// Of returns what an error and those that it wraps recommend, outermost first. An error type takes
// part by having the method Advice.
func Of(err error) (all []*Advice) {
	if advised, ok := err.(interface{ Advice() []*Advice }); ok {
		all = append(all, advised.Advice()...)
	}

	switch wrapper := err.(type) {
	case interface{ Unwrap() error }:
		all = append(all, Of(wrapper.Unwrap())...)
	case interface{ Unwrap() []error }:
		for _, inner := range wrapper.Unwrap() {
			all = append(all, Of(inner)...)
		}
	}
	return all
}
