package graphs

import (
	"cmp"
	"context"
	"maps"
	"math"
	"path"
	"slices"

	"ringside/actions/store/series"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

// noise lists the metrics that are ranked, each with a value that is too small to matter. It is added to both
// sides of a comparison, so that 3 % of CPU beside 1 % is not three times as much.
var noise = map[string]float64{
	series.HostCPU:     10,
	series.HostMemory:  10,
	series.DiskLatency: 0.001,
	series.LinkTraffic: 100_000,
	series.LinkErrors:  0.01,
}

const (
	// MinPeers is the size of the smallest group in which one can be unlike the others.
	MinPeers = 3
	// Unlike is the factor from which a difference is worth a look.
	Unlike = 2.0
)

// Rank compares the mean of one series with those of its peers.
type Rank struct {
	series.Key
	Mean   float64
	Median float64
	Peers  int     // itself included
	Factor float64 // 1 if it is like them
}

// Ranking lists hosts, disks and links, the most unusual first.
type Ranking struct {
	series.Range
	Ranks []Rank
	Origin
}

// Rank compares the whole fleet.
func (r Reader) Rank(ctx context.Context, within series.Range) (Ranking, error) {
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()
	found, err := r.Source.Read(ctx, series.Query{Range: asOneColumn(within), Metrics: slices.Sorted(maps.Keys(noise))})
	if err != nil {
		return Ranking{}, err
	}

	ranking := Ranking{Range: within, Ranks: rank(r.Fleet, found.Series), Origin: originOf(found)}
	hasNumbers := map[string]bool{}
	for _, s := range found.Series {
		hasNumbers[s.Subject] = true
	}
	missing := listHosts(r.Fleet, func(h fleet.Host) bool { return !hasNumbers[subjectOf(fleet.KindHost, h.Name)] })
	ranking.Notes = append(ranking.Notes, r.explainEmpty(missing, nil)...)
	return ranking, nil
}

// peerGroup is what the series that are compared have in common.
type peerGroup struct{ hosts, metric, parts string }

var (
	digits     = lazyregexp.New(`[0-9]+`)
	diskFamily = lazyregexp.New(`^(sd|vd|xvd|hd|nvme|mmcblk)`)
)

func rank(f *fleet.Fleet, all []series.Series) (ranks []Rank) {
	hostGroups := map[string]string{}
	for _, h := range f.Hosts {
		hostGroups[subjectOf(fleet.KindHost, h.Name)] = h.Environment + " " + cmp.Or(h.Role, digits.ReplaceAllString(h.Name, "#"))
	}

	groups := map[peerGroup][]series.Series{}
	for _, s := range all {
		hosts, isInFleet := hostGroups[s.Subject]
		group := peerGroup{hosts: hosts, metric: s.Metric, parts: s.Part}
		isDisk := s.Metric == series.DiskLatency
		if isDisk {
			group.parts = diskFamily.FindString(s.Part)
		}
		isIdleDisk := isDisk && s.Peak[0] == 0 // it says nothing about how fast its peers should be
		if isInFleet && !isIdleDisk {
			groups[group] = append(groups[group], s)
		}
	}

	for _, peers := range groups {
		if len(peers) >= MinPeers {
			ranks = append(ranks, rankGroup(peers)...)
		}
	}
	slices.SortFunc(ranks, func(a, b Rank) int { return cmp.Or(cmp.Compare(b.Factor, a.Factor), a.Compare(b.Key)) })
	return ranks
}

func rankGroup(peers []series.Series) (ranks []Rank) {
	slices.SortFunc(peers, func(a, b series.Series) int { return cmp.Compare(a.Mean[0], b.Mean[0]) })
	median := (peers[(len(peers)-1)/2].Mean[0] + peers[len(peers)/2].Mean[0]) / 2

	for _, s := range peers {
		factor := (s.Mean[0] + noise[s.Metric]) / (median + noise[s.Metric])
		if s.Metric == series.LinkTraffic { // a link that is throttled carries less
			factor = max(factor, 1/factor)
		}
		ranks = append(ranks, Rank{Key: s.Key, Mean: s.Mean[0], Median: median, Peers: len(peers), Factor: math.Round(100*max(1, factor)) / 100})
	}
	return ranks
}

// Target returns the host, disk or link.
func (r Rank) Target() Target {
	if r.Part == "" {
		return Target{Subject: r.Subject}
	}
	return Target{Subject: r.Subject, Parts: []string{r.Part}}
}

// Title names the host, disk or link. A Swift disk has its name in the ring.
func (r Rank) Title(f *fleet.Fleet, state *watch.State, clusters []*swift.Overview) string {
	if disk, _ := r.SwiftDisk(state, clusters); disk != nil {
		return sanitize.Line(disk.Label() + " (" + r.Part + ")")
	}
	return r.Target().Title(f)
}

// SwiftDisk returns the disk of a ring that is mounted from the ranked one, and its cluster, or nil.
func (r Rank) SwiftDisk(state *watch.State, clusters []*swift.Overview) (disk *swift.DeviceView, cluster string) {
	host := r.Target().Name()
	facts, _ := survey.Latest(state, host)
	if facts == nil || r.Metric != series.DiskLatency {
		return nil, ""
	}

	for _, o := range clusters {
		for _, node := range o.NodesOf(host) {
			for _, d := range node.Devices {
				if slices.ContainsFunc(facts.Counters.Disks[r.Part].Mounts, func(mount string) bool { return path.Base(mount) == d.Name }) {
					return d, o.Cluster.Name
				}
			}
		}
	}
	return nil, ""
}
