package install

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/fleet/bound"
	"ringside/backends/fleet/safe"
	"ringside/backends/install"
	"ringside/backends/results"
	"ringside/backends/ssh"
)

const (
	maxResults = 8 << 20 // bytes from one host
	maxListed  = 20      // tests named in a record
)

// test runs the tests on the host, then those on this machine. The count decides; the exit code
// is only shown.
func (j *job) test(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, j.profile.Limits[install.Tests])
	defer cancel()
	r := &j.record
	r.Tests = nil
	for _, t := range []struct {
		command string
		run     func(context.Context, string) (report *results.Report, evidence string)
	}{{j.profile.Tests, j.testThere}, {j.profile.LocalTests, j.testHere}} {
		if t.command == "" {
			continue
		}
		report, evidence := t.run(ctx, t.command)
		if ctx.Err() != nil {
			report.Problems = append([]string{"the tests were stopped after " + fleet.Span(j.env.Now().Sub(r.Since))}, report.Problems...)
		}
		r.Saw(j.env.Now(), "%s", report.Sum())
		reasons := report.Problems
		for _, x := range report.Bad() {
			reasons = append(reasons, strings.TrimSuffix(fmt.Sprintf("%s: %s: %s", x.Status, x.Name(), x.Reason()), ": "))
		}
		r.Tests = append(append(r.Tests, report.Sum()+" ("+evidence+")"), reasons[:min(len(reasons), maxListed)]...)
		if !report.Green() {
			j.progress.Log("%s", strings.Join(r.Tests, "\n"))
			if bad := report.Bad(); bad != nil {
				return stuck{"the tests are red", report.Sum() + "; first: " + bad[0].Name()}
			}
			return stuck{"the tests are red", reasons[0]}
		}
	}
	return nil
}

func exited(code int, stderr string) string {
	if last := strings.TrimSpace(fleet.CleanLines(stderr)); code != 0 && last != "" {
		return fmt.Sprintf("exit code %d: %.200s", code, last[strings.LastIndexByte(last, '\n')+1:])
	}
	return fmt.Sprint("exit code ", code)
}

func (j *job) testThere(ctx context.Context, command string) (*results.Report, string) {
	out, err := j.shell.Run(ctx, ssh.Script{Name: "command", Text: `eval "$1"`, Args: []string{command}, Limit: maxResults})
	report := results.Read(bytes.NewReader(out.Out), results.Options{})
	if out.Cut {
		err = bound.Exceeded(maxResults, "its test results")
	}
	if err != nil {
		report.Problems = append([]string{fleet.Reason(err)}, report.Problems...)
		return report, "no exit code"
	}
	return report, exited(out.Code, out.Stderr)
}

func (j *job) testHere(ctx context.Context, command string) (*results.Report, string) {
	select { // this machine bears no more than a wave
	case j.turns <- struct{}{}:
		defer func() { <-j.turns }()
	case <-ctx.Done():
	}
	in, out := io.Pipe()
	stderr := bound.NewOutput(16 << 10)
	c := exec.CommandContext(ctx, "sh", "-c", command)
	c.Env = append(os.Environ(), "RINGSIDE_HOST="+j.Name, "RINGSIDE_ADDRESS="+j.host.SSH.Address)
	c.Stdout, c.Stderr, c.WaitDelay = out, stderr, 10*time.Second
	var failed error
	safe.Go("tests of "+j.Name, func() {
		failed = c.Run()
		out.Close()
	})
	ended := int64(0)
	report := results.Read(in, results.Options{Ended: func(results.Test) {
		ended++
		j.progress.Amount(ended, 0, "tests")
	}})
	_, _ = io.Copy(io.Discard, in) // let the tests finish and clean up
	if c.ProcessState == nil {
		return report, "not started: " + fleet.Reason(failed)
	}
	return report, exited(c.ProcessState.ExitCode(), stderr.String())
}
