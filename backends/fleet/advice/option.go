package advice

import (
	"errors"
	"strings"
)

// Option recommends an argument of the very action that is being planned. It prints as its flag.
type Option struct {
	Name  string
	Value string // "" if the flag takes none, or the user must choose
}

// Flag recommends an argument without naming a value.
func Flag(name string) Option { return Option{Name: name} }

// To returns the option with a value.
func (o Option) To(value string) Option { return Option{o.Name, value} }

func (o Option) String() string { return strings.TrimSpace("--" + o.Name + " " + o.Value) }

// OptionsAmong returns the options among the arguments of a format.
func OptionsAmong(args []any) (options []Option) {
	for _, arg := range args {
		if o, ok := arg.(Option); ok {
			options = append(options, o)
		}
	}
	return options
}

type optionsError struct {
	error
	options []Option
}

func (e *optionsError) Unwrap() error { return e.error }

// Offer attaches to an error the options that its text names.
func Offer(err error, options ...Option) error {
	if len(options) == 0 {
		return err
	}
	return &optionsError{err, options}
}

// OptionsOf returns the options that an error, or one that it wraps, offers.
func OptionsOf(err error) []Option {
	var offering *optionsError
	if errors.As(err, &offering) {
		return offering.options
	}
	return nil
}
