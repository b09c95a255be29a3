package docker

import (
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
