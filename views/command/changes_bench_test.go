package command

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringside/backends/base/ownfile"
	"ringside/backends/fleet"
	"ringside/backends/ssh/sshtest"
	"ringside/views/cli"
)

// BenchmarkPlaybook applies a small role to the hosts from ".ci/hosts up DIR 20", and compares the
// time with that of the same check and waves run with ansible-playbook. Neither waits to settle.
func BenchmarkPlaybook(b *testing.B) {
	rig, dir := sshtest.Real(b), b.TempDir()
	names, _ := fleet.Expand("h[001-020]")
	var hosts []fleet.Host
	for _, name := range names {
		hosts = append(hosts, rig.Host(name))
	}
	write := func(name, text string) {
		if err := ownfile.Replace(filepath.Join(dir, name), []byte(text)); err != nil {
			b.Fatal(err)
		}
	}
	write("ringside.yaml", string(fleet.Starter(&fleet.Fleet{Hosts: hosts}))+`
units: [{name: swiftd, hosts: "h[001-020]", pid_file: /run/swiftd.pid, files: /etc/swiftd.conf}]
changes: [{name: c, hosts: "h[001-020]", environment: production, directory: files, playbook: site.yml, settle: 0s}]
`)
	write("files/inventory", "h[001:020]\n")
	edits := 0
	edit := func() { // and forget the connections, so that each side logs in
		edits++
		write("files/ansible.cfg", ansibleConfig(b, rig, ""))
		write("files/site.yml", fmt.Sprintf(`- hosts: all
  gather_subset: ["!facter"] # it would take most of the time on both sides
  handlers: [{name: restart, command: /etc/init.d/swiftd restart}]
  tasks: [{copy: {dest: /etc/swiftd.conf, content: "workers = %d %d"}, notify: restart}]
`, edits, os.Getpid()))
	}
	env := map[string]string{"XDG_STATE_HOME": dir, "RINGSIDE_SHARED": filepath.Join(dir, "shared"), "RINGSIDE_CONFIG": filepath.Join(dir, "ringside.yaml")}
	byHand := func(args ...string) time.Duration {
		began := time.Now()
		cmd := exec.Command("ansible-playbook", append(args, "site.yml")...)
		cmd.Dir = filepath.Join(dir, "files")
		if out, err := cmd.CombinedOutput(); err != nil {
			b.Fatalf("%v\n%s", err, out)
		}
		return time.Since(began)
	}

	var ours, theirs, atOnce time.Duration
	for b.Loop() {
		edit()
		check := byHand("--check", "--diff")
		theirs += check + byHand("-l", names[0]) + byHand("-l", strings.Join(names[1:11], ",")) + byHand("-l", strings.Join(names[11:], ","))

		edit()
		began := time.Now()
		var said strings.Builder
		if code := Main(b.Context(), cli.Options{Args: strings.Fields("apply c" + anyway), Out: io.Discard, Err: &said, Getenv: func(name string) string { return env[name] }}); code != 0 {
			b.Fatalf("exit code %d\n%s", code, &said)
		}
		ours += time.Since(began)

		edit()
		atOnce += byHand("--check", "--diff") + byHand()
	}

	b.ReportMetric(atOnce.Seconds()/float64(b.N), "s/ansible-without-waves")
	b.ReportMetric(theirs.Seconds()/float64(b.N), "s/ansible")
	b.ReportMetric(ours.Seconds()/float64(b.N), "s/ringside")
	b.ReportMetric(float64(ours)/float64(theirs), "ratio")
}
