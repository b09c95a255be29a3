package bmc

import (
	"testing"
	"time"
)

func TestOnlyALargeFleetIsReadMoreSlowly(t *testing.T) {
	for hosts, want := range map[int]schedule{
		1:      {500 * time.Millisecond, 0, 0, 5 * time.Minute},
		240:    {500 * time.Millisecond, 23 * time.Second, 900 * time.Millisecond, 5 * time.Minute},
		3000:   {3 * time.Second, 299 * time.Second, 900 * time.Millisecond, 5 * time.Minute},
		10_000: {10 * time.Second, 999 * time.Second, 900 * time.Millisecond, 1000 * time.Second},
	} {
		if got := scheduleFor(hosts-1, hosts); got != want {
			t.Errorf("the last of %d hosts: got %+v, want %+v", hosts, got, want)
		}
	}
}
