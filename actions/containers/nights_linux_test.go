package containers_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// server runs the functions of testdata/server.sh, in namespaces of its own.
type server struct {
	*testing.T
	dir, functions string
}

// newServer returns nil in the outer process, once the test has run in the inner one.
func newServer(t *testing.T) *server {
	if dir := os.Getenv("RINGSIDE_TEST_INSIDE"); dir != "" {
		functions, _ := filepath.Abs("testdata/server.sh")
		s := &server{t, dir, functions}
		t.Cleanup(func() { s.try("docker ps -aq | xargs docker rm -f") })
		s.must("start_server")
		return s
	}

	if os.Getenv("RINGSIDE_TEST_ALL") != "1" || os.Getenv("RINGSIDE_TEST_COMPOSE") == "" || os.Getuid() != 0 {
		t.Skip("needs root, RINGSIDE_TEST_ALL=1 and RINGSIDE_TEST_COMPOSE")
	}
	for _, program := range []string{"dockerd", "docker-registry", "busybox", "nginx", "haproxy", "redis-server", "curl"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip(err)
		}
	}

	bin := t.TempDir()
	if out, err := exec.Command("go", "build", "-o", bin, "ringside").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	inner := exec.Command("unshare", "-nmpf", "--kill-child", "--mount-proc", "sh", "-c", `"$@"; exit`, "-", os.Args[0], "-test.v", "-test.run", "^"+t.Name()+"$")
	inner.Env = append(os.Environ(), "RINGSIDE_TEST_INSIDE="+t.TempDir(), "PATH="+bin+":"+os.Getenv("PATH"))
	inner.Stdout, inner.Stderr = os.Stdout, os.Stderr
	if err := inner.Run(); err != nil {
		t.Fatal(err)
	}
	return nil
}

func (s *server) try(script string) (string, int) {
	c := exec.Command("bash", "-ec", `. "$0"; `+script, s.functions)
	c.Dir = s.dir
	out, _ := c.CombinedOutput()
	return strings.TrimSpace(string(out)), c.ProcessState.ExitCode()
}

func (s *server) exits(want int, script string) string {
	s.Helper()
	out, code := s.try(script)
	if code != want {
		s.Fatalf("%s: got exit %d, want %d:\n%s", script, code, want, out)
	}
	return out
}

func (s *server) must(script string) string {
	s.Helper()
	return s.exits(0, script)
}

// prints allows for programs that are still starting.
func (s *server) prints(script string, want any) {
	s.Helper()
	for until := time.Now().Add(20 * time.Second); ; time.Sleep(200 * time.Millisecond) {
		got, _ := s.try(script)
		if got == fmt.Sprint(want) {
			return
		}
		if time.Now().After(until) {
			s.Fatalf("%s: got %q, want %v", script, got, want)
		}
	}
}

func TestSevenNights(t *testing.T) {
	s := newServer(t)
	if s == nil {
		return
	}
	s.must("start_projects")

	const badNight, fixedNight = 2, 6
	blog := 0
	for night := 1; night <= 7; night++ {
		s.must(fmt.Sprintf("redis rpush rows %d; publish shop %[1]d; publish wiki %[1]d; free_an_address %[1]d", night))
		if night%3 == 1 {
			s.must(fmt.Sprint("publish db ", night))
		}
		code := 0
		switch night {
		case badNight:
			s.must("publish blog bad 'echo tried >>/data/tries; echo FATAL: no such table; exit 1'")
			code = 3
		case 1, fixedNight:
			s.must(fmt.Sprint("publish blog ", night))
			blog = night
		}

		t.Log("night", night, s.exits(code, "ringside containers recreate --all --verify 2s --keep 1s --yes --accept none --reason nightly"))
		check := func() {
			s.prints("page shop; page blog; page wiki; page wiki secret", fmt.Sprintf("shop %d\nblog %d\nwiki %[1]d\n401", night, blog))
			s.prints("redis llen rows", night)
			s.prints("docker ps -q | wc -l", 5+7-night)
		}
		check()
		if status, _ := s.try("ringside status"); strings.Contains(status, "not updated") != (night >= badNight && night < fixedNight) {
			t.Errorf("night %d: want a problem just while the bad image is the newest, got:\n%s", night, status)
		}
		if images := strings.Fields(s.must("docker images -aq")); len(images) > 11 {
			t.Errorf("night %d: got %d images, want at most 6 in use, 4 kept and the bad one", night, len(images))
		}

		s.must("for p in shop blog wiki edge; do compose $p restart; done")
		if night == 3 || night == 4 {
			s.must("docker system prune -f")
		}
		check()
	}

	s.prints("docker exec blog-web-1 cat /data/tries", "tried")
	s.must("ringside containers recreate --all --yes --accept none --reason nightly")
	s.prints("docker ps -aq | wc -l; docker images -aq | wc -l", "5\n6")
}

func TestProxiesFollow(t *testing.T) {
	s := newServer(t)
	if s == nil {
		return
	}
	s.must("start_projects; start_haproxy")

	const yes, both = " --yes --reason test", "page wiki; curl -s -m 2 --noproxy '*' 10.9.0.81/release"
	s.must("free_an_address 1; ringside containers restart wiki-web-1" + yes)
	s.prints(both, "wiki 0\nwiki 0")

	s.must("free_an_address 2; publish wiki 1; ringside projects recreate wiki --verify 1s" + yes)
	s.must("free_an_address 3; ringside runs rollback $(last_run)" + yes)
	s.prints(both+"; page wiki secret", "wiki 0\nwiki 0\n401")

	// nginx refuses a configuration with an upstream that is not running.
	out := s.exits(3, "compose blog stop; free_an_address 4; publish wiki 2; ringside projects recreate wiki --verify 1s"+yes)
	if t.Log(out); !strings.Contains(out, "edge-web-1 may still send") {
		t.Error("want a pause that names the proxy")
	}
	s.prints("docker ps -aq -f label=com.docker.compose.project=wiki | wc -l", 1)
	s.must("compose blog start; ringside runs resume $(last_run)" + yes)
	s.prints(both+"; page wiki secret", "wiki 2\nwiki 2\n401")
}

func TestProxiesFollowDuringTheWatch(t *testing.T) {
	s := newServer(t)
	if s == nil {
		return
	}
	s.must("start_projects; free_an_address 1; publish wiki 1")
	s.must("ringside projects recreate wiki --verify 10m --detach --yes --reason test")
	s.prints("page wiki", "wiki 1")

	// The old container returns to its own address, which the proxy no longer has.
	s.must("docker network disconnect front wiki-web-1; docker run -d --network front $registry/filler; docker kill wiki-web-1")
	s.prints("page wiki", "wiki 0")
}
