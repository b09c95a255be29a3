package gate

import (
	"testing"
	"time"

	"ringside/backends/traffic"
)

func readEachSecond(m *Meter, from int, sides ...traffic.Side) {
	for i, side := range sides {
		m.Read(side, time.Unix(int64(from+i), 0))
	}
}

func TestWaitingRequests(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		waiting []int64 // each second
		usual   int
		want    int64
	}{
		"pages hang":                   {[]int64{7, 17, 27, 37, 47}, 0, 20},
		"a burst":                      {[]int64{0, 0, 0, 90, 60}, 0, 0},
		"long polls follow users":      {[]int64{0, 30, 55, 52, 54}, 50, 0},
		"more streams come by chance":  {[]int64{50, 55, 60, 60, 60}, 50, 0},
		"pages hang beside long polls": {[]int64{20, 30, 50, 50, 50}, 20, 22},
		"streams after an outage":      {[]int64{0, 30, 55, 52, 54}, -1, 0},
	} {
		var m Meter
		for second, n := range c.waiting {
			readEachSecond(&m, second, traffic.Side{Waiting: n, Open: int(n)})
		}
		if got := m.Total(c.usual).Unanswered; got != c.want {
			t.Errorf("%s: %d unanswered, want %d", name, got, c.want)
		}
	}
}

func TestRequestsCountForTheReleaseThatGotThem(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		beforeUsers, first, last traffic.Side
		want                     Requests
	}{
		"they hung in the other release, and end now": {
			beforeUsers: traffic.Side{Waiting: 20, Open: 20},
			first:       traffic.Side{Waiting: 20, Open: 20},
			last:        traffic.Side{Requests: 13, Errors: 8, Abandoned: 12},
			want:        Requests{Good: 5},
		},
		"all visitors hang before the count begins": {
			first: traffic.Side{Waiting: 4, Open: 4},
			last:  traffic.Side{Waiting: 4, Open: 4},
			want:  Requests{Unanswered: 4},
		},
		"HAProxy has no server, and answers by itself": {
			last: traffic.Side{Requests: 9, Errors: 9, Waiting: -9},
			want: Requests{Errors: 9},
		},
		"the last reading has no counts": {
			last: traffic.Side{Requests: -1, Errors: -1},
		},
	} {
		var m Meter
		readEachSecond(&m, 0, c.first)
		m.includeWaitingSince(c.beforeUsers)
		readEachSecond(&m, 1, c.last, c.last, c.last)
		if got := m.Total(0); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestRequestsThatMayBeStreamsCountOnlyIfNobodyIsAnswered(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ answered, waiting, want int64 }{
		"all pages hang":           {0, 14, 14},
		"each page opens a stream": {30, 27, 0},
		"streams reconnect":        {2, 31, 0},
	} {
		var m Meter
		later := traffic.Side{Requests: c.answered, Waiting: c.waiting, StreamsWait: true}
		readEachSecond(&m, 0, traffic.Side{StreamsWait: true}, later, later, later)
		if got := m.Total(0).Decide(); got.Unanswered != c.want || got.Undecided != c.waiting-c.want {
			t.Errorf("%s: got %+v, want %d unanswered, and the others undecided", name, got, c.want)
		}
	}
}
