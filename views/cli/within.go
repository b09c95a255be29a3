package cli

import (
	"cmp"
	"context"
	"io"
	"os"

	"ringside/actions/clients"
	"ringside/views/screen"
)

// Pane is the part of the console that a typed command prints to.
type Pane struct {
	Width int
	Stop  context.CancelFunc // ends the command

	// Request is set if the command got as far as a plan, which the console then confirms and runs.
	Request screen.Request
}

// Within returns an app for a command that is typed in this app's console. It has the same fleet and
// ledger, and connections of its own. With a nil pane, in and out are the terminal.
func (a *App) Within(args []string, in io.Reader, out io.Writer, pane *Pane) (*App, error) {
	o := a.Options
	o.Args, o.In, o.Out, o.Err = args, in, out, out
	o.Signals = make(chan os.Signal) // the console handles them

	inner := New(o, a.declare)
	inner.outer, inner.pane, inner.Log, inner.Embedded = a, pane, a.Log, a.Embedded
	inner.configured, inner.Inventory, inner.ListedHosts = a.configured, a.Inventory, a.ListedHosts
	inner.opening, inner.SharedLedger, inner.TeamLedger = a.opening, a.SharedLedger, a.TeamLedger

	// cobra keeps every flag's completion function for ever, and with it the app.
	inner.Closers = append(inner.Closers, func() error { inner.Set = clients.Set{}; return nil })
	if err := inner.adopt(a.Fleet); err != nil {
		return nil, err
	}
	inner.BMCs.Inherit(a.BMCs)
	return inner, nil
}

// inheritFlags makes the console's flags apply, whatever was typed.
func (a *App) inheritFlags() error {
	own, console := &a.Flags, a.outer.Flags
	differs := func(typed, given string) bool { return typed != "" && typed != given }
	if differs(own.Config, console.Config) || differs(own.As, console.As) || differs(own.LogFile, console.LogFile) {
		return Usagef("--config, --as and --log can only be given when the console starts")
	}

	own.Config, own.As = console.Config, console.As
	own.ReadOnly = own.ReadOnly || console.ReadOnly
	own.Ascii = own.Ascii || console.Ascii
	own.ReadTimeout = cmp.Or(own.ReadTimeout, console.ReadTimeout)
	return nil
}

// HandsOver reports whether a console confirms and runs the command's plan.
func (a *App) HandsOver() bool { return a.pane != nil && !a.Flags.DryRun }

// handOver ends the command, and leaves its plan to the console.
func (a *App) handOver(plan any) error {
	a.pane.Request = screen.Request{Plan: plan, Reason: a.Flags.Reason, Override: a.Flags.Override}
	a.pane.Stop()
	return ExitQuietly(ExitCancelled)
}

// forConsole returns the message that makes the console build the job's plan.
func (j Job) forConsole() any {
	switch {
	case j.Plan.Request != nil:
		return screen.RunAct{Run: j.Plan.Request.ID, What: "review"}
	case j.Undo:
		return screen.RunAct{Run: j.Run, What: "rollback"}
	case j.Run != "":
		return screen.RunAct{Run: j.Run, What: "resume"}
	}
	return screen.Act(*j.Plan.Order)
}
