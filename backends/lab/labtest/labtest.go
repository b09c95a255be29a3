// Package labtest runs tests that spend most of their time waiting for a lab, another
// process or a screen.
package labtest

import (
	"flag"
	"testing"
)

// Run runs a package's tests from its TestMain and returns the exit code. Unless -parallel
// is set, it runs more tests at a time than Go's default of one per core, which would
// leave the cores idle.
func Run(m *testing.M) int {
	flag.Parse()
	together := "16"
	if testing.Short() { // -short is used with the race detector, which makes tests CPU-bound
		together = "8"
	}
	if f := flag.Lookup("test.parallel"); f.Value.String() == f.DefValue {
		_ = flag.Set(f.Name, together)
	}
	return m.Run()
}
