//go:build linux

package command

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"ringside/views/cli"
)

// workshop is a configuration with one build, "x", and the Ringside processes that use it.
type workshop struct {
	t   *testing.T
	dir string
	env []string

	engine, repository, base string // set by withEngine
}

func newWorkshop(t *testing.T) *workshop {
	t.Helper()
	t.Parallel()
	dir, err := os.MkdirTemp("", "b") // Packer's sockets need a short path
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	w := &workshop{t: t, dir: dir, env: []string{"HOME=" + dir, "XDG_STATE_HOME=" + dir, "TMPDIR=" + dir + "/tmp", "RINGSIDE_SHARED=" + dir + "/shared",
		"RINGSIDE_CONFIG=" + dir + "/ringside.yaml", "PATH=" + dir + "/bin:" + os.Getenv("PATH"), "DOCKER_BUILDKIT=0", "WORKSHOP=" + dir}}
	if err := os.Mkdir(dir+"/tmp", 0o700); err != nil {
		t.Fatal(err)
	}
	return w
}

func packerWorkshop(t *testing.T) *workshop {
	t.Helper()
	if os.Getenv("RINGSIDE_REQUIRE_PACKER") == "" {
		t.Skip("set RINGSIDE_REQUIRE_PACKER=1; it needs packer, qemu and busybox")
	}
	return newWorkshop(t)
}

func (w *workshop) write(name, text string) {
	w.t.Helper()
	path := filepath.Join(w.dir, name)
	os.MkdirAll(filepath.Dir(path), 0o700)
	syscall.ForkLock.RLock() // a concurrent fork could keep the script open for writing
	defer syscall.ForkLock.RUnlock()
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		w.t.Fatal(err)
	}
}

// configure declares the build with these keys.
func (w *workshop) configure(keys string) {
	text := "environment: verification\n"
	if w.engine != "" {
		text += os.ExpandEnv("engines: [{name: e, address: '$RINGSIDE_TEST_TLS', tls: {ca: '$RINGSIDE_TEST_TLS_CA', cert: '$RINGSIDE_TEST_TLS_CERT', key: '$RINGSIDE_TEST_TLS_KEY'}}]\n")
		keys += fmt.Sprintf(", engine: e, repository: %q", w.repository)
	}
	w.write("ringside.yaml", text+"builds: [{name: x, "+keys+"}]\n")
}

func (w *workshop) template(builders, provisioners string) {
	w.write("src/x.json", fmt.Sprintf(`{"builders": [%s], "provisioners": [%s], "post-processors": [{"type": "manifest"}]}`, builders, provisioners))
	w.configure("packer: src/x.json")
}

func (w *workshop) child(args, point string) (*exec.Cmd, *bytes.Buffer) {
	cmd, out := exec.CommandContext(w.t.Context(), os.Args[0], "-test.run=^TestBuildAndSwapKilled$"), new(bytes.Buffer)
	cmd.Env, cmd.Stdout, cmd.Stderr = append([]string{"RINGSIDE_TEST_CHILD=" + args + " --read-timeout 1m", "RINGSIDE_TEST_POINT=" + point}, w.env...), out, out
	return cmd, out
}

func (w *workshop) want(code int, args string, parts ...string) string {
	w.t.Helper()
	cmd, out := w.child(args, "")
	cmd.Run()
	for _, part := range append(parts, "") {
		if cmd.ProcessState.ExitCode() != code || !strings.Contains(out.String(), part) {
			w.t.Fatalf("%s: exit %d, want %d and %q:\n%s", args, cmd.ProcessState.ExitCode(), code, part, out)
		}
	}
	return out.String()
}

// until waits for a condition. Packer starts a process for each plugin, which is slow on a busy machine.
func (w *workshop) until(what string, ok func() bool) {
	w.t.Helper()
	for end := time.Now().Add(5 * time.Minute); !ok(); time.Sleep(200 * time.Millisecond) {
		if time.Now().After(end) {
			w.t.Fatalf("still waiting for %s; left: %s", what, w.left())
		}
	}
}

func (w *workshop) latest() map[string]any { return decode(w.t, w.want(0, "builds list -o json"))[0] }

