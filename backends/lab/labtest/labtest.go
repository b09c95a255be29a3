// Package labtest runs tests that mostly wait for a lab, another process or a screen, rather
// than use the CPU.
package labtest

import (
	"flag"
	"testing"
)

// together is the default for -parallel. Go's default is the number of cores, which leaves
// them idle in these tests.
const together = "16"

// Run runs a package's tests from TestMain and returns the exit code.
func Run(m *testing.M) int {
	flag.Parse()
	if f := flag.Lookup("test.parallel"); f.Value.String() == f.DefValue {
		_ = flag.Set(f.Name, together)
	}
	return m.Run()
}
