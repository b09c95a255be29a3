package health

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"ringside/backends/docker"
)

func TestHowLongAStartMayTake(t *testing.T) {
	for _, tt := range []struct {
		log         string
		startPeriod time.Duration
		want        time.Duration
	}{
		{"supervisor: process 1N has exited", 0, usualStart},
		{`"GET /WORD" 502`, 0, usualStart},
		{`{"method":"GET","path":"/WORD"}`, 0, usualStart},
		{`{"level":"error","path":"/WORD"}`, 0, usualStart},
		{`msg=served uri=/migrations/WORD`, 0, usualStart},
		{`request_id=WORD no such column`, 0, usualStart},
		{"Internal Server Error: /WORD", 0, usualStart},
		{"indexing path=/data/WORD", 0, longestStart},
		{"DELETE FROM WORD", 0, longestStart},
		{"no migrations to apply", 0, usualStart},
		{"", time.Hour, time.Hour + usualStart},
		{"Upgrading from 28.0", 0, longestStart},
		{"converting table WORD", 0, longestStart},
	} {
		var p Patience
		c := &docker.Container{State: docker.Running, Health: docker.Unhealthy, StartPeriod: tt.startPeriod}
		for minute := 0; ; minute++ {
			now := time.Unix(int64(60*minute), 0)
			p.takeLog([]docker.LogLine{{Text: strings.NewReplacer("N", fmt.Sprint(minute), "WORD", strings.Repeat("x", minute)).Replace(tt.log)}}, now)
			if p.allows(c, now) {
				continue
			}
			if got := time.Duration(minute) * time.Minute; got != tt.want {
				t.Errorf("%q: got %v, want %v", tt.log, got, tt.want)
			}
			break
		}
	}
}
