package health

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/webserver"
)

// inquire calls judge every two seconds from the tenth on, and returns the result and its second.
func inquire(q *inquiry, judge func(second int)) string {
	q.current.State = pending
	q.openedAt = started
	q.current.Evidence.At = started
	for second := 10; second < 100; second += 2 {
		q.readAt = started.Add(time.Duration(second) * time.Second)
		if judge(second); q.current.State != pending {
			return fmt.Sprint(cmp.Or(q.current.State, "works"), " at ", second)
		}
	}
	return "no end"
}

func TestOnlyLastingErrorsOfVisitorsAreALoss(t *testing.T) {
	for name, c := range map[string]struct {
		perMinute, errorsBefore int
		fails                   func(request int) bool
		want                    string
	}{
		"noise":           {360, 4, func(n int) bool { return n%100 == 50 }, "works at 10"},
		"a restart":       {360, 0, func(n int) bool { return n < 12 }, "works at 10"},
		"a slow start":    {360, 0, func(n int) bool { return n < 115 }, "works at 24"},
		"as bad as ever":  {360, 120, func(n int) bool { return n%3 == 0 }, "works at 10"},
		"within chance":   {60, 6, func(n int) bool { return n%5 == 0 }, "unread at 40"},
		"one page of six": {360, 4, func(n int) bool { return n%6 == 0 }, "failed at 40"},
		"a quiet outage":  {30, 0, func(int) bool { return true }, "failed at 40"},
		"too quiet":       {6, 0, func(int) bool { return true }, "unread at 40"},
		"no visitors":     {0, 0, nil, "unread at 10"},
	} {
		q := &inquiry{}
		got := inquire(q, func(second int) {
			r := webserver.LogReading{End: webserver.Mark{Inode: 1, Size: int64(second * c.perMinute / 60)}}
			r.Requests = webserver.Requests{Earlier: c.perMinute, EarlierErrors: c.errorsBefore}
			for n := q.current.Evidence.From.Size; n < r.End.Size; n++ {
				r.Total++
				if r.SinceError++; c.fails(int(n)) {
					r.Errors++
					r.SinceError = 0
				}
			}
			newPlaceWatch(&expectation{}, nil).logs.judgeTraffic(q, r)
		})
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestALostConnectionNeedsLastingErrors(t *testing.T) {
	ever := func(second int) bool { return second >= 0 && second%2 == 0 }
	for name, c := range map[string]struct {
		port      func(second int) int // of its connection; nil for none
		logsError func(second int) bool
		want      string
	}{
		"a wrong password":   {nil, ever, "failed at 40"},
		"it keeps trying":    {func(second int) int { return second }, ever, "failed at 40"},
		"it has reconnected": {func(int) int { return 2 }, ever, "works at 12, with a remark"},
		"it is idle":         {nil, func(second int) bool { return second == 0 }, "works at 10"},
		"it always logs":     {nil, func(int) bool { return true }, "works at 10"},
	} {
		q := &inquiry{current: component{Evidence: trafficEvidence{Sockets: []webserver.Socket{{Peer: "db", Port: 1}}}}}
		got := inquire(q, func(second int) {
			var sockets []webserver.Socket
			if c.port != nil {
				sockets = []webserver.Socket{{Peer: "db", Port: c.port(second)}}
			}
			_ = newPlaceWatch(&expectation{}, nil).logs.judgeWork(q, sockets, func(from, until time.Duration) (count int, _ error) {
				for ago := until; ago < from; ago += time.Second {
					if c.logsError(second - int(ago.Seconds())) {
						count++
					}
				}
				return count, nil
			})
		})
		if q.current.Remark != "" {
			got += ", with a remark"
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAFrontClearsAServerOnlyOnceItIsUsedAgain(t *testing.T) {
	restart := []actions.Effect{{Verb: actions.TakesDown, Manner: actions.ByRestart}}
	for name, c := range map[string]struct {
		server          *expectation
		lastPortClosed  time.Time
		usedFrom        int
		errorsPerSecond int
		want            string
	}{
		"a good canary":       {&expectation{isCanary: true, effects: restart}, time.Time{}, 11, 0, "works at 14"},
		"a bad canary":        {&expectation{isCanary: true, effects: restart}, time.Time{}, 11, 2, "failed at 40"},
		"a later wave":        {&expectation{effects: restart}, time.Time{}, 11, 0, "works at 10"},
		"a slow start":        {&expectation{effects: restart}, started.Add(10 * time.Second), 21, 2, "failed at 42"},
		"a rollback, in vain": {&expectation{isRollback: true}, time.Time{}, 11, 2, "failed at 40"},
	} {
		front := newPlaceWatch(&expectation{server: c.server, before: newSnapshot()}, nil).logs
		front.serverHistory = &history{lastPortClosed: c.lastPortClosed}
		front.want.before.add(component{Kind: kindSite, Turns: 2})

		q := &inquiry{}
		got := inquire(q, func(second int) {
			from := int(q.current.Evidence.From.Size)
			counts := webserver.Requests{Earlier: 480, Total: 8 * (second - from), Errors: c.errorsPerSecond * max(0, second-max(from, c.usedFrom))}
			front.judgeTraffic(q, webserver.LogReading{End: webserver.Mark{Inode: 1, Size: int64(second)}, Requests: counts})
		})
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
