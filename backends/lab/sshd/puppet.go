package sshd

import (
	"fmt"
	"strings"
	"time"
)

// Manifest is the only manifest that the simulated Puppet supports.
const Manifest = `file { '/etc/swiftd.conf': content => template('swift/swiftd.conf.erb'), notify => Service['swiftd'] }
file { '/etc/sysctl.d/60-swift.conf': content => "net.core.somaxconn = 4096\n", notify => Service['swiftd'] }
service { 'swiftd': ensure => running }
`

const (
	confFile, confLine     = "/etc/swiftd.conf", "conn_timeout = 2\n"
	sysctlFile, sysctlLine = "/etc/sysctl.d/60-swift.conf", "net.core.somaxconn = 4096\n"
)

// job runs a job's command, which may be one of Ringside's own. The caller holds h.mu.
func (h *Host) job(command string) (out string, code int, takes time.Duration) {
	if rest, ok := strings.CutPrefix(command, "printf %s "); ok { // ssh.AsRoot
		command, _, _ = strings.Cut(rest, " | sudo ")
		command = strings.Trim(command, "'")
	}
	if _, verb, ok := strings.Cut(command, "/etc/init.d/swiftd "); ok {
		return h.command("systemctl " + verb)
	}
	noop := strings.HasPrefix(command, "# preview ")
	if !noop && !strings.HasPrefix(command, "# apply ") {
		return h.command(command)
	}
	var logs, resources string
	log := func(source, message string) {
		logs += fmt.Sprintf("- {level: notice, source: %q, message: %q}\n", "/Stage[main]/Main/"+source, message)
	}
	resource := func(kind, title, events string) {
		resources += fmt.Sprintf("  %s[%s]: {title: %[2]s, resource_type: %[1]s, events: [%[3]s]}\n", kind, title, events)
	}
	changed := false
	for _, f := range [][2]string{{confFile, confLine}, {sysctlFile, sysctlLine}} {
		if path, line := f[0], f[1]; !strings.Contains(h.Files[path], line) {
			log("File["+path+"]/content", "\n--- "+path+"\n+++ new\n@@ -0,0 +1 @@\n+"+line)
			resource("File", path, "{name: content_changed}")
			if changed = true; !noop {
				h.Files[path], h.Changed = h.Files[path]+line, h.Now().Add(-time.Second)
				out += "Notice: /Stage[main]/Main/File[" + path + "]/content: content changed\n"
			}
		}
	}
	switch {
	case h.Started.IsZero():
		resource("Service", "swiftd", "{name: service_started}")
	case changed:
		log("Service[swiftd]", "Would have triggered 'refresh' from 2 events")
		fallthrough
	default:
		resource("Service", "swiftd", "")
	}
	if !noop && (changed || h.Started.IsZero()) && !strings.Contains(command, "RINGSIDE_HOLDS=swiftd") {
		h.Started = h.Now()
		out += "Notice: /Stage[main]/Main/Service[swiftd]: Triggered 'refresh' from 2 events\n"
	}
	h.report = "status: unchanged\ntransaction_completed: true\nlogs:\n" + logs + "resource_statuses:\n" + resources
	return out, 0, time.Duration(300+h.Disk%7*100) * time.Millisecond
}

// revert undoes the manifest's file changes. The caller holds h.mu.
func (h *Host) revert() string {
	h.Files[confFile], h.Changed = strings.Replace(h.Files[confFile], confLine, "", 1), h.Now()
	delete(h.Files, sysctlFile)
	return "ringside:" + confFile + "\nringside:" + sysctlFile + "\n"
}

// DaemonRuns reports whether the host's daemon is running.
func (h *Host) DaemonRuns() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return !h.Started.IsZero()
}

// StopDaemon stops the host's daemon, as an operator would.
func (h *Host) StopDaemon() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.Started = time.Time{}
}