// stop sends a signal to Ringside once the build has started. It then checks the output and
// verifies that nothing is left behind.
func (w *workshop) stop(signal syscall.Signal, underWay func() bool) {
	w.t.Helper()
	cmd, out := w.child("build x -y", "")
	if err := cmd.Start(); err != nil {
		w.t.Fatal(err)
	}
	w.until("the build", underWay)
	cmd.Process.Signal(signal)
	cmd.Wait()
	state := "cancelled"
	if signal == syscall.SIGKILL {
		state = "killed"
		w.until("the clean-up", func() bool { return w.left() == "" })
	} else if cmd.ProcessState.ExitCode() != cli.ExitCancelled || !strings.Contains(out.String(), "the build was stopped; it was cleaned up") {
		w.t.Errorf("exit %d:\n%s", cmd.ProcessState.ExitCode(), out)
	}
	w.ended(state)
}

func (w *workshop) ended(state string) map[string]any {
	w.t.Helper()
	r := w.latest()
	if left := w.left(); left != "" || r["state"] != state {
		w.t.Fatalf("want %s, got %v; left behind: %s", state, r, left)
	}
	return r
}

// processes returns the command lines of the builds' processes.
func (w *workshop) processes() (out []string) {
	all, _ := filepath.Glob("/proc/[0-9]*")
	for _, p := range all {
		if env, _ := os.ReadFile(p + "/environ"); bytes.Contains(env, []byte("PACKER_TMP_DIR="+w.dir+"/")) {
			line, _ := os.ReadFile(p + "/cmdline")
			out = append(out, strings.ReplaceAll(string(line), "\x00", " "))
		}
	}
	return out
}

func (w *workshop) runs(program string) func() bool {
	return func() bool { return strings.Contains("\n"+strings.Join(w.processes(), "\n"), "\n"+program) }
}

// left lists the processes, files, containers and untagged images that builds have left behind.
func (w *workshop) left() string {
	left := w.processes()
	for _, pattern := range []string{"tmp/[^r]*", "tmp/ringside-build-*", "ringside/builds/x/scratch-*", "src/out*", "src/packer*"} {
		files, _ := filepath.Glob(filepath.Join(w.dir, pattern))
		left = append(left, files...)
	}
	if w.base != "" && len(left) == 0 { // the containerd image store cannot list images while the clean-up deletes them
		left = append(left, w.docker("ps", "-aq", "--filter", "label=workshop="+w.dir), w.docker("images", "-q", "--filter", "dangling=true", "--filter", "label=workshop="+w.dir))
	}
	return strings.TrimSpace(strings.Join(left, " "))
}

