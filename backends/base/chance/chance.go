// Package chance tells a difference from bad luck.
package chance

import "math"

// Bound returns Chernoff's upper bound of the chance that so many tries or more are hits, if each is one with
// the chance p.
func Bound(hits, tries int64, p float64) float64 {
	q := float64(hits) / float64(tries)
	if hits == 0 || q <= p {
		return 1
	}
	surprise := float64(hits) * math.Log(q/p)
	if misses := tries - hits; misses > 0 {
		surprise += float64(misses) * math.Log((1-q)/(1-p))
	}
	return math.Exp(-surprise)
}
