//go:build !race

package labtest

// DetectsRaces reports whether the race detector is on.
const DetectsRaces = false
