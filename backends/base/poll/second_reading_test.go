package poll

import (
	"testing"
	"time"
)

func TestAChangeIsReadAgainSoon(t *testing.T) {
	var second SecondReading
	down := []string{"down"}
	for _, c := range []struct {
		at, want int64
		faults   []string
	}{{0, 60, nil}, {60, 90, down}, {70, 90, down}, {90, 150, down}, {150, 180, nil}, {180, 240, nil}} {
		now := time.Unix(c.at, 0)
		if got := second.Schedule(c.faults, now, now.Add(time.Minute)).Unix(); got != c.want {
			t.Errorf("with %v at %d s: the next reading is at %d s, want %d", c.faults, c.at, got, c.want)
		}
	}
}
