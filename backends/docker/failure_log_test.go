package docker

import (
	"context"
	"testing"
	"time"
)

func TestACrashLoopsLogEndsAtTheCrash(t *testing.T) {
	log := []LogLine{{At: time.Unix(10, 0), Text: "KeyError"}, {At: time.Unix(13, 0), Text: "starting"}}
	for restarts, want := range []string{"starting", "KeyError"} {
		got := upToCrash(log, &Container{State: Running, Restarts: restarts, Finished: time.Unix(10, 0), Started: time.Unix(12, 0)})
		if last := got[len(got)-1].Text; last != want {
			t.Errorf("after %d restarts: got %q, want %q", restarts, last, want)
		}
	}
}

func TestASlowLogArrivesAfterItsStepHasEnded(t *testing.T) {
	step, end := context.WithCancel(t.Context())
	end()
	arrives := make(chan struct{})
	log := extendLog(step, []string{"last"}, func(ctx context.Context) []string {
		if <-arrives; ctx.Err() != nil {
			return nil
		}
		return []string{"first", "last"}
	})

	close(arrives)
	if more := <-log.More; len(log.Lines) != 1 || len(more) != 2 {
		t.Errorf("got %q and then %q, want one line and then both", log.Lines, more)
	}
}
