package data

import (
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/backends/docker"
)

func TestAStartEndsBeforeUsersCome(t *testing.T) {
	began := time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)
	at := func(seconds int) time.Time { return began.Add(time.Duration(seconds) * time.Second) }
	outcomes := []record.Outcome{
		{Run: actions.NewID(at(1000)), Trial: record.Gate, At: at(1100).UnixMilli()},
		{Run: actions.NewID(began), Trial: record.Watch, At: at(200).UnixMilli()},
		{Run: actions.NewID(began), Trial: record.Gate, At: at(80).UnixMilli()},
	}

	for _, c := range []struct {
		what      string
		container docker.Container
		isWeb     bool
		want      int
	}{
		{"a web container", docker.Container{Created: at(10), Started: at(20)}, true, 80},
		{"one that was restarted in a later run", docker.Container{Created: at(10), Finished: at(1010), Started: at(1020)}, true, 80},
		{"one that no run has started", docker.Container{Created: at(500), Started: at(501)}, true, 503},
		{"a worker", docker.Container{Created: at(10), Started: at(90)}, false, 120},
		{"a worker with a short watch", docker.Container{Created: at(10), Started: at(190)}, false, 200},
	} {
		if got := findEndOfStart(&c.container, c.isWeb, outcomes); !got.Equal(at(c.want)) {
			t.Errorf("%s: its start ends after %s, want %d s", c.what, got.Sub(began), c.want)
		}
	}
}
