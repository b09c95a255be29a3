package swap

import (
	"fmt"

	"ringside/actions/services/gate"
	"ringside/backends/base/human"
	"ringside/backends/sitecheck"
)

// successShare returns the share of requests that succeeded, from 0 to 1.
func successShare(a gate.Requests) float64 { return float64(a.Good) / float64(max(1, a.All())) }

// By how many percentage points the share of successful requests may fall. A canary compares the same
// moments. A watch compares with earlier ones, and a crawler may have arrived since.
const (
	canaryMargin = 10
	watchMargin  = 25
)

const (
	fewestFailures = 10   // that can count against a release
	fewestBaseline = 3    // requests to the old colour that say anything about it
	hopeless       = 0.05 // a share of successes that fails without any baseline
)

// fallsShort compares the share of successful requests with the old colour's. seems is set if it is
// lower by more than margin, and proven if chance does not explain that.
func fallsShort(a, old gate.Requests, margin int) (seems, proven bool) {
	if a.Refused+a.Unanswered < fewestFailures { // 5xx have a stricter limit of their own
		return false, false
	}
	if old.All() < fewestBaseline {
		proven = old.Good == old.All() && a.All() >= enough && successShare(a) <= hopeless
		return proven, proven
	}

	seems = successShare(old)-successShare(a) > float64(margin)/100
	return seems, a.All() >= enough && countFailures(a).ExceedsSampleBy(countFailures(old), float64(margin))
}

// hangsForUsers reports whether requests without an answer fail a release by the test of serving, and did not fail
// the old one. It needs no baseline, and fewer requests than fallsShort. allowed is the error rate, in percent.
func hangsForUsers(a, old gate.Requests, allowed float64) bool {
	users := gate.Users{Requests: a}
	isWorse := a.Lost().ErrorPercent() > max(allowed, 2*old.Lost().ErrorPercent())
	return a.Unanswered > stray && users.Fault() != "" && isWorse
}

// countFailures counts every request that did not succeed as an error.
func countFailures(a gate.Requests) sitecheck.Counts {
	return sitecheck.Counts{Responses: a.All(), Errors: a.All() - a.Good}
}

// describeRequests describes the requests to both colours.
func describeRequests(a, old gate.Requests) string {
	text := fmt.Sprintf("%d of %s succeeded (%d got 4xx, %d got 5xx, %d no response)", a.Good, human.Count(a.All(), "request"), a.Refused, a.Errors, a.Unanswered)
	if old.All() == 0 {
		return text
	}
	return fmt.Sprintf("%s; in the old colour, %d of %d did", text, old.Good, old.All())
}
