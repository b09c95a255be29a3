//go:build linux

package stored

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/cloud"
	"ringside/backends/ssh/sshtest"
)

// world is a lab, a configuration file for it, and a state directory.
type world struct {
	t     *testing.T
	dir   string
	lab   *lab.Lab
	farm  *sshtest.Farm
	cloud *cloud.Cloud
	fleet *fleet.Fleet
	more  string // added to the configuration
	env   []string

	onSession    func()   // is called before each SSH session of rebooting; may be nil
	trackedFiles []string // the files in containers that a snapshot has

	// These are for real systems.
	wrapper                     []string // the command that runs ringside
	engineSocket                string
	beforeCapture, afterRestore func() // copy files to the state directory, and back

	// names holds what differs between two labs of one shape, such as ports and IDs.
	names map[string]string
}

func newWorld(t *testing.T, shape func(*world)) *world {
	dir, err := os.MkdirTemp("", "ringside-stored-") // short, because it holds sockets
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	w := &world{t: t, dir: dir, fleet: &fleet.Fleet{Environment: "development"}, names: map[string]string{"dir": dir}}
	self, err := os.Executable()
	w.must(err)
	w.must(os.Mkdir(w.path("bin"), 0o700))
	w.must(os.Symlink(self, w.path("bin/packer")))
	w.must(os.Symlink(self, w.path("bin/docker")))
	w.env = []string{"HOME=" + dir, "XDG_STATE_HOME=" + w.path("state"), "RINGSIDE_CONFIG=" + w.path("ringside.yaml"),
		"RINGSIDE_SHARED=" + w.path("shared"), "RINGSIDE_TEST_MAIN=1", "RINGSIDE_BOOT_WAIT=0s", "PATH=" + w.path("bin") + ":/usr/bin:/bin"}
	shape(w)
	for _, h := range w.fleet.Hosts {
		if h.SSH != nil {
			w.names[h.Name+"'s address"] = fmt.Sprint(h.SSH.Address, ":", h.SSH.Port)
		}
	}
	w.configure()
	return w
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) path(name string) string { return filepath.Join(w.dir, name) }

func (w *world) write(name, text string) {
	w.must(os.MkdirAll(filepath.Dir(w.path(name)), 0o700))
	syscall.ForkLock.RLock() // a concurrent fork would keep a script open for writing, so that it cannot run
	defer syscall.ForkLock.RUnlock()
	w.must(os.WriteFile(w.path(name), []byte(text), 0o700))
}

func (w *world) configure() { w.write("ringside.yaml", string(fleet.Starter(w.fleet))+"\n"+w.more) }

func (w *world) start(o lab.Options) {
	o.Seed, o.Dir = 1, w.dir
	l, err := lab.Start(o)
	w.must(err)
	w.t.Cleanup(func() { l.Close() })
	w.lab, w.fleet = l, l.Fleet()
	if *binary == "" {
		for _, h := range w.fleet.Hosts {
			if h.BMC != nil {
				h.BMC.Timeout = 5 * time.Second
			}
		}
	}
}

// command returns a command line for a release's binary or, if that is "", for this version.
// Whatever follows " -- " is one argument, and FARM is the directory of the shells' hosts.
func (w *world) command(binary, line string) *exec.Cmd {
	if binary == "" {
		binary, _ = os.Executable()
		line = "--read-timeout 1m " + line
	}
	words, last, dash := strings.Cut(strings.ReplaceAll(line, "FARM", w.names["hosts"]), " -- ")
	args := strings.Fields(words)
	if dash {
		args = append(args, "--", last)
	}
	ctx, cancel := context.WithTimeout(w.t.Context(), 5*time.Minute)
	w.t.Cleanup(cancel)
	args = slices.Concat(w.wrapper, []string{binary}, args)
	c := exec.CommandContext(ctx, args[0], args[1:]...)
	if w.wrapper != nil {
		c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		c.Cancel = func() error { return syscall.Kill(-c.Process.Pid, syscall.SIGKILL) }
	}
	c.Dir, c.Env, c.WaitDelay = w.dir, w.env, time.Second
	return c
}

type result struct {
	code     int
	out, err string
}

func (w *world) run(binary, line string) result {
	w.t.Helper()
	var out, errOut bytes.Buffer
	c := w.command(binary, line)
	c.Stdout, c.Stderr = &out, &errOut
	if err := c.Run(); c.ProcessState == nil {
		w.t.Fatal(err)
	}
	return result{c.ProcessState.ExitCode(), out.String(), errOut.String()}
}

// succeed runs and confirms a command that must work.
func (w *world) succeed(binary, line string) result {
	w.t.Helper()
	r := w.run(binary, yes+line)
	if r.code != 0 {
		w.t.Fatalf("%s: %+v, want exit code 0", line, r)
	}
	return r
}

// needProgram puts a program of this machine into the PATH, or skips the test.
func (w *world) needProgram(name string) {
	path, err := exec.LookPath(name)
	if err != nil && os.Getenv("RINGSIDE_REQUIRE_HOSTS") == "" {
		w.t.Skip("needs " + name)
	}
	w.must(err)
	w.must(os.Symlink(path, w.path("bin/"+name)))
}

// shortSum returns the hash by which a state file names its configuration.
func shortSum(path string) string { return fmt.Sprintf("%.6x", sha256.Sum256([]byte(path))) }

func (w *world) rows(binary, line string) (rows []map[string]any) {
	w.t.Helper()
	r := w.run(binary, line+" --output json")
	if err := json.Unmarshal([]byte(r.out), &rows); err != nil {
		w.t.Fatalf("%s: %v: %+v", line, err, r)
	}
	return rows
}

// learn adds the IDs and end times in a listing to the names.
func (w *world) learn(line string) {
	for _, row := range w.rows("", line) {
		w.names[fmt.Sprint(line, ": ", row["name"])] = row["id"].(string)
		if ends, ok := row["ends"].(string); ok {
			w.names[fmt.Sprint(line, ": end of ", row["name"])] = ends
		}
	}
}
