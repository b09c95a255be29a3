package disk

import (
	"testing"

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
		"failed, mounted again": {params{Down: true}, 600, false},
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
