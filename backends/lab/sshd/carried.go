package sshd

import (
	"fmt"
	"slices"
	"strings"
)

// daemon is the one service of a host that can be stopped and started.
const daemon = "swiftd"

// carried simulates the second half of the survey package's script.
func (h *Host) carried() string {
	const service = "Id=%s.service\nType=simple\nActiveState=active\nSubState=running\nResult=success\nUnitFileState=enabled\n" +
		"MainPID=%d\nActiveEnterTimestampMonotonic=%[3]d\nStateChangeTimestampMonotonic=%[3]d\n\n"
	const port = "tcp LISTEN 0 128 0.0.0.0:%d 0.0.0.0:* cgroup:/system.slice/%s.service\n"

	services, ports := fmt.Sprintf(service, "ssh", 640, 0), fmt.Sprintf(port, 22, "ssh")
	processes := "640 root 0.3 0.1 sshd\n"
	if !h.Started.IsZero() && !h.Plain {
		services += fmt.Sprintf(service, daemon, 812, h.Started.Sub(h.Booted).Microseconds())
		ports += fmt.Sprintf(port, 6200, daemon)
		processes = "812 swift 37.5 12.0 " + daemon + "\n" + processes
	}
	return "carries:services\n" + services + "carries:ports\n" + ports + "carries:processes\nPID USER %CPU %MEM COMMAND\n" + processes
}

// journal has one line for the daemon, about its last start or stop.
func (h *Host) journal(args []string) string {
	if args[0] == "--system" {
		return h.wholeJournal(args)
	}
	cursor := fmt.Sprint(h.Started.Unix())
	hasDaemon := strings.HasPrefix(args[0], "--unit="+daemon)
	if !hasDaemon || h.Plain || slices.Contains(args, "--after-cursor="+cursor) {
		return "ringside:\n-- No entries --\n"
	}

	at, event := h.Started, "Started"
	if at.IsZero() {
		at, event = h.Now(), "Stopped"
	}
	return fmt.Sprintf("ringside:\n%s %s systemd[1]: %s %s.service.\n-- cursor: %s\n", at.Format("2006-01-02T15:04:05-0700"), h.Name, event, daemon, cursor)
}
