package cli

import (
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
	o := a.currentOptions()
	o.Args, o.In, o.Out, o.Err = args, in, out, out
	o.Signals = make(chan os.Signal) // the console handles them

	inner := New(o, a.declare)
	inner.consoleFlags = a.Flags
	inner.pane = pane
	inner.Log = a.Log
	inner.Embedded = a.Embedded
	inner.Prompt.inConsole = true
	inner.shareHostsOf(a.Loader)
	inner.Stores.borrowFrom(a.Stores)

	// cobra keeps every flag's completion function for ever, and with it the app.
	inner.Shutdown.closeFirst(func() error { inner.Set = clients.Set{}; return nil })
	if err := inner.adopt(a.Fleet); err != nil {
		return nil, err
	}
	inner.BMCs.Inherit(a.BMCs)
	return inner, nil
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

// HandsOver reports whether a console confirms and runs the command's plan.
func (w *Output) HandsOver() bool { return w.pane != nil && !w.flags.DryRun }

// HandOver ends the command, and leaves its plan or its search to the console.
func (w *Output) HandOver(plan any) error {
	w.pane.Request = screen.Request{Plan: plan, Reason: w.flags.Reason, Override: w.flags.Override}
	w.pane.Stop()
	return ExitQuietly(ExitCancelled)
}
