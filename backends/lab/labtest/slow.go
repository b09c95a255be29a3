package labtest

import "testing"

// Slow leaves a test out of "make check", which uses -short. The race detector uses -short
// too, and still runs the test.
func Slow(t testing.TB) {
	t.Helper()
	if testing.Short() && !DetectsRaces {
		t.Skip("slow: run it without -short")
	}
}
