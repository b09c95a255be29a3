package series

import (
	"slices"

	"ringside/backends/fleet"
)

// The names of the metrics. They are stored and printed, so they never change.
const (
	HostCPU         = "host_cpu"
	HostMemory      = "host_memory"
	DiskSpace       = "disk_space"
	DiskLatency     = "disk_latency"
	LinkTraffic     = "link_traffic"
	LinkErrors      = "link_errors"
	HostPower       = "host_power"
	ContainerCPU    = "container_cpu"
	ContainerMemory = "container_memory"
	ServiceRequests = "service_requests"
	ServiceErrors   = "service_errors"
	ResponseTime    = "response_time"
	SwiftSpace      = "swift_space"
	SwiftPending    = "swift_pending"
	SwiftDegraded   = "swift_degraded"
	TagsBehind      = "tags_behind"
)

// Unit is that of a metric's values.
type Unit string

// The units.
const (
	Percent        Unit = "percent"
	Bytes          Unit = "bytes"
	BytesPerSecond Unit = "bytes_per_second"
	PerSecond      Unit = "per_second"
	Seconds        Unit = "seconds"
	Watts          Unit = "watts"
	Count          Unit = "count"
)

// Metric describes one kind of number.
type Metric struct {
	Name  string
	Kind  string // of its subjects
	Title string
	Unit  Unit
	Scale float64 // values are multiplied by it, and stored as whole numbers
}

// Metrics lists all, in the order in which they are drawn.
var Metrics = []Metric{
	{HostCPU, fleet.KindHost, "CPU", Percent, 10},
	{HostMemory, fleet.KindHost, "Memory", Percent, 10},
	{DiskLatency, fleet.KindHost, "Disk wait", Seconds, 100_000},
	{LinkTraffic, fleet.KindHost, "Traffic", BytesPerSecond, 0.01},
	{DiskSpace, fleet.KindHost, "Disk space", Percent, 1},
	{LinkErrors, fleet.KindHost, "Link errors", PerSecond, 1000},
	{HostPower, fleet.KindHost, "Power", Watts, 1},
	{ContainerCPU, fleet.KindContainer, "CPU", Percent, 10},
	{ContainerMemory, fleet.KindContainer, "Memory", Bytes, 1.0 / (32 << 10)},
	{ServiceRequests, fleet.KindService, "Requests", PerSecond, 1000},
	{ServiceErrors, fleet.KindService, "Errors", PerSecond, 1000},
	{ResponseTime, fleet.KindEndpoint, "Response", Seconds, 10_000},
	{SwiftSpace, fleet.KindCluster, "Used space", Percent, 100},
	{SwiftPending, fleet.KindCluster, "Pending", Count, 100},
	{SwiftDegraded, fleet.KindCluster, "Lack a copy", Count, 100},
	{TagsBehind, fleet.KindSync, "Tags behind", Count, 100},
}

// MetricNamed returns the zero Metric for an unknown name.
func MetricNamed(name string) Metric {
	if i := slices.IndexFunc(Metrics, func(m Metric) bool { return m.Name == name }); i >= 0 {
		return Metrics[i]
	}
	return Metric{}
}
