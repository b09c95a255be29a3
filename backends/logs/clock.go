package logs

import (
	"fmt"
	"time"
)

// clockSlack is how far a clock may be off without a correction. Hosts tell only whole seconds.
const clockSlack = 2 * time.Second

// measureClock returns how far a machine's clock is ahead, or 0. It was read at some time since asked, so
// a slow answer never makes it look wrong.
func measureClock(shown, asked time.Time) (ahead time.Duration) {
	answered := time.Now()
	if shown.Before(answered.Add(clockSlack)) && shown.After(asked.Add(-clockSlack)) {
		return 0
	}
	return shown.Sub(answered).Round(time.Second)
}

// describeClock returns "the clock of web1 is 2h0m0s ahead of this machine's".
func describeClock(machine string, ahead time.Duration) string {
	direction := "ahead of"
	if ahead < 0 {
		direction = "behind"
	}
	return fmt.Sprintf("the clock of %s is %s %s this machine's", machine, ahead.Abs(), direction)
}

// compareClock is measureClock, with a remark on a wrong clock.
func (r *Results) compareClock(machine string, shown, asked time.Time) (ahead time.Duration) {
	if ahead = measureClock(shown, asked); ahead != 0 {
		r.Remarkf("%s; its times are corrected", describeClock(machine, ahead))
	}
	return ahead
}
