package command

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/ssh/sshtest"
	"ringside/views/cli"
)

// newcomer has the hosts of docs/guides/your-fleet.md and an Ansible repository, but no configuration.
type newcomer struct {
	*sshtest.Farm
	t   *testing.T
	dir string
}

func arrive(t *testing.T) *newcomer {
	t.Helper()
	for _, program := range []string{"ssh", "ansible-inventory"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip("needs " + program)
		}
	}

	n := &newcomer{sshtest.Start(t, "web1", "web2", "shop1", "unnamed"), t, t.TempDir()}
	config := ""
	for _, h := range n.Hosts {
		config += fmt.Sprintf("Host %s\nUser %[1]s\nHostName %s\nPort %d\nIdentityFile %s\nUserKnownHostsFile %s\n", h.Name, h.SSH.Address, h.SSH.Port, h.SSH.Identity, h.SSH.KnownHosts)
		n.Script(h.Name, "id", `echo yes >"$HOME/visited"; echo 1000`)
		n.Script(h.Name, "sudo", `while [ "${1#-}" != "$1" ]; do shift; done; exec "$@"`)
	}
	write(t, n.file("ssh_config"), config)
	write(t, n.file("ansible.cfg"), "[defaults]\ninventory = inventories/staging\n[ssh_connection]\nssh_args = -F ssh_config\n")
	if err := os.Mkdir(n.file("inventories"), 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, n.file("inventories/staging"), "shop1\nweb1 ipmi_address=10.9.0.1\nweb2\n[all:vars]\nipmi_user=oncall\nipmi_password=hunter2\n")
	return n
}

func (n *newcomer) file(name string) string { return filepath.Join(n.dir, name) }

// run returns all output. There is a terminal only if something is typed.
func (n *newcomer) run(code int, typed string, args ...string) string {
	n.t.Helper()
	var out bytes.Buffer
	env := map[string]string{"XDG_STATE_HOME": n.dir, "HOME": n.dir, "RINGSIDE_SHARED": n.file("shared")}
	a := newApp(cli.Options{Args: args, In: strings.NewReader(typed), Out: &out, Err: &out, Getenv: func(name string) string { return env[name] }, Signals: make(chan os.Signal)})
	a.IsTerminal = func(any) bool { return typed != "" }
	if got := execute(n.t, a); got != code {
		n.t.Fatalf("%q: exit %d, want %d:\n%s", args, got, code, &out)
	}
	return out.String()
}

func (n *newcomer) expectVisits(want ...string) {
	n.t.Helper()
	for _, h := range n.Hosts {
		if visited := n.Read(h.Name, "visited") != ""; visited != slices.Contains(want, h.Name) {
			n.t.Errorf("%s was visited: %t; want visits to %q", h.Name, visited, want)
		}
	}
}

func (n *newcomer) addSocket(host string) {
	n.Write(host, "var/run/docker.pid", "1")
	l, err := net.Listen("unix", n.Path(host, "var/run/docker.sock"))
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { l.Close() })
}

func TestInitPrintsWhatTheGuideShows(t *testing.T) {
	t.Parallel()
	n := arrive(t)
	for _, host := range []string{"web1", "web2", "shop1"} {
		n.addSocket(host)
	}
	n.Write("web2", "dev/ipmi0", "")
	n.Script("web2", "ipmitool", `echo 'IP Address Source       : Static Address'; [ $3 = 3 ] && a=10.9.0.2; echo "IP Address              : ${a-0.0.0.0}"`)

	file := n.file(fleet.FileName)
	said := n.run(cli.ExitDone, "y\n", "init", file)
	n.expectVisits("web1", "web2", "shop1")

	said = strings.NewReplacer(" --config "+file, "", file, fleet.FileName, "Log in? If not, Ringside writes a starter file instead. [y/N] ", "Log in? [y/N] y\n").Replace(said)
	guide, _ := os.ReadFile("../../docs/guides/your-fleet.md")
	written, _ := os.ReadFile(file)
	_, body, _ := strings.Cut(string(written), "\n\n")
	for _, block := range []string{"```text\n" + said + "```", "```yaml\n" + body + "```"} {
		if !strings.Contains(string(guide), block) {
			t.Errorf("the guide does not show\n%s", block)
		}
	}
}

func TestInitLogsInOnlyWithConsent(t *testing.T) {
	t.Parallel()
	n := arrive(t)
	named := []string{"init", n.file("named.yaml"), "--host", "web[1-2]", "--ssh-config", n.file("ssh_config")}

	n.run(cli.ExitUsage, "", named...)
	n.run(cli.ExitCancelled, "\n", named...)
	n.run(cli.ExitPlanned, "", append(named, "--dry-run")...)
	n.run(cli.ExitBlocked, "", append(named, "--yes", "--read-only")...)
	n.run(cli.ExitUsage, "", "init", "--yes", "--ssh-config", n.file("ssh_config"), "--host", "web1", "web2")

	// As scripts have always called it, now beside an ansible.cfg.
	n.run(cli.ExitDone, "", "init", n.file("named.yaml"))
	n.run(cli.ExitDone, "y\n", "init", n.file("starter.yaml"), "--yes")

	if err := os.WriteFile(n.file("named.yaml"), []byte("# mine\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n.run(cli.ExitUsage, "", append(named, "--yes")...)
	n.expectVisits()
}

func TestCheckNamesWhatInitCouldNotRead(t *testing.T) {
	t.Parallel()
	n := arrive(t)
	file := n.file(fleet.FileName)
	n.addSocket("web2")
	n.SetDown("web2", true)
	said := n.run(cli.ExitFailed, "", "init", file, "--host", "web[1-2]", "--host", "shop1", "--environment", "staging", "--ssh-config", n.file("ssh_config"), "--yes")

	n.SetDown("web2", false)
	said += n.run(cli.ExitDone, "", "check", "--config", file, "--read-timeout", "1m")
	said += n.run(cli.ExitDone, "", "check", "--config", file, "--read-timeout", "1m", "-o", "json")
	for _, want := range []string{"not read: web2: ", "appeared: web2: a Docker engine; add to engines: - {hosts: web2}", `"kind":"appeared","name":"web2","ok":true`} {
		if !strings.Contains(said, want) {
			t.Errorf("want %q in\n%s", want, said)
		}
	}
}

func TestEntriesToCopyCarryTheirEnvironment(t *testing.T) {
	t.Parallel()
	n := arrive(t)
	command := []string{"init", n.file(fleet.FileName), "--ssh-config", n.file("ssh_config"), "--yes"}
	n.run(cli.ExitDone, "", append(command, "--host", "shop1", "--environment", "production")...)

	said := n.run(cli.ExitPlanned, "", append(command, "--host", "web1", "--environment", "staging", "--dry-run")...)
	if !strings.Contains(strings.Join(strings.Fields(said), " "), "name: web1 environment: staging") {
		t.Errorf("got\n%s\nwant the environment in the entry of web1", said)
	}
}
