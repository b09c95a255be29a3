package ssh

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"sync"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/ssh/sshtest"
)

func sh(t *testing.T, h *Host, text string) string {
	t.Helper()
	out, err := h.Output(t.Context(), Script{Name: "test", Text: text})
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(out))
}

func await(t *testing.T, j Job, phase Phase) (s JobState) {
	t.Helper()
	sshtest.Until(t, string(phase), func() bool {
		var err error
		if s, err = j.State(t.Context()); err != nil {
			t.Fatal(err)
		}
		return s.Phase == phase
	})
	return s
}

func TestJobs(t *testing.T) {
	t.Parallel()
	testJobs(t, sshtest.Start(t, "h1").Hosts[0])
}

func testJobs(t *testing.T, spec fleet.Host) {
	h := connect(t, spec)
	dir := sh(t, h, `mktemp -d "$HOME/XXXXXX"`)
	id := dir[len(dir)-6:]
	await(t, Job{h, id}, Absent)
	var wg sync.WaitGroup
	for range 3 {
		wg.Go(func() {
			if err := (Job{h, id}).Start(t.Context(), "cd "+dir+"; echo once >>count; echo out; until [ -e go ]; do sleep 0.02; done; echo err >&2; exit 3", nil); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	await(t, Job{h, id}, Running)
	h.pool.Close()

	h = connect(t, spec)
	sh(t, h, "touch "+dir+"/go")
	if s := await(t, Job{h, id}, Exited); s.Code != 3 || string(s.Output) != "out\nerr\n" || sh(t, h, "cat "+dir+"/count") != "once" {
		t.Errorf("code %d, output %q", s.Code, s.Output)
	}

	chatty := Job{h, id + "chatty"}
	chatty.Start(t.Context(), "head -c 6000000 /dev/zero; echo the end", nil)
	if s := await(t, chatty, Exited); len(s.Output) != 64<<10 || !strings.HasSuffix(string(s.Output), "the end\n") {
		t.Errorf("%d bytes", len(s.Output))
	}
	sh(t, h, `d=$HOME/.ringside/jobs/`+chatty.name()+`; [ $(cat $d/* | wc -c) -lt 5300000 ] && rm -r $d`)

	failing := Job{h, id + "failing"}
	failing.Start(t.Context(), "seq 10000001 10600000; exit 1", nil)
	log := failing.FailureLog(t.Context(), await(t, failing, Exited))
	if want := (1 << 20) / len("10600000\n"); len(log) != want || log[want-1] != "10600000" {
		t.Errorf("got %d lines, want the last %d", len(log), want)
	}
	sh(t, h, failing.DiscardOutput())

	testStop(t, h, "sh tree")
}

// lives reports whether the process whose ID is in a file exists.
func lives(t *testing.T, h *Host, file string) bool {
	return sh(t, h, "tr -d '\\000' </proc/$(cat "+file+")/cmdline; true") != ""
}

// startTree starts a job that runs the script "tree" with the given command. The script
// starts a process that cleans up on SIGTERM, one that ignores it, and a daemon.
func startTree(t *testing.T, h *Host, command string) (job Job, dir string) {
	dir = sh(t, h, `mktemp -d "$HOME/XXXXXX"`)
	sh(t, h, "cd "+dir+`; cat >tree <<'END'
setsid sh -c 'echo $$ >daemon; exec sleep 600' </dev/null >/dev/null 2>&1 &
sh -c 'trap "" TERM HUP; echo $$ >deaf; exec sleep 600' >/dev/null 2>&1 &
sh -c 'trap "" HUP; trap "true >cleaned; exit" TERM; echo $$ >polite; sleep 600 & wait' &
wait
END`)
	job = Job{h, dir[len(dir)-6:]}
	if err := job.Start(t.Context(), "cd "+dir+"; "+command+"; touch continued", nil); err != nil {
		t.Fatal(err)
	}
	sshtest.Until(t, "the job's processes", func() bool {
		return sh(t, h, "cd "+dir+"; [ -s daemon -a -s deaf -a -s polite ]; echo $?") == "0"
	})
	return job, dir
}

func testStop(t *testing.T, h *Host, command string) {
	job, dir := startTree(t, h, command)
	defer sh(t, h, "kill $(cat "+dir+"/daemon); true")
	if err := job.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string]bool{"daemon": true, "deaf": false, "polite": false} {
		if got := lives(t, h, dir+"/"+file); got != want {
			t.Errorf("%s: the %s process lives: %t", command, file, got)
		}
	}
	if got := sh(t, h, "cd "+dir+"; echo c*"); got != "cleaned" {
		t.Errorf("%s: the job left %q", command, got)
	}
	if s, err := job.State(t.Context()); s.Phase != Vanished || job.Stop(t.Context()) != nil {
		t.Errorf("%s: %s, %v", command, s.Phase, err)
	}
}

func TestFiles(t *testing.T) {
	t.Parallel()
	testFiles(t, connect(t, sshtest.Start(t, "h1").Hosts[0]))
}

func testFiles(t *testing.T, h *Host) {
	ctx, dir := t.Context(), sh(t, h, `mktemp -d "$HOME/XXXXXX"`)
	id, path := dir[len(dir)-6:], dir+"/it's a file"
	file := func(path, text, backup string) File {
		return File{Path: path, Content: strings.NewReader(text), Sum: fmt.Sprintf("%x", sha256.Sum256([]byte(text))), Mode: 0o640, Backup: backup}
	}
	want := func(err error, text, listing string) {
		t.Helper()
		got, _ := h.ReadFile(ctx, path, 1<<20)
		if have := sh(t, h, "cd "+dir+`; for f in .*.part *; do [ ! -e "$f" ] || stat -c '%a %n' "$f"; done`); err != nil || string(got) != text || have != listing {
			t.Errorf("%v; content %.20q, directory %q", err, got, have)
		}
	}
	binary := strings.Repeat("\x00\xff\nringside:", 20000)
	want(h.WriteFile(ctx, file(path, binary, id+"1")), binary, "640 it's a file")
	if sum, err := h.Sum(ctx, File{Path: path}); err != nil || sum != file("", binary, "").Sum {
		t.Error(sum, err)
	}
	if _, err := h.ReadFile(ctx, path, 1000); err == nil {
		t.Error("a file beyond the limit was read")
	}
	if end, err := h.Tail(ctx, path, 12); string(end) != binary[:12] {
		t.Errorf("its end: %q, %v", end, err)
	}
	cut := file(path, "whole", "")
	cut.Content = strings.NewReader("who")
	if err := h.WriteFile(ctx, cut); err == nil || !strings.Contains(err.Error(), "checksum") {
		t.Errorf("half a file: %v", err)
	}
	want(nil, binary, "640 it's a file")

	sh(t, h, "cd "+dir+"; chmod 444 it*; ln -s it* link")
	want(h.WriteFile(ctx, file(dir+"/link", "new", id+"2")), "new", "444 it's a file\n777 link")
	want(h.Restore(ctx, file(dir+"/link", "", id+"2")), binary, "444 it's a file\n777 link")
	want(h.Restore(ctx, file(path, "", id+"1")), "", "")
	if err := h.WriteFile(ctx, file(dir, "text", "")); err == nil {
		t.Error("a directory was replaced")
	}
}
