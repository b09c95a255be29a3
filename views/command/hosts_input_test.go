package command

import (
	"bytes"
	"io"
	"os"
	"strings"
	"testing"

	"ringside/views/cli"
)

func (b *sshBench) feed(in io.Reader, code int, args string) string {
	b.t.Helper()
	var out, errOut bytes.Buffer
	a := b.app(&out, &errOut, strings.Fields(args)...)
	a.Prompt.In = in
	if got := execute(b.t, a); got != code {
		b.t.Fatalf("%s: exit code %d, want %d\n%s%s", args, got, code, &out, &errOut)
	}
	return out.String()
}

func TestHostsRunDeliversItsInput(t *testing.T) {
	b := newSSHBench(t, 2)
	b.Write("", "input", "first\nconfidential\n")
	file, err := os.Open(b.Path("", "input"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	wantFile := func(host, want string) {
		t.Helper()
		if got := b.Read(host, "f"); got != want {
			t.Errorf("%s has %q, want %q", host, got, want)
		}
	}

	b.feed(file, 0, "hosts run --all -y -- tee f")
	wantFile("h2", "first\nconfidential")
	if record := b.want(0, "runs show -o json "+b.lastRun()); strings.Contains(record, "confidential") {
		t.Errorf("the input is recorded: %s", record)
	}
	if out := b.feed(file, 0, "hosts run h1 -- tail -n 1"); !strings.Contains(out, "confidential") {
		t.Errorf("a read-only command printed %q, want its input", out)
	}

	idle, writer, _ := os.Pipe()
	defer idle.Close()
	defer writer.Close()
	file.Read(make([]byte, len("first\n"))) // as "while read" does
	for _, in := range []*os.File{file, idle} {
		b.feed(in, cli.ExitUsage, "hosts run h1 -y -- tee f")
		b.feed(in, 0, "hosts run h1 -y -- touch f")
	}
	b.feed(bytes.NewReader(make([]byte, 16<<20+1)), cli.ExitUsage, "hosts run h1 -y --stdin -- tee f")
	wantFile("h1", "first\nconfidential")

	b.Script("h1", "sudo", `shift 2; exec "$@"`)
	b.feed(file, 0, "hosts run h1 -y --stdin --sudo -- tee f")
	wantFile("h1", "confidential")
}

func TestHostsRunDoesNotResumeWithoutItsInput(t *testing.T) {
	b := newSSHBench(t, 2)
	b.Write("h2", "f", "old")
	b.SetDown("h2", true)
	b.feed(strings.NewReader("new"), cli.ExitFailed, "hosts run --all -y --stdin -- tee f")

	b.SetDown("h2", false)
	b.want(cli.ExitFailed, "runs resume -y "+b.lastRun(), "input was not recorded")
	if got := b.Read("h1", "f") + " " + b.Read("h2", "f"); got != "new old" {
		t.Errorf("got %q, want new old", got)
	}
}