func (w *workshop) sh(script string, args ...string) string {
	w.t.Helper()
	cmd := exec.Command("sh", append([]string{"-ec", script, "sh"}, args...)...)
	cmd.Dir, cmd.Env = w.dir, append([]string{"DOCKER_HOST=" + w.engine}, w.env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		w.t.Fatalf("%s %s: %v\n%s", script, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (w *workshop) docker(args ...string) string { return w.sh(`docker "$@"`, args...) }

// withEngine pushes a base image that has a shell to the registry started by .ci/engines.
// Ringside connects to the engine over TLS, while the test uses its socket.
func (w *workshop) withEngine() *workshop {
	if w.engine = os.Getenv("RINGSIDE_TEST_ENGINE_B"); w.engine == "" && os.Getenv("RINGSIDE_REQUIRE_ENGINES") == "" {
		w.t.Skip("no real engine (see .ci/engines)")
	}
	registry, _, _ := strings.Cut(os.Getenv("RINGSIDE_TEST_PULL"), "/")
	w.repository = registry + "/built/" + strings.ToLower(rand.Text())
	w.base = w.repository + ":base"
	w.sh(`b=$(command -v busybox); mkdir -p root/bin root/tmp root/etc; echo root:x:0:0::/:/bin/sh >root/etc/passwd; cp $b root/bin/busybox
		echo $WORKSHOP >root/etc/workshop # or BuildKit takes the steps of other tests from its cache
		for l in $(ldd $b 2>&1 | grep -o '/[^ ]*'); do cp --parents -L $l root; done
		for p in $($b --list | grep -vx busybox); do ln -s busybox root/bin/$p; done
		tar -C root -c . | docker import -c "LABEL workshop=$WORKSHOP org.opencontainers.image.revision=of-the-base" - $1; docker push -q $1`, w.base)
	w.t.Cleanup(func() { w.sh(`docker images -q $1 | sort -u | xargs docker rmi -f || true`, w.repository) })
	return w
}

func shellLocal(script string) string {
	return fmt.Sprintf(`{"type": "shell-local", "inline": [%q]}`, script)
}

const nullBuilder = `{"type": "null", "communicator": "none"}`

func TestPackerFiles(t *testing.T) {
	w := packerWorkshop(t)
	w.write("src/x.pkr.hcl", `variable "word" { type = string }
source "file" "disk" {
  content = var.word
  target  = "out.img"
}
build {
  sources = ["source.file.disk"]
  provisioner "shell-local" { inline = ["echo 1,disk,artifact,0,file,0,/etc/passwd"] }
  post-processor "manifest" {}
}`)
	w.configure("packer: src/x.pkr.hcl, variables: [word=hello]")
	sum := fmt.Sprintf("%x", sha256.Sum256([]byte("hello")))
	w.want(0, "build x -y", sum)
	run := w.ended("built")["run"].(string)
	images := decode(t, w.want(0, "builds images -o json", sum))
	file := images[0]["file"].(string)
	if text, _ := os.ReadFile(file); len(images) != 1 || string(text) != "hello" {
		t.Fatalf("%v: %q", images, text)
	}
	w.want(0, "runs rollback -y "+run)
	if _, err := os.Stat(file); w.ended("rolled back")["run"] != run || err == nil {
		t.Error("the rollback left the image")
	}
}

func TestPackerFails(t *testing.T) {
	w := packerWorkshop(t)
	w.template(nullBuilder, shellLocal("echo half >out.img; mktemp; setsid sleep 7001 >/dev/null 2>&1 & exit 7"))
	w.want(cli.ExitFailed, "build x -y", "Script exited with non-zero exit status: 7")
	w.ended("failed")
}

// Promise (secrets): A build that asks for input, or prints control sequences, secrets or too much, does no harm.
func TestPackerHostile(t *testing.T) {
	w := packerWorkshop(t)
	w.env = append(w.env, "LICENCE=plum,tree-4711", "NPM_TOKEN=quince-0815-x")
	const flood = "yes $(printf %015624d 0) | head -n 70" // TestPackerFloods tests the full size
	w.write("src/hostile.sh", `read answer || echo no stdin; read answer </dev/tty || echo no terminal
printf '\033]0;title\007\033[2Jcrimson\n'; echo "$LICENCE and $NPM_TOKEN, db_password=sloe-1234"; printf %s "$LICENCE" | base64`)
	w.template(nullBuilder, shellLocal(flood+"; sh hostile.sh")+`, {"type": "breakpoint"}`)
	w.configure("packer: src/x.json, secrets: [LICENCE]")
	said := w.want(cli.ExitFailed, "build x -y", "can't ask")
	said += w.want(0, "runs show --logs "+w.ended("failed")["run"].(string), "no stdin", "no terminal", "crimson", "earlier lines left out")
	said += w.sh(`cat ringside/builds/x/*.json; grep -ra -e tree-4711 -e quince-0815 -e sloe-1234 ringside || true`)
	for _, bad := range []string{"\x1b", "\a", "tree-4711", "quince-0815", "sloe-1234", "cGx1bSx0cmVl"} {
		if strings.Contains(said, bad) {
			t.Errorf("%q got out", bad)
		}
	}
}

// Packer itself needs minutes of CPU time to forward 100 MB of output, and more lines take
// longer. This test therefore uses long lines; TestBuildFloods uses a million short ones
// from a fake Packer.
func TestPackerFloods(t *testing.T) {
	if os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("set RINGSIDE_TEST_ALL=1")
	}
	w := packerWorkshop(t)
	w.template(nullBuilder, shellLocal("yes $(printf %015624d 0) | head -n 6400; echo the end"))
	cmd, out := w.child("build x -y", "")
	if err := cmd.Run(); err != nil || out.Len() > 5<<20 {
		t.Fatalf("%v; %d bytes: %.500s", err, out.Len(), out)
	}
	t.Logf("peak memory of any one process: %d MB; CPU of all: %v; printed: %d kB", cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss>>10, cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime(), out.Len()>>10)
	if log := w.want(0, "runs show --logs "+w.ended("built")["run"].(string), "the end", "earlier lines left out"); len(log) > 2<<20 {
		t.Errorf("the run keeps %d bytes", len(log))
	}
}

var stops = map[string]syscall.Signal{"cancelled": syscall.SIGINT, "killed": syscall.SIGKILL}

func TestPackerQemu(t *testing.T) {
	// The disk is one boot sector, which powers the machine off or hangs.
	qemu := func(w *workshop, code string) {
		w.write("src/boot.img", code+strings.Repeat("\x00", 510-len(code))+"\x55\xaa")
		w.template(`{"type": "qemu", "accelerator": "tcg", "headless": true, "communicator": "none", "disk_image": true, "iso_url": "boot.img", "iso_checksum": "none",
			"disk_size": "1M", "memory": 32, "disable_vnc": true, "vm_name": "node.qcow2", "shutdown_timeout": "5m", "qemuargs": [["-vnc", "none"]]}`, "")
	}
	const hang = "\xfa\xf4\xeb\xfc"
	t.Run("built", func(t *testing.T) {
		w := packerWorkshop(t)

		// Packer can miss the end of a machine that stops within two seconds, and then waits out its timeout.
		const waitFiveSeconds, powerOff = "\xb4\x86\xb9\x4c\x00\x31\xd2\xcd\x15", "\xba\x04\x06\xb8\x00\x20\xef"
		qemu(w, waitFiveSeconds+powerOff+hang)
		w.want(0, "build x -y", "node.qcow2 has sha256")
		m := w.ended("built")["machines"].([]any)[0].(map[string]any)
		w.sh(`echo "$1  $2" | sha256sum -c; qemu-img check -f qcow2 $2`, m["sha256"].(string), m["file"].(string))
	})
	for name, signal := range stops {
		t.Run(name, func(t *testing.T) {
			w := packerWorkshop(t)
			qemu(w, hang)
			qemu, _ := exec.LookPath("qemu-system-x86_64")
			w.stop(signal, w.runs(qemu+" "))
		})
	}
}

func TestRealContainerBuilds(t *testing.T) {
	for tool, declare := range map[string]func(w *workshop, script string){
		"packer": func(w *workshop, script string) {
			w.template(fmt.Sprintf(`{"type": "docker", "image": %q, "commit": true, "changes": ["ENV A=b"]}`, w.base), fmt.Sprintf(`{"type": "shell", "inline": [%q]}`, script))
		},
		"dockerfile": func(w *workshop, script string) {
			w.write("src/Dockerfile", "ARG BASE\nFROM $BASE\nENV A=b\nRUN echo >/first\nRUN "+script)
			w.configure(fmt.Sprintf("dockerfile: src/Dockerfile, variables: ['BASE=%s']", w.base))
		},
	} {
		t.Run(tool+" built", func(t *testing.T) {
			w := packerWorkshop(t).withEngine()
			declare(w, "echo hello >/made")
			revision := w.sh(`cd src; git init -q . 2>/dev/null; git add .; git -c user.name=a -c user.email=a@example commit -qm a; git rev-parse HEAD`)
			w.want(0, "build x -y --image-tag 1", "pushed "+w.repository+":1@sha256:")
			r := w.ended("built")
			w.docker("rmi", w.repository+":1")
			pinned := w.repository + "@" + r["digest"].(string)
			w.docker("pull", pinned)
			_, base, _ := strings.Cut(w.docker("inspect", "-f", "{{index .RepoDigests 0}}", w.base), "@")
			labels := w.docker("inspect", "-f", "{{.Config.Labels}}", pinned)
			for _, want := range []string{"ringside.environment:verification", "ringside.build:x", "image.revision:" + revision, "base.name:" + w.base, "base.digest:" + base} {
				if !strings.Contains(labels, want+" ") {
					t.Errorf("no %s in %s", want, labels)
				}
			}
			if got := w.docker("run", "--rm", "--network", "none", "--entrypoint", "sh", pinned, "-c", "echo $A; cat /made"); got != "b\nhello" {
				t.Errorf("the image has %q", got)
			}
		})
		t.Run(tool+" failed", func(t *testing.T) {
			w := packerWorkshop(t).withEngine()
			declare(w, "exit 7")
			w.want(cli.ExitFailed, "build x -y", ": 7")
			w.ended("failed")
		})
		for name, signal := range stops {
			t.Run(tool+" "+name, func(t *testing.T) {
				w := packerWorkshop(t).withEngine()
				declare(w, "sleep 600")
				w.stop(signal, func() bool {
					return w.sh(`for c in $(docker ps -q --filter label=workshop=$WORKSHOP); do docker top $c 2>&1 | grep 'sleep 600' || true; done`) != ""
				})
			})
		}
	}
}
