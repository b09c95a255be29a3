package gate

import (
	"strings"
	"testing"
	"time"
)

func TestUsersAreCountedUntilTheResultIsClear(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		now     Requests
		waiting int64 // for less than hangsAfter
		want    time.Duration
	}{
		"all are served":          {now: Requests{Good: 20}, waiting: 2},
		"few have come":           {now: Requests{Good: 1}, want: patience.ifFew},
		"one fails":               {now: Requests{Good: 20, Errors: 1}, want: errorTime},
		"most fail":               {now: Requests{Good: 2, Errors: 8}, want: errorTime},
		"most hang, or are slow":  {now: Requests{Good: 2, Unanswered: 8}, want: SlowHomeLimit},
		"the only one has failed": {now: Requests{Errors: 1}, want: doubtLimit},
		"the only one waits":      {waiting: 1, want: doubtLimit},
	} {
		if got := patience.chooseLength(c.now, c.now.Plus(Requests{Unanswered: c.waiting})); got != c.want {
			t.Errorf("%s: counts for %s, want %s", name, got, c.want)
		}
	}
}

func TestAVerdictSaysWhatTheCountsLeaveOpen(t *testing.T) {
	t.Parallel()
	for want, users := range map[string]Users{
		"no proxy has given its counts": {isUnread: true},
		"has counted none":              {},
		"2 of their last 2 requests":    {Requests: Requests{Unanswered: 2}},
		"9 of their last 10 requests":   {Requests: Requests{Good: 1, Unanswered: 9}, hidesWaiting: true},
		"7 open requests":               {Requests: Requests{Good: 9, Undecided: 7}},
		"requests that still hang":      {Requests: Requests{Good: 9}, hidesWaiting: true},
	} {
		if got := (Result{Gate: 200, users: users}).DescribeUnseen(); !strings.Contains(got, want) {
			t.Errorf("%+v: got %q, want %q in it", users, got, want)
		}
	}
	if got := (Result{Gate: 200, users: Users{Requests: Requests{Good: 9}}}).DescribeUnseen(); got != "" {
		t.Errorf("served users: got %q, want nothing", got)
	}
}

func TestUnansweredRequestsAreSuspectOnlyIfTheSiteHadFewer(t *testing.T) {
	t.Parallel()
	quiet := Requests{Good: 26}
	for name, c := range map[string]struct {
		now    Requests
		before Baseline
		want   string
	}{
		"one page of two hangs":         {Requests{Good: 30, Undecided: 27}, Baseline{Ever: 1}, "27 of 57 requests"},
		"one page of four hangs":        {Requests{Good: 45, Undecided: 13}, Baseline{Lately: quiet, Open: 1, Ever: 40}, "13 of 58 requests"},
		"its users give up":             {Requests{Good: 45, Unanswered: 13}, Baseline{Lately: quiet}, "13 of 58 requests"},
		"streams came and went":         {Requests{Good: 15, Undecided: 34}, Baseline{Lately: quiet, Open: 2, Ever: 12}, "34 of 49 requests"},
		"each page opens a stream":      {Requests{Good: 30, Undecided: 27}, Baseline{Lately: Requests{Good: 12, Undecided: 9}, Ever: 99}, ""},
		"streams, and no baseline":      {Requests{Good: 30, Undecided: 27}, Baseline{Ever: 12}, ""},
		"streams reconnect":             {Requests{Good: 30, Undecided: 27}, Baseline{Lately: quiet, Open: 25, Ever: 25}, ""},
		"some users have always left":   {Requests{Good: 570, Unanswered: 30}, Baseline{Lately: Requests{Good: 195, Unanswered: 5}}, ""},
		"some leave, and few came then": {Requests{Good: 570, Unanswered: 30}, Baseline{Lately: quiet}, ""},
		"a few downloads":               {Requests{Good: 300, Undecided: 9}, Baseline{}, ""},
		"it has failed anyway":          {Requests{Errors: 30, Undecided: 27}, Baseline{}, ""},
	} {
		if got := (Users{Requests: c.now, Before: c.before}).Suspicion(); !strings.HasPrefix(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAReleaseThatRefusesStreamsIsNoBetterThanOneThatHoldsThem(t *testing.T) {
	t.Parallel()
	holds := Users{Requests: Requests{Good: 5, Unanswered: 13}}
	if refuses := (Users{Requests: Requests{Good: 2, Refused: 40}}); refuses.FareBetterThan(holds) {
		t.Errorf("%+v fare better than %+v, want not", refuses, holds)
	}
	if serves := (Users{Requests: Requests{Good: 5, Refused: 1}}); !serves.FareBetterThan(holds) {
		t.Errorf("%+v fare no better than %+v, want better", serves, holds)
	}
}
