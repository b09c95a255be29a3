package command

import (
	"context"
	"flag"
	"fmt"
	"os"
	"testing"
	"time"

	"ringside/backends/build"
	"ringside/backends/lab/labtest"
	"ringside/backends/sandbox"
	"ringside/views/cli"
)

func TestMain(m *testing.M) {
	build.Supervise()
	cli.CompleteLimit, sandbox.ReadLimit = time.Minute, time.Minute
	if os.Getenv("RINGSIDE_TEST_MAIN") != "" { // a test's shell script runs this program as ringside
		os.Exit(Main(context.Background(), cli.Options{Args: os.Args[1:]}))
	}
	home, err := os.MkdirTemp("", "ringside-command-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Setenv("DOCKER_CONFIG", home) // don't use the config of the user running the tests

	// Jobs on hosts start sessions of their own, and Linux gives each session as much time as this
	// whole process. With more of them at once, its simulated servers miss their deadlines.
	_ = flag.Set("test.parallel", "6")
	code := labtest.RunPatiently(m)
	os.RemoveAll(home)
	os.Exit(code)
}
