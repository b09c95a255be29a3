package traffic

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"ringside/backends/base/retry"
	"ringside/backends/fleet"
)

func TestSlotsInSeveralFilesOfARealHAProxy(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/usr/sbin/haproxy"); err != nil {
		t.Skip("needs haproxy")
	}

	dir, err := os.MkdirTemp("", "haproxy") // short enough for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	_ = os.Mkdir(dir+"/conf.d", 0o700)
	write := func(name, text string) {
		if err := os.WriteFile(dir+"/"+name, []byte(strings.ReplaceAll(text, "DIR", dir)+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("state", "1")
	write("main.cfg", "global\nstats socket DIR/admin level admin\nserver-state-file DIR/state\nfrontend f\nbind DIR/front")
	write("conf.d/1.cfg", "defaults\nload-server-state-from-file global")
	write("conf.d/2.cfg", "backend b\nserver-template vm 2 unset.invalid:80 disabled init-addr last,127.0.0.2")

	process := exec.Command("/usr/sbin/haproxy", "-db", "-f", dir+"/main.cfg", "-f", dir+"/conf.d/")
	if err := process.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = process.Process.Kill(); _ = process.Wait() })
	for end := time.Now().Add(time.Minute); time.Now().Before(end); _ = retry.Sleep(t.Context(), 20*time.Millisecond) {
		if _, err := os.Stat(dir + "/admin"); err == nil {
			break
		}
	}

	want := func(part string, config ...string) {
		t.Helper()
		p := New(fleet.Service{}, fleet.Traffic{HAProxy: &fleet.HAProxy{Socket: dir + "/admin", Blue: "b", State: dir + "/state", Config: config}})
		if got := fmt.Sprint(p.CheckSlots(t.Context(), fleet.Blue, 2, 80)); !strings.Contains(got, part) {
			t.Errorf("with the config %q: got %s; want %s", config, got, part)
		}
	}
	want("[] <nil>")
	want("[] <nil>", dir+"/main.cfg", dir+"/conf.d")
	want("has loaded 3 files", dir+"/main.cfg")

	write("conf.d/1.cfg", "defaults")
	want("add: load-server-state-from-file global")
	os.Remove(dir + "/conf.d/1.cfg")
	want("cannot read")
}
