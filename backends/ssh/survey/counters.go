package survey

import (
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
)

// The names of whole disks and of physical links. facts.sh has the same patterns.
const (
	DiskNames = `(sd|vd|xvd|hd)[a-z]+|nvme[0-9]+n[0-9]+|mmcblk[0-9]+`
	LinkNames = `(eth|en|em|ib|wl|p[0-9])[a-zA-Z0-9]*`
)

// maxDevices limits how many disks, and how many links, are kept.
const maxDevices = 256

// Counters are the kernel's totals since the host has booted.
type Counters struct {
	CPUBusy, CPUTotal uint64 // in ticks; 0 if unknown
	Disks             map[string]DiskCounters
	Links             map[string]LinkCounters
}

// DiskCounters are those of a whole disk.
type DiskCounters struct {
	Requests uint64 // completed reads and writes
	Waited   time.Duration
	Busy     time.Duration
	Mounts   []string // of the disk and its partitions
}

// LinkCounters add up both directions.
type LinkCounters struct{ Bytes, Errors uint64 }

func parseCounters(host values) (c Counters) {
	// cpu  4705 356 584 3699176 23060 0 277 0 0 0
	const idle, iowait, guest = 3, 4, 8 // the time of guests is also in that of users
	if ticks := numbers(strings.TrimPrefix(host.one("proc/stat"), "cpu")); len(ticks) >= guest {
		for _, n := range ticks[:guest] {
			c.CPUTotal += n
		}
		c.CPUBusy = c.CPUTotal - ticks[idle] - ticks[iowait]
	}

	c.Disks = parseDiskCounters(host["proc/diskstats"])
	for _, line := range host["proc/mounts"] {
		mount, device, _ := parseMount(line)
		name := diskOfDevice.FindStringSubmatch(device)
		if name == nil {
			continue
		}
		if disk, isKnown := c.Disks[name[1]]; isKnown && len(disk.Mounts) < maxDevices {
			disk.Mounts = append(disk.Mounts, mount.At)
			c.Disks[short(name[1])] = disk
		}
	}
	c.Links = parseLinkCounters(host["proc/net/dev"])
	return c
}

var diskOfDevice = lazyregexp.New(`^/dev/(` + DiskNames + `)(p?[0-9]+)?$`)

// 254 0 vda 90513 19561 3454506 21478 50764 111179 11188520 278868 0 26320 312500
func parseDiskCounters(lines []string) map[string]DiskCounters {
	const name, reads, readTime, writes, writeTime, busyTime = 2, 3, 6, 7, 10, 12
	disks := map[string]DiskCounters{}
	for _, line := range lines[:min(len(lines), maxDevices)] {
		if n := numbers(line); len(n) > busyTime {
			disks[short(strings.Fields(line)[name])] = DiskCounters{
				Requests: n[reads] + n[writes],
				Waited:   time.Duration(n[readTime]+n[writeTime]) * time.Millisecond,
				Busy:     time.Duration(n[busyTime]) * time.Millisecond,
			}
		}
	}
	return disks
}

// eth0: 628526526 19953 0 0 0 0 0 0 1387159 15468 0 0 0 0 0 0
func parseLinkCounters(lines []string) map[string]LinkCounters {
	const received, receiveErrors, sent, sendErrors = 0, 2, 8, 10
	links := map[string]LinkCounters{}
	for _, line := range lines[:min(len(lines), maxDevices)] {
		name, rest, _ := strings.Cut(line, ":")
		if n := numbers(rest); len(n) > sendErrors {
			links[short(name)] = LinkCounters{Bytes: n[received] + n[sent], Errors: n[receiveErrors] + n[sendErrors]}
		}
	}
	return links
}

// numbers has 0 for a word that is not one.
func numbers(text string) (all []uint64) {
	for word := range strings.FieldsSeq(text) {
		n, _ := strconv.ParseUint(word, 10, 64)
		all = append(all, n)
	}
	return all
}

var deviceName = lazyregexp.New(`^(` + DiskNames + `|` + LinkNames + `)$`)

// IsDevice reports whether a name is that of a disk or a link with counters.
func IsDevice(name string) bool { return deviceName.MatchString(name) }
