package graphs

import (
	"fmt"
	"strings"
	"time"

	"ringside/actions/store/series"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/ssh/survey"
)

// expression is a metric in PromQL. $HOST stands for the label of hosts, $WHO for the matchers of the subjects,
// and RATE(…) for a counter's growth per second.
type expression struct {
	text    string
	subject string // the label that has the subject's name, in Ringside's own metrics
	part    string // the label that has the part
}

const (
	disks       = `{$WHO,device=~"` + survey.DiskNames + `"}`
	links       = `{$WHO,device=~"` + survey.LinkNames + `"}`
	fileSystems = `{$WHO,fstype!~"tmpfs|ramfs|squashfs|iso9660|nfs.*|cifs|fuse.*"}`
	usedSpace   = `(node_filesystem_size_bytes` + fileSystems + ` - node_filesystem_free_bytes` + fileSystems + `)`
	zfsCache    = `(clamp_min(node_zfs_arc_size{$WHO} - node_zfs_arc_c_min{$WHO}, 0) or 0 * node_memory_MemTotal_bytes{$WHO})`
)

// expressions compute what the Meter does.
var expressions = map[string]expression{
	series.HostCPU: {
		// A small counter may pass its old value soon after a reboot. That of idle time shows the restart.
		text: `100 * sum by ($HOST) (RATE(node_cpu_seconds_total{$WHO,mode!~"idle|iowait"})) / sum by ($HOST) (RATE(node_cpu_seconds_total{$WHO}))` +
			` and on ($HOST) RATE(node_cpu_seconds_total{$WHO,mode="idle"})`,
	},
	series.HostMemory: {
		text: `max by ($HOST) (100 - 100 * (node_memory_MemAvailable_bytes{$WHO} + ` + zfsCache + `) / node_memory_MemTotal_bytes{$WHO})`,
	},
	series.DiskSpace: {
		text: `max by ($HOST, mountpoint) (ceil(100 * ` + usedSpace + ` / (` + usedSpace + ` + node_filesystem_avail_bytes` + fileSystems + `)))`,
		part: "mountpoint",
	},
	series.DiskLatency: {
		text: `max by ($HOST, device) ((RATE(node_disk_read_time_seconds_total` + disks + `) + RATE(node_disk_write_time_seconds_total` + disks + `))` +
			` / (RATE(node_disk_reads_completed_total` + disks + `) + RATE(node_disk_writes_completed_total` + disks + `) > 0)` +
			` or 60 * RATE(node_disk_io_time_seconds_total` + disks + `))`,
		part: "device",
	},
	series.LinkTraffic: {
		text: `max by ($HOST, device) (RATE(node_network_receive_bytes_total` + links + `) + RATE(node_network_transmit_bytes_total` + links + `))`,
		part: "device",
	},
	series.LinkErrors: {
		text: `max by ($HOST, device) (RATE(node_network_receive_errs_total` + links + `) + RATE(node_network_transmit_errs_total` + links + `))`,
		part: "device",
	},
	// The series of a replaced container overlap with those of its successor, which has another id.
	series.ContainerCPU:    {text: `100 * max by ($HOST, name) (sum by ($HOST, name, id) (RATE(container_cpu_usage_seconds_total{$WHO,name!=""})))`},
	series.ContainerMemory: {text: `max by ($HOST, name) (container_memory_working_set_bytes{$WHO,name!=""})`},

	// Each copy of serve reports the same numbers, so these take one.
	series.HostPower:       {text: `max by (host) (ringside_host_power_watts{$WHO})`, subject: "host"},
	series.ServiceRequests: {text: `max by (service, proxy) (RATE(ringside_service_requests_total{$WHO}))`, subject: "service", part: "proxy"},
	series.ServiceErrors:   {text: `max by (service, proxy) (RATE(ringside_service_errors_total{$WHO}))`, subject: "service", part: "proxy"},
	series.ResponseTime:    {text: `max by (endpoint) (ringside_endpoint_response_seconds{$WHO})`, subject: "endpoint"},
	series.SwiftSpace:      {text: `100 * max by (cluster) (ringside_swift_used_ratio{$WHO})`, subject: "cluster"},
	series.SwiftPending:    {text: `max by (cluster) (ringside_swift_pending_updates{$WHO})`, subject: "cluster"},
	series.TagsBehind:      {text: `max by (sync) (ringside_sync_tags_behind{$WHO})`, subject: "sync"},
	series.SwiftDegraded: {
		text: `max by (cluster, ring) (ringside_swift_partitions{$WHO,state="degraded",bound="at_least"} > 0` +
			` or ringside_swift_partitions{$WHO,state="degraded",bound="at_most"} == 0)`,
		subject: "cluster",
		part:    "ring",
	},
}

var rateCall = lazyregexp.New(`RATE\(([^}]*\})\)`)

// expand returns the query.
func (e expression) expand(hostLabel, matchers string, interval time.Duration) string {
	// rate needs two scrapes in its window, so irate stands in where they are a minute apart. Both would bridge
	// a counter's restart, and irate would go on after a failed scrape.
	const growth = `((rate(${1}[%ds]) unless resets(${1}[%ds]) > 0) or (irate(${1}[150s]) and ${1} unless resets(${1}[150s]) > 0))`
	const scrapeBefore = 30 // seconds; a restart may lie between two windows

	window := int(interval.Seconds())
	text := rateCall.ReplaceAllString(e.text, fmt.Sprintf(growth, window, window+scrapeBefore))
	return strings.NewReplacer("$HOST", hostLabel, "$WHO", matchers).Replace(text)
}
