package swap

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ringside/actions"
	"ringside/backends/endpoint"
)

type logged struct {
	actions.Progress
	text string
}

func (l *logged) Detail(format string, args ...any) { l.Log(format, args...) }

func (l *logged) Log(format string, args ...any) { l.text += fmt.Sprintf(format+"\n", args...) }

// Promise (gate): A slow answer or a busy machine is not a lost leg: a swap stops only if the same leg fails three times in a row, with more time for each try.
func TestOnlyALastingLossStopsASwap(t *testing.T) {
	t.Parallel()
	// One letter per round: a or b means that the leg of that name is lost, s is a stall, w
	// is a warning and e is an error.
	for rounds, want := range map[string]string{
		".": "none lost", "w": "warning: web: changed", "e": "not compared: no DNS", "a.": "none lost", "aa.": "none lost",
		"aaa": "error web: a: lost", "saaa": "error web: a: lost", "abbb": "error web: b: lost", "ababa": "kept changing", "asssa": "too busy",
	} {
		synctest.Test(t, func(t *testing.T) {
			var log logged
			var limits []time.Duration
			err := confirm(t.Context(), &log, "web", func(d endpoint.Difference) bool { return d.Lost }, func(_ context.Context, limit time.Duration) (outcome, error) {
				c, o := rounds[len(limits)], outcome{is: &endpoint.Report{}}
				limits = append(limits, limit)
				switch c {
				case 'e':
					return o, errors.New("no DNS")
				case 'w':
					o.differences = []endpoint.Difference{{Level: endpoint.Critical, Text: "changed"}}
				case 'a', 'b', 's':
					o.differences, o.is.Stalled = []endpoint.Difference{{Lost: true, Text: "lost", Legs: []string{string(c)}}}, c == 's'
				}
				return o, nil
			})
			if err != nil {
				log.Log("error %v", err)
			}
			if !strings.Contains(log.text, want) || (err != nil) != strings.HasPrefix(want, "error") || len(limits) != len(rounds) || len(limits) > 2 && limits[2] < 4*limits[0] {
				t.Errorf("%s: limits %v:\n%s", rounds, limits, log.text)
			}
		})
	}
}
