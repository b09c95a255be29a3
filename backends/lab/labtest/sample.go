package labtest

import (
	"flag"
	"maps"
	"os"
	"slices"
	"strings"
)

// Exhaustive reports whether a sweep over kill points, faults, seeds or releases runs every case.
// Otherwise it runs a fixed sample. A -run that names subtests chooses from all of them.
func Exhaustive() bool {
	asked := os.Getenv("RINGSIDE_TEST_SWEEPS") != "" || os.Getenv("RINGSIDE_TEST_ALL") != ""
	namesSubtests := strings.Contains(flag.Lookup("test.run").Value.String(), "/")
	return asked || namesSubtests
}

// A Sample picks the cases of a sweep, which must come in a fixed order.
type Sample struct{ stride, seen int }

// OneIn returns a sample of the first case and every nth after it, or of all if sweeps are
// exhaustive. In nested loops, n should share no factor with the length of the inner ones.
func OneIn(n int) *Sample {
	if Exhaustive() {
		return &Sample{stride: 1}
	}
	return &Sample{stride: n}
}

// Skips reports whether the next case is left out.
func (s *Sample) Skips() bool {
	position := s.seen
	s.seen++
	return position%s.stride != 0
}

// SampleOf returns the cases of a table that OneIn picks, in the order of their names.
func SampleOf[Case any](oneIn int, table map[string]Case) map[string]Case {
	sample := OneIn(oneIn)
	picked := map[string]Case{}
	for _, name := range slices.Sorted(maps.Keys(table)) {
		if !sample.Skips() {
			picked[name] = table[name]
		}
	}
	return picked
}
