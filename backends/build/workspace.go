package build

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// workspace is where one build's program runs, under a supervisor.
type workspace struct {
	scratch   scratch
	inUse     *os.File // see hold
	log       log
	engine    []string // variables that point the docker CLI at the engine
	env       []string // further ones
	simulated Simulation
	release   func() // tells the supervisor to clean up, and waits for it
}

const scratchPrefix = "scratch-"

// open creates the scratch directory in parent.
func (w *workspace) open(parent, name string) (err error) {
	w.release = func() {}
	w.scratch.Began = time.Now()
	if w.scratch.dir, err = os.MkdirTemp(parent, scratchPrefix+name+"-"); err != nil {
		return err
	}

	w.inUse = hold(w.scratch.dir)
	if w.scratch.Temp, err = os.MkdirTemp("", tempPrefix); err == nil { // Packer's sockets need a short path
		err = w.scratch.save()
	}
	if err != nil {
		defer w.inUse.Close()
		return errors.Join(err, w.scratch.sweep())
	}
	return nil
}

// execute runs a command and waits for it. report receives the output a few times a second, cleaned and masked.
func (w *workspace) execute(ctx context.Context, command []string, dir string, report func(lines []string)) (err error) {
	env := slices.Concat(w.env, []string{"TMPDIR=" + w.scratch.Temp}, fleet.DockerEnv(w.engine))
	out := &splitter{each: w.log.add}
	ended := make(chan error, 1)
	safe.Go("run a build", func() {
		defer close(ended)
		defer out.flush()
		if w.simulated != nil {
			ended <- w.simulated.Run(ctx, command, dir, out)
		} else {
			ended <- w.supervised(ctx, command, dir, env, out)
		}
	})

	tick := time.NewTicker(250 * time.Millisecond)
	defer tick.Stop()
	for running := true; running; {
		select {
		case <-tick.C:
		case err = <-ended:
			_, running = <-ended // once the channel is closed, all lines have arrived
		}
		if lines := w.log.news(); len(lines) > 0 {
			report(lines)
		}
	}

	if err != nil && !errors.Is(err, errSupervisor) {
		err = fmt.Errorf("%s failed (%w): %s", command[0], err, w.log.why())
	}
	return cmp.Or(ctx.Err(), err)
}

// Close cleans up. Its error describes what may be left behind.
func (w *workspace) Close() error {
	defer w.inUse.Close()
	w.release()
	if _, err := os.Stat(w.scratch.dir); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return loadScratch(w.scratch.dir).sweep() // the supervisor failed, or never started
}
