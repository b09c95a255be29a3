package disk

import (
	"math"
	"testing"
	"time"

	"ringside/backends/swift"
)

func TestReplacedWithoutSerialNumber(t *testing.T) {
	for name, c := range map[string]struct {
		old  params
		used int64
		want bool
	}{
		"healthy, still there":  {params{Used: 600}, 590, false},
		"healthy, now empty":    {params{Used: 600}, 5, true},
		"failed, mounted again": {params{Down: true}, 600, true},
		"failed, now empty":     {params{Down: true}, 5, true},
		"was filling already":   {params{Used: 4}, 5, false},
	} {
		d := &swift.DeviceView{State: swift.DeviceOK, Expected: 600, Usage: &swift.Usage{}}
		d.Usage.Mounted, d.Usage.Size, d.Usage.Used = true, 1000, c.used
		if got := (World{}).replaced(t.Context(), c.old, d); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestADeadDiskOfANearlyEmptyClusterIsReplacedOnceMounted(t *testing.T) {
	d := &swift.DeviceView{State: swift.DeviceOK, Expected: 8, Usage: &swift.Usage{Mounted: true, Size: 1000}}
	if !(World{}).replaced(t.Context(), params{Down: true}, d) {
		t.Error("the run would wait for ever for the new disk")
	}
}

func TestOnlyArrivingDataIsProgress(t *testing.T) {
	began := time.Now()
	d := &swift.DeviceView{State: swift.DeviceOK, Expected: 1e6, Usage: &swift.Usage{Mounted: true}}
	fill := filling{leastAwaited: math.MaxInt}

	for hour, c := range []struct {
		awaited      int
		used         int64
		wantAdvanced int // the hour
	}{{40, 0, 0}, {40, 10, 0}, {39, 10, 2}, {39, 5000, 3}, {41, 5000, 3}} {
		d.Awaited, d.Usage.Used = c.awaited, c.used
		fill.observe(d, began.Add(time.Duration(hour)*time.Hour))
		if got := int(fill.advanced.Sub(began).Hours()); got != c.wantAdvanced {
			t.Errorf("hour %d: got the last progress in hour %d, want %d", hour, got, c.wantAdvanced)
		}
	}
}

func TestADiskThatWasAwayTooLongIsNotItsOwnReplacement(t *testing.T) {
	for back, want := range map[swift.Return]bool{{At: time.Now()}: true, {At: time.Now(), LateAt: time.Now()}: false} {
		d := &swift.DeviceView{State: swift.DeviceOK, Usage: &swift.Usage{Mounted: true, Used: 40}, Return: back}
		if got := (World{}).replaced(t.Context(), params{Down: true}, d); got != want {
			t.Errorf("after %+v: it counts as replaced: %t, want %t", back, got, want)
		}
	}
}

func TestAWorkingDiskIsReplacedByAnotherFileSystem(t *testing.T) {
	for now, want := range map[string]bool{"old": false, "new": true} {
		d := &swift.DeviceView{State: swift.DeviceOK, Usage: &swift.Usage{Mounted: true, Used: 5}, FileSystem: swift.FileSystem{ID: now}}
		if got := (World{}).replaced(t.Context(), params{Used: 600, FileSystem: "old"}, d); got != want {
			t.Errorf("with the %s file system: it counts as replaced: %t, want %t", now, got, want)
		}
	}
}
