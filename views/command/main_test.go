package command

import (
	"fmt"
	"os"
	"testing"
	"time"

	"ringside/backends/build"
	"ringside/backends/lab/labtest"
)

func TestMain(m *testing.M) {
	build.Supervise()
	completeLimit = time.Minute
	home, err := os.MkdirTemp("", "ringside-command-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Setenv("DOCKER_CONFIG", home) // not that of whoever runs the tests
	code := labtest.Run(m)
	os.RemoveAll(home)
	os.Exit(code)
}
