package cli

import (
	"context"

	"ringside/actions/graphs"
	"ringside/actions/store/series"
	"ringside/backends/traffic"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/screen"
)

// recordGraphs records until ctx is done, and keeps the listener's address where consoles look for it.
func (s *server) recordGraphs(ctx context.Context, a *cli.App, state func() *watch.State) {
	if a.Graphs.UsesPrometheus() {
		return
	}

	address := s.listener.addr() // a reload may change it, and then starts this again
	announce := func() {
		if err := a.Graphs.Announce(address); err != nil {
			a.Log.Warn("other accounts cannot find the graphs", "error", err)
		}
	}
	announce()
	defer func() { _ = a.Graphs.Withdraw(address) }() // a console then finds that nothing listens

	recording := s.streak("recording graphs")
	recorder := a.GraphRecorder(state, func(err error) {
		recording(err)
		announce() // /var/tmp is cleaned from time to time
	})
	recorder.IsServe = true
	recorder.Run(ctx)
}

// collectForGraphs adds the metrics that graphs need from Prometheus, and that no exporter has.
func collectForGraphs(s *screen.Snapshot, putGauge, putCounter putSample) {
	requests := desc("service_requests_total", "Responses that users have got from the live colour. A swap resets it.", "service", "proxy", "source")
	failures := desc("service_errors_total", "The server errors among them.", "service", "proxy", "source")
	for entry, f := range watch.Latest[*traffic.Facts](s.State) {
		if entry.Err == nil && !f.Users.Since.IsZero() {
			putCounter(requests, float64(f.Users.Responses), f.Service, f.Proxy, entry.Source)
			putCounter(failures, float64(f.Users.Errors), f.Service, f.Proxy, entry.Source)
		}
	}

	used := desc("swift_used_ratio", "Share of the disks' space that is used.", "cluster")
	pending := desc("swift_pending_updates", "Container updates that wait, on the nodes that report them.", "cluster")
	behind := desc("sync_tags_behind", "Tags that are missing or outdated in the target.", "sync")
	for _, sample := range graphs.ListGauges(s.Fleet, s.State, s.Clusters, s.Now) {
		switch name := (graphs.Target{Subject: sample.Subject}).Name(); sample.Metric {
		case series.SwiftSpace:
			putGauge(used, sample.Value/100, name)
		case series.SwiftPending:
			putGauge(pending, sample.Value, name)
		case series.TagsBehind:
			putGauge(behind, sample.Value, name)
		}
	}
}
