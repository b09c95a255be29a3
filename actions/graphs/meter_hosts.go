package graphs

import (
	"time"

	"ringside/actions/store/series"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// hostReading is a host's last reading, with the samples that it gave.
type hostReading struct {
	facts   *survey.Facts
	samples samples
}

func (m *Meter) measureHosts(state *watch.State, now time.Time) (out samples) {
	earlier := m.hosts
	m.hosts = map[string]hostReading{}
	for _, h := range m.Fleet.Hosts {
		facts, entry := survey.Latest(state, h.Name)
		if facts == nil || !isCurrent(entry, now, maxAge) {
			continue
		}

		// Hosts are read on their own schedule, so a minute may pass without a new reading.
		r := earlier[h.Name]
		if r.facts != facts {
			r = hostReading{facts: facts, samples: measureHost(h.Name, r.facts, facts)}
		}
		m.hosts[h.Name] = r
		out = append(out, r.samples...)
	}
	return out
}

// measureHost compares two readings. was may be nil.
func measureHost(name string, was, is *survey.Facts) (out samples) {
	subject := subjectOf(fleet.KindHost, name)
	if is.Headroom.Known {
		out.add(subject, series.HostMemory, "", 100-100*float64(is.Headroom.Bytes)/float64(is.Memory))
	}
	for _, d := range is.Disks {
		if d.Device != "tmpfs" {
			out.add(subject, series.DiskSpace, d.Mount, float64(d.Used))
		}
	}

	if was == nil || was.BootID != is.BootID {
		return out
	}
	if interval := is.Uptime - was.Uptime; interval > 0 && interval <= maxInterval {
		out = append(out, compareCounters(name, was.Counters, is.Counters, interval)...)
	}
	return out
}

// MeasureSinceBoot returns a host's current levels, and its mean rates since it has booted.
func MeasureSinceBoot(host string, f *survey.Facts) []series.Sample {
	zero := survey.Counters{Disks: map[string]survey.DiskCounters{}, Links: map[string]survey.LinkCounters{}}
	for name := range f.Counters.Disks {
		zero.Disks[name] = survey.DiskCounters{}
	}
	for name := range f.Counters.Links {
		zero.Links[name] = survey.LinkCounters{}
	}
	return append(measureHost(host, nil, f), compareCounters(host, zero, f.Counters, max(f.Uptime, time.Second))...)
}

// compareCounters returns a host's rates. A counter that has gone back gives none.
func compareCounters(host string, was, is survey.Counters, interval time.Duration) []series.Sample {
	var out samples
	subject := subjectOf(fleet.KindHost, host)
	if is.CPUTotal > was.CPUTotal && is.CPUBusy >= was.CPUBusy {
		out.add(subject, series.HostCPU, "", min(100, 100*float64(is.CPUBusy-was.CPUBusy)/float64(is.CPUTotal-was.CPUTotal)))
	}

	for name, disk := range is.Disks {
		before, wasThere := was.Disks[name]
		switch {
		case !wasThere, disk.Requests < before.Requests, disk.Waited < before.Waited, disk.Busy < before.Busy:
		case disk.Requests == before.Requests: // it is idle, or it hangs and has been busy for so long
			out.add(subject, series.DiskLatency, name, (disk.Busy - before.Busy).Seconds())
		default:
			out.add(subject, series.DiskLatency, name, (disk.Waited-before.Waited).Seconds()/float64(disk.Requests-before.Requests))
		}
	}

	for name, link := range is.Links {
		if before, wasThere := was.Links[name]; wasThere && link.Bytes >= before.Bytes && link.Errors >= before.Errors {
			out.add(subject, series.LinkTraffic, name, float64(link.Bytes-before.Bytes)/interval.Seconds())
			out.add(subject, series.LinkErrors, name, float64(link.Errors-before.Errors)/interval.Seconds())
		}
	}
	return out
}
