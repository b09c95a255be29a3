package cli

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
	"ringside/views/screen"
)

// putSample adds one sample to a scrape.
type putSample func(d *prometheus.Desc, value float64, labels ...string)

func collectHosts(s *screen.Snapshot, put putSample) {
	memory := desc("host_memory_bytes", "The host's memory.", "host", "source")
	available := desc("host_memory_available_bytes", "Memory that processes can still get, caches included.", "host", "source")
	size := desc("host_disk_size_bytes", "Size of the file system.", "host", "mount", "source")
	used := desc("host_disk_used_ratio", "Share of its space that is used.", "host", "mount", "source")
	inodes := desc("host_disk_inodes_used_ratio", "Share of its inodes that are used.", "host", "mount", "source")

	for i := range s.Fleet.Hosts {
		host := s.Fleet.Hosts[i].Name
		facts, entry := survey.Latest(s.State, host)
		if facts == nil || entry.Err != nil {
			continue
		}

		if facts.Headroom.Known {
			put(memory, float64(facts.Memory), host, entry.Source)
			put(available, float64(facts.Headroom.Bytes), host, entry.Source)
		}
		for _, d := range facts.Disks {
			put(size, float64(d.Size), host, d.Mount, entry.Source)
			put(used, float64(d.Used)/100, host, d.Mount, entry.Source)
			put(inodes, float64(d.Inodes)/100, host, d.Mount, entry.Source)
		}
	}
}

func collectEndpoints(s *screen.Snapshot, put putSample) {
	up := desc("endpoint_up", "Whether the site serves its users.", "endpoint", "source")
	wait := desc("endpoint_response_seconds", "Time to the first byte, at the slowest address.", "endpoint", "source")
	expiry := desc("endpoint_certificate_expiry_timestamp_seconds", "When the first of its certificates expires.", "endpoint", "source")

	isFailing := map[string]bool{}
	for _, p := range s.Problems {
		if p.IsFailingSite() && p.Subject.Kind == fleet.KindEndpoint {
			isFailing[p.Subject.Name] = true
		}
	}

	for entry, r := range watch.Latest[*endpoint.Report](s.State) {
		if entry.Err != nil || r.Blind() {
			continue
		}
		put(up, number(!isFailing[r.Name]), r.Name, entry.Source)

		var ends time.Time
		for _, leg := range r.Legs() {
			if leg.Certificate != nil {
				ends = watch.Earlier(ends, leg.Certificate.Ends())
			}
		}
		if slowest := r.SlowestWait(); slowest > 0 {
			put(wait, slowest.Seconds(), r.Name, entry.Source)
		}
		if !ends.IsZero() {
			put(expiry, float64(ends.Unix()), r.Name, entry.Source)
		}
	}
}
