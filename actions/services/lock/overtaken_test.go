package lock

import (
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
)

func TestOnlyALaterReleaseThatPassedOvertakes(t *testing.T) {
	killed := &actions.RunRecord{ID: "2", Steps: []actions.StepRecord{{Acted: true, Started: time.UnixMilli(20)}}}
	for name, c := range map[string]struct {
		outcome record.Outcome
		want    string
	}{
		"a later deploy":        {record.Outcome{Release: "3", Trial: record.Watch, At: 30}, "3"},
		"one before a resume":   {record.Outcome{Release: "3", Trial: record.Watch, At: 10}, ""},
		"one that failed":       {record.Outcome{Release: "3", Trial: record.Watch, Failed: true, At: 30}, ""},
		"one without a swap":    {record.Outcome{Release: "3", Trial: record.Gate, At: 30}, ""},
		"a swap to its release": {record.Outcome{Release: "2", Trial: record.Watch, At: 30}, ""},
		"a rollback":            {record.Outcome{Release: "1", Trial: record.Rollback, At: 30}, ""},
	} {
		c.outcome.Run = "3"
		if got := findOvertaker(record.History{Outcomes: []record.Outcome{c.outcome}}, killed); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
