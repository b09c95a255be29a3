package cli

import (
	"cmp"
	"context"
	"time"

	"ringside/backends/base/bound"
)

// Flags holds the flags shared by all commands.
type Flags struct {
	Config, Output, Reason, Override, LogFile, As string
	DryRun, Yes, ReadOnly, Ascii, NoColor         bool
	Mouse, Detach, Verbose                        bool
	Accept                                        AcceptFlag
	ReadTimeout                                   time.Duration
}

// WithReadLimit limits how long a source may be silent. --read-timeout limits the whole reading instead.
func (f *Flags) WithReadLimit(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	if f.ReadTimeout > 0 {
		return context.WithTimeout(ctx, f.ReadTimeout)
	}
	return bound.Silence(ctx, limit)
}

// inherit makes the console's flags apply, whatever was typed.
func (f *Flags) inherit(console *Flags) error {
	differs := func(typed, given string) bool { return typed != "" && typed != given }
	if differs(f.Config, console.Config) || differs(f.As, console.As) || differs(f.LogFile, console.LogFile) {
		return Usagef("--config, --as and --log can only be given when the console starts")
	}

	f.Config, f.As = console.Config, console.As
	f.ReadOnly = f.ReadOnly || console.ReadOnly
	f.Ascii = f.Ascii || console.Ascii
	f.ReadTimeout = cmp.Or(f.ReadTimeout, console.ReadTimeout)
	return nil
}
