package sshd

import (
	"fmt"
	"hash/crc32"
	"strings"
)

// counters prints the kernel's totals for a host that has worked evenly since it booted.
func (h *Host) counters(uptime, load float64) string {
	const cores, ticksPerSecond, requestsPerSecond, bytesPerSecond = 8, 100, 40, 9e6
	var b strings.Builder
	share := func(part string) float64 { return 0.9 + float64(crc32.ChecksumIEEE([]byte(h.Name+part))%100)/500 }

	busy := min(load*share("cpu"), cores) * ticksPerSecond * uptime
	fmt.Fprintf(&b, "proc/stat:cpu  %.0f 0 0 %.0f 0 0 0 0 0 0\n", busy, cores*ticksPerSecond*uptime-busy)

	for i, disk := range []string{"sda", "sdb", "sdc"} {
		requests, milliseconds := requestsPerSecond*uptime, 6*share(disk)
		if h.HasSlowDisk && disk == "sdc" {
			milliseconds *= 12
			b.WriteString("proc/mounts:/dev/sdc /srv/node/d2 xfs rw 0 0\n")
		}
		fmt.Fprintf(&b, "proc/diskstats:8 %d %s %.0f 0 0 %.0f 0 0 0 0 0 0 0\n", 16*i, disk, requests, requests*milliseconds)
	}

	bytes := bytesPerSecond * share("eth0") * uptime
	fmt.Fprintf(&b, "proc/net/dev:eth0: %.0f 0 0 0 0 0 0 0 %.0f 0 0 0 0 0 0 0\n", bytes, bytes)
	return b.String()
}
