package installs

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/install"
)

// console records a host's serial console while it boots. A BMC keeps no history, and a
// hung host prints nothing more, so connecting afterwards would be too late.
type console struct {
	bmc.Transcript
	trouble     atomic.Value // holds a string: why the console is not being recorded
	before      []string     // what an earlier run recorded
	ofOldSystem []string     // what this one recorded before the power-on
	stop        func()
	ended       chan struct{} // closed once the BMC frees the console, which may take seconds
}

// listen returns once the console is open or has failed to open. It never takes the console
// away from another user, but keeps trying until it is free.
func (j *job) listen(ctx context.Context) *console {
	ctx, cancel := context.WithCancel(ctx)
	tried, ended := make(chan struct{}), make(chan struct{})
	c := &console{before: j.record.Console, stop: cancel, ended: ended}
	ready := sync.OnceFunc(func() { close(tried) })
	say := func(trouble string) { c.trouble.Store(trouble); ready() }
	safe.Go("console of "+j.Name, func() {
		defer close(ended)
		defer ready()
		for {
			err := j.bmc.Console(ctx, bmc.Serial{Out: c, Opened: func() { say("") }})
			if err != nil {
				say(fleet.Reason(err))
			}
			if t := fleet.TroubleOf(err); t == bmcstate.Unsupported || t == bmcstate.WrongPassword || !retry.Rest(ctx, 10*time.Second, nil) {
				return
			}
		}
	})
	<-tried
	return c
}

// note copies the console's last lines into a record.
func (c *console) note(r *install.Record) {
	const kept = 30
	lines := append(c.before[:len(c.before):len(c.before)], c.Lines()...)
	r.Console = lines[max(0, len(lines)-kept):]
	r.Deaf, _ = c.trouble.Load().(string)
}

// findFatalLine looks only at what this run has seen of this boot.
func (c *console) findFatalLine(stage install.Stage) string {
	if stage < install.Kernel { // it may have booted from its disk
		return ""
	}
	lines := slices.DeleteFunc(c.Lines(), func(line string) bool { return slices.Contains(c.ofOldSystem, line) })
	return install.FindFatalLine(lines, stage)
}
