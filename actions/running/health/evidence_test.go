package health

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/answers"
)

// inquire calls judge every two seconds from the tenth on, and returns the result and its second.
func inquire(q *inquiry, judge func(second int)) string {
	q.is.State = pending
	q.opened = started
	q.is.Evidence.At = started
	for second := 10; second < 100; second += 2 {
		q.read = started.Add(time.Duration(second) * time.Second)
		if judge(second); q.is.State != pending {
			return fmt.Sprint(cmp.Or(q.is.State, "works"), " at ", second)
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
		"a slow start":    {360, 0, func(n int) bool { return n < 115 }, "works at 40"},
		"as bad as ever":  {360, 120, func(n int) bool { return n%3 == 0 }, "works at 10"},
		"within chance":   {60, 6, func(n int) bool { return n%5 == 0 }, "unread at 40"},
		"one page of six": {360, 4, func(n int) bool { return n%6 == 0 }, "failed at 40"},
		"a quiet outage":  {30, 0, func(int) bool { return true }, "failed at 40"},
		"too quiet":       {6, 0, func(int) bool { return true }, "unread at 40"},
		"no visitors":     {0, 0, nil, "unread at 10"},
	} {
		q := &inquiry{}
		got := inquire(q, func(second int) {
			r := answers.LogReading{End: answers.Mark{Inode: 1, Size: int64(second * c.perMinute / 60)}}
			r.Requests = answers.Requests{Earlier: c.perMinute, EarlierErrors: c.errorsBefore}
			for n := q.is.Evidence.From.Size; n < r.End.Size; n++ {
				r.Total++
				if r.SinceError++; c.fails(int(n)) {
					r.Errors++
					r.SinceError = 0
				}
			}
			new(placeWatch).judgeTraffic(q, r)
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
		q := &inquiry{is: thing{Evidence: trafficEvidence{Sockets: []answers.Socket{{Peer: "db", Port: 1}}}}}
		got := inquire(q, func(second int) {
			var sockets []answers.Socket
			if c.port != nil {
				sockets = []answers.Socket{{Peer: "db", Port: c.port(second)}}
			}
			_ = new(placeWatch).judgeWork(q, sockets, func(from, until time.Duration) (count int, _ error) {
				for ago := until; ago < from; ago += time.Second {
					if c.logsError(second - int(ago.Seconds())) {
						count++
					}
				}
				return count, nil
			})
		})
		if q.is.Remark != "" {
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
		server          *placeWatch
		usedFrom        int
		errorsPerSecond int
		want            string
	}{
		"a good canary":       {&placeWatch{isCanary: true, effects: restart}, 11, 0, "works at 14"},
		"a bad canary":        {&placeWatch{isCanary: true, effects: restart}, 11, 2, "failed at 40"},
		"a later wave":        {&placeWatch{effects: restart}, 11, 0, "works at 10"},
		"a slow start":        {&placeWatch{effects: restart, lastClosed: started.Add(10 * time.Second)}, 21, 2, "failed at 42"},
		"a rollback, in vain": {&placeWatch{back: true}, 11, 2, "failed at 40"},
	} {
		front := &placeWatch{server: c.server, before: newSnapshot()}
		front.before.add(thing{Kind: kindSite, Turns: 2})

		q := &inquiry{}
		got := inquire(q, func(second int) {
			from := int(q.is.Evidence.From.Size)
			counts := answers.Requests{Earlier: 480, Total: 8 * (second - from), Errors: c.errorsPerSecond * max(0, second-max(from, c.usedFrom))}
			front.judgeTraffic(q, answers.LogReading{End: answers.Mark{Inode: 1, Size: int64(second)}, Requests: counts})
		})
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
