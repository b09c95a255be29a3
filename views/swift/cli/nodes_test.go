package cli

import "testing"

func TestDeviceRemarks(t *testing.T) {
	columns := deviceColumns(nil)
	for want, row := range map[string]deviceRow{
		"":            {Percent: new(94.0)},
		"nearly full": {Percent: new(96.0), Draining: true},
		"draining":    {Draining: true},
		"unmounted":   {Percent: new(96.0), Why: "unmounted"},
	} {
		if got := columns[len(columns)-1].Cell(row).Text; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
