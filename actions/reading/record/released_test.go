package record

import (
	"reflect"
	"testing"
	"time"

	"ringside/backends/docker/compose"
)

func TestOldRecordsAreDecodedInTodaysShape(t *testing.T) {
	began := time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC)
	inPlace := func(change Change) History {
		return History{Releases: []Release{{Run: "2", Layout: &Layout{Previous: "1"}}, {Run: "1", Layout: &Layout{}}}, Change: change}
	}
	failedSince := History{BackedUp: began, Backup: Backup{Began: began.Add(time.Hour), Incomplete: true}}

	for name, c := range map[string]struct{ stored, want History }{
		"a backup of 0.5":   {History{BackedUp: began}, History{BackedUp: began, Backup: Backup{Began: began}}},
		"a failed backup":   {failedSince, failedSince},
		"a rollback of 0.6": {inPlace(Change{From: "2", To: "1"}), inPlace(Change{From: "2", To: "1", Back: true})},
		"a deploy":          {inPlace(Change{From: "1", To: "2"}), inPlace(Change{From: "1", To: "2"})},
		"variables of 0.8": {
			History{Releases: []Release{{Layout: &Layout{Unset: []string{"SMTP"}}}}},
			History{Releases: []Release{{Layout: &Layout{}, Origin: Origin{Variables: compose.Variables{Unset: []string{"SMTP"}}}}}},
		},
	} {
		if got, err := Parse(c.stored.Label()); err != nil || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v and %v, want %+v", name, got, err, c.want)
		}
	}
}
