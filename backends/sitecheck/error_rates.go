package sitecheck

import (
	"math"

	"ringside/backends/base/chance"
)

// These are the tests for "more errors than before". Each is asked again and again while a release or a host is
// watched, so each wants more than chance would explain. They differ in what they know about "before".

// ExceedsRate is for a watch, which has a limit and no sample to compare with. The errors must be three standard
// deviations above what the limit allows.
func (c Counts) ExceedsRate(allowedPercent float64) bool {
	n, p := float64(c.Responses), allowedPercent/100
	return float64(c.Errors) > n*p+3*math.Sqrt(n*p*(1-p))
}

// IsUnlikelyAtRate is for a canary, which cannot wait for many responses. By Chernoff's bound, the allowed rate
// would give so many errors less than once in 1,000 tries.
func (c Counts) IsUnlikelyAtRate(allowedPercent float64) bool {
	return chance.Bound(c.Errors, c.Responses, allowedPercent/100) < 0.001
}

// ExceedsSampleBy is for failures that are common anyway, such as 404. Their share must be higher than in the
// earlier sample by a margin, and by four standard errors.
func (c Counts) ExceedsSampleBy(earlier Counts, marginPercent float64) bool {
	excess := (c.ErrorPercent() - earlier.ErrorPercent() - marginPercent) / 100
	pooled := c.Plus(earlier).ErrorPercent() / 100
	return excess > 4*math.Sqrt(pooled*(1-pooled)*(1/float64(c.Responses)+1/float64(earlier.Responses)))
}

// ExceedsSample is for a host's access log, where both samples may be small. It is Fisher's exact test, one-sided, at 1 %.
func (c Counts) ExceedsSample(earlier Counts) bool {
	both := c.Plus(earlier)
	sum := 0.0
	for late := c.Errors; late <= min(both.Errors, c.Responses); late++ {
		sum += math.Exp(logChoose(c.Responses, late) + logChoose(earlier.Responses, both.Errors-late) - logChoose(both.Responses, both.Errors))
	}
	return sum < 0.01
}

func logChoose(n, k int64) float64 {
	logFactorial := func(x int64) float64 {
		value, _ := math.Lgamma(float64(x + 1))
		return value
	}
	return logFactorial(n) - logFactorial(k) - logFactorial(n-k)
}
