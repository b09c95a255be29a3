package containers_test

import (
	"flag"
	"os"
	"testing"

	"ringside/backends/lab/labtest"
)

// Every run waits for its containers to settle. More tests at once would crowd the real engine.
func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "5")
	os.Exit(labtest.RunPatiently(m))
}
