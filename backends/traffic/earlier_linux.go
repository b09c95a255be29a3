package traffic

import (
	"bytes"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/fleet/bound"
)

// sameStart is the allowed difference between a process's age and its reported uptime. A
// slow machine can take a while to load a long configuration.
const sameStart = time.Minute

// earlierThan returns the HAProxy processes still draining after a reload, from the current
// process's -sf argument. It first checks by uptime that pid is really that process, not the
// same PID on another machine or in a container. HAProxy's clock stops while it is
// suspended, so it falls back to checking the socket.
func earlierThan(pid int, uptime time.Duration, socket string) ([]int, error) {
	_, start, ok := readStatus(pid)
	boot, err := sinceBoot()
	if err != nil {
		return nil, err
	}
	if !ok || processName(pid) != "haproxy" || (boot-start-uptime).Abs() > sameStart && !listens(pid, socket) {
		return nil, fmt.Errorf("its process %d is on another machine or in a container", pid)
	}
	line, err := bound.File(fmt.Sprintf("/proc/%d/cmdline", pid), 1<<20)
	if err != nil {
		return nil, err
	}
	var out []int
	args := strings.Split(string(line), "\x00")
	for i := slices.Index(args, "-sf") + 1; i > 0 && i < len(args); i++ {
		old, err := strconv.Atoi(args[i])
		if err != nil {
			break
		}
		if processName(old) == "haproxy" { // the PID may have been reused
			out = append(out, old)
		}
	}
	return out, nil
}

// listens reports whether a process has a Unix socket at path. HAProxy binds a longer name
// and renames it, so the kernel still shows the old name.
func listens(pid int, path string) bool {
	mine, _ := sockets(pid)
	text, _ := bound.File(fmt.Sprintf("/proc/%d/net/unix", pid), 64<<20)
	for line := range strings.Lines(string(text)) {
		// number, references, protocol, flags, type, state, inode, path (proc(5))
		if f := strings.Fields(line); len(f) > 7 && mine[f[6]] && (f[7] == path || strings.HasPrefix(f[7], path+".")) {
			return true
		}
	}
	return false
}

// sockets returns the inodes of a process's open sockets.
func sockets(pid int) (map[string]bool, error) {
	fds, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	if err != nil {
		return nil, err
	}
	mine := map[string]bool{}
	for _, fd := range fds {
		link, _ := os.Readlink(fmt.Sprintf("/proc/%d/fd/%s", pid, fd.Name()))
		if inode, ok := strings.CutPrefix(link, "socket:["); ok {
			mine[strings.TrimSuffix(inode, "]")] = true
		}
	}
	return mine, nil
}

// processName returns a process's name, or "" if it has exited.
func processName(pid int) string {
	b, _ := bound.File(fmt.Sprintf("/proc/%d/comm", pid), 1<<20)
	return string(bytes.TrimSpace(b))
}

// connected counts the processes' connections to the given addresses.
func connected(pids []int, to []string) (n int, err error) {
	var wanted []netip.AddrPort
	for _, address := range to {
		at, err := netip.ParseAddrPort(address)
		if err != nil && len(pids) > 0 {
			return 0, fmt.Errorf("%q is not an IP address and port", fleet.Clean(address))
		}
		wanted = append(wanted, at)
	}
	for _, pid := range pids {
		mine, err := sockets(pid)
		if os.IsNotExist(err) {
			continue // it has exited
		}
		if err != nil {
			return 0, err
		}
		for _, table := range []string{"tcp", "tcp6"} {
			text, _ := bound.File(fmt.Sprintf("/proc/%d/net/%s", pid, table), 64<<20) // tcp6 is missing without IPv6
			for line := range strings.Lines(string(text)) {
				// sl, local, remote, state, queues, timer, retransmits, uid, timeout, inode (proc(5))
				if f := strings.Fields(line); len(f) > 9 && mine[f[9]] && slices.Contains(wanted, kernelAddress(f[2])) {
					n++
				}
			}
		}
	}
	return n, nil
}

// kernelAddress parses "0100007F:1F90": 32-bit words in host byte order (assumed
// little-endian), then the port.
func kernelAddress(text string) netip.AddrPort {
	host, port, _ := strings.Cut(text, ":")
	var raw []byte
	for i := 0; i+8 <= len(host); i += 8 {
		word, err := strconv.ParseUint(host[i:i+8], 16, 32)
		if err != nil {
			return netip.AddrPort{}
		}
		raw = append(raw, byte(word), byte(word>>8), byte(word>>16), byte(word>>24))
	}
	ip, ok := netip.AddrFromSlice(raw)
	p, err := strconv.ParseUint(port, 16, 16)
	if !ok || err != nil {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(ip.Unmap(), uint16(p))
}
