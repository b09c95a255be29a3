package hosts

import (
	"bytes"
	"context"
	"slices"
	"strconv"
	"time"

	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// readOnly lists the commands that run without a plan. A trailing * allows any arguments,
// so use it only for programs that are harmless with any arguments. That rules out date and
// hostname: consider "date -s" and "hostname NAME".
var readOnly = []string{
	"sort -h", "sort -rh", "cat *", "cut *", "df *", "dpkg-query *", "du *", "echo *", "false", "findmnt *", "free *", "getent *", "grep *", "head *", "id *",
	"ls *", "lsblk *", "lscpu *", "lsmod", "md5sum *", "nproc *", "pgrep *", "ps *", "readlink *", "sha256sum *", "stat *",
	"tail *", "tr *", "true", "uname *", "uptime *", "w", "wc *", "who", "whoami",
	"date", "date -u", "dmesg", "dmesg -T", "hostname", "hostname -f", "mount", "ss -s", "ss -tlnp",
	"ip a", "ip addr", "ip addr show *", "ip link", "ip link show *", "ip r", "ip route", "ip route show *", "ip -br addr", "ip -br link",
	"systemctl is-active *", "systemctl is-enabled *", "systemctl is-failed *", "systemctl list-units *", "systemctl show *", "systemctl status *", "systemctl --failed",
	"apache2 -v", "caddy version", "docker --version", "docker ps", "docker ps -a", "docker version", "haproxy -v", "httpd -v",
	"nginx -v", "nginx -V", "openssl version", "python3 --version", "ssh -V", "systemctl --version",
}

// ReadOnly reports whether every stage of a command is on the built-in list or the fleet's list.
func ReadOnly(f *fleet.Fleet, command string) bool {
	stages, rules := splitPipeline(command), slices.Concat(readOnly, f.ReadOnlyCommands)
	return stages != nil && !slices.ContainsFunc(stages, func(words []string) bool { return !onlyReads(words, rules) })
}

// AskLimit is how long a read-only command may take by default.
const AskLimit = 30 * time.Second

// ask runs the command in $1. sshd leaves a command running after Ringside stops waiting,
// so a command with arguments, such as "du /", is killed on the host after $2 seconds.
const ask = `exec 2>&1
case $1 in *' '*) timeout 9 true >/dev/null 2>&1 && exec timeout "$2" sh -c "$1" ;; esac
eval "$1"`

// Ask runs a read-only command on hosts. parallel limits how many run at a time; 0 means no
// limit. Ask calls report once per host, from several goroutines. It uses sudo on all hosts if
// sudo is set, and otherwise on those that are configured for it.
func Ask(ctx context.Context, hosts []*ssh.Host, command string, sudo bool, limit time.Duration, parallel int, report func(i int, o Outcome)) {
	safe.Each("ask a host", hosts, parallel, func(i int, h *ssh.Host) {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		r, err := h.Run(ctx, ssh.Script{Name: "command", Text: ask, Input: bytes.NewReader(inputOf(ctx)), Sudo: sudo || h.Spec().SSH.Sudo, Args: []string{command, strconv.Itoa(int(limit.Seconds()) + 5)}})
		o := exited(h.Spec().Name, r.Code, cleanOutput(r.Out))
		switch trouble := fleet.TroubleOf(err); {
		case r.Cut:
			o.State, o.Code, o.Error = Unknown, nil, "too much output: stopped reading after 256 KB"
		case trouble == ssh.Slow, err != nil && o.Output != "":
			o.State, o.Code, o.Error = Unknown, nil, why(err)
		case err != nil:
			o.State, o.Code, o.Error = NotRun, nil, why(err)
		case r.Code != 0 && o.Output == "": // sudo or the login shell failed
			o.Output = cleanOutput([]byte(r.Stderr))
		}
		if o.State == Failed && r.Code == 1 && o.Output == "" && endsWithGrep(command) {
			o.Error = noMatch
		}
		report(i, o)
	})
}

// Limits for Fetch, which holds each file in memory.
const (
	fetchLimit    = 64 << 20
	fetchParallel = 16
)

// Fetch reads a file from hosts, and calls keep with each copy, from several goroutines.
func Fetch(ctx context.Context, hosts []*ssh.Host, path string, keep func(host string, content []byte) error) []Outcome {
	outcomes, turns := make([]Outcome, len(hosts)), make(chan struct{}, fetchParallel)
	fetch := func(h *ssh.Host) error {
		if err := h.Verify(ctx, time.Hour); err != nil { // first, so that a silent host takes no turn
			return err
		}
		turns <- struct{}{}
		defer func() { <-turns }()
		content, err := h.Fetch(ctx, path, fetchLimit)
		if err != nil {
			return err
		}
		return keep(h.Spec().Name, content)
	}
	safe.Each("ask a host", hosts, safe.AllAtOnce, func(i int, h *ssh.Host) {
		outcomes[i] = Outcome{Host: h.Spec().Name, State: Succeeded}
		if err := fetch(h); err != nil {
			outcomes[i].State, outcomes[i].Error = Failed, fleet.Reason(err)
		}
	})
	return outcomes
}
