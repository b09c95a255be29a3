//go:build linux

// Package stored tests that what a release stored opens whole. testdata has, for each release,
// the state directories that its binary left in small labs; the tests hand them to this
// version, in labs of the same shape. See docs/reference/upgrading.md.
package stored

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/lab/labtest"
	"ringside/views/cli"
	"ringside/views/command"
)

// releases are in order, oldest first. docs/reference/upgrading.md has their commits.
var releases = []string{"0.1", "0.2", "0.3", "0.4", "0.5", "0.6", "0.7", "0.8"}

var (
	binary        = flag.String("binary", "", "a release's binary: run it now, instead of reading what it left in testdata")
	binaryRelease = flag.String("release", "", "which release -binary is")
	update        = flag.Bool("update", false, "with -binary: write what it leaves in the tests that pass to testdata")
)

// TestMain lets the test binary stand in for ringside, Packer and Docker's client, under those names.
func TestMain(m *testing.M) {
	switch {
	case filepath.Base(os.Args[0]) == "packer":
		os.Exit(packer(os.Args[1:]))
	case filepath.Base(os.Args[0]) == "docker":
		os.Exit(dockerClient(os.Args[1:]))
	case os.Getenv("RINGSIDE_TEST_MAIN") != "":
		os.Exit(command.Main(context.Background(), cli.Options{Args: os.Args[1:]}))
	}
	flag.Parse()
	if *binary != "" {
		os.Setenv("RINGSIDE_TEST_SWEEPS", "1") // a recording needs every case
	}
	_ = flag.Set("test.parallel", "6") // each test starts processes, which the labs must keep up with
	code := labtest.Run(m)
	if *update {
		if err := saveRecorded(*binaryRelease); err != nil {
			fmt.Println(err)
			code = 1
		}
	}
	os.Exit(code)
}

// packer passes a build to the lab's Packer, which runs in the test's process.
func packer(args []string) int {
	if len(args) == 0 || args[0] != "build" {
		return 0
	}
	dir, _ := os.Getwd()
	res, err := http.PostForm(os.Getenv("LAB_PACKER"), url.Values{"dir": {dir}, "command": {strings.Join(args, "\n")}})
	if err != nil {
		fmt.Println(err)
		return 1
	}
	defer res.Body.Close()
	_, _ = io.Copy(os.Stdout, res.Body)
	return 0
}

// dockerClient answers the cleanup after a build. The lab's Packer starts no container to list.
func dockerClient(args []string) int {
	if len(args) > 0 && args[0] == "ps" {
		return 0
	}
	fmt.Fprintln(os.Stderr, "the test's docker knows only ps, not", args)
	return 1
}
