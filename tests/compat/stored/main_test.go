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
	"slices"
	"strings"
	"testing"

	"ringside/backends/lab/labtest"
	"ringside/views/cli"
	"ringside/views/command"
)

// releases are in order, oldest first. docs/reference/upgrading.md has their commits.
var releases = []string{"0.1", "0.2", "0.3", "0.4", "0.5", "0.6", "0.7", "0.8", newest}

// newest is the last release. It has a sample of every case that is not retired.
const newest = "0.9"

var (
	binary = flag.String("binary", "", "the newest release's binary: run it now, instead of reading what it left in testdata")
	update = flag.Bool("update", false, "write what -binary leaves in the tests that pass to testdata, and delete the samples that no case lists")
)

// since returns the given release and all later ones, except the newest.
func since(release string) []string {
	return releases[slices.Index(releases, release) : len(releases)-1]
}

// withSamples returns the releases that have a sample of a case, oldest first.
func withSamples(older []string, isRetired bool) []string {
	if isRetired {
		return older
	}
	return slices.Concat(older, []string{newest})
}

// chooseReleases returns those of a case's releases to test: the last two and the given ones, or all in
// a whole sweep. With a binary, it is only the newest.
func chooseReleases(all []string, always ...string) []string {
	lastTwo := all[max(0, len(all)-2):]
	return slices.DeleteFunc(slices.Clone(all), func(release string) bool {
		if *binary != "" {
			return release != newest
		}
		return !labtest.Exhaustive() && !slices.Contains(lastTwo, release) && !slices.Contains(always, release)
	})
}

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
	_ = flag.Set("test.parallel", "6") // each test starts processes, which the labs must keep up with
	code := labtest.Run(m)
	if *update {
		if err := updateArchives(); err != nil {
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
