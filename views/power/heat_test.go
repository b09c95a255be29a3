package power

import (
	"context"
	"testing"

	"ringside/actions/graphs"
	"ringside/actions/store/series"
)

// slowDisk has the latency of four hosts' disks. The first is slow.
type slowDisk struct{}

func (slowDisk) Read(context.Context, series.Query) (a series.Answer, err error) {
	for host, latency := range map[string]float64{"sw001": 0.044, "sw002": 0.004, "sw003": 0.004, "sw004": 0.004} {
		key := series.Key{Subject: "host:" + host, Metric: series.DiskLatency, Part: "sdb"}
		a.Series = append(a.Series, series.Series{Key: key, Mean: series.Values{latency}, Peak: series.Values{latency}})
	}
	return a, nil
}

func TestTheMapShowsWhichHostIsUnlikeItsPeers(t *testing.T) {
	w := ring(10, 5)
	w.recent = graphs.NewRecent(graphs.Reader{Fleet: w.fleet, Source: slowDisk{}}, nil)
	r := newRobot(t, w, 80, 21)

	r.Press("p").See("█▁▁▁?", "Last 1 h", "sw001 sdb: Disk wait 44 ms, peers 4 ms, factor 9.0")
	r.Press("p", "end").See("█▁▁▁?", "Last 24 h", "sw010 was not compared")
	r.Press("p", "p").Miss("█▁▁▁?", "by factor")
}
