package series

import (
	"database/sql"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"syscall"
	"testing"
	"time"
)

// listLargeFleet returns the series of 240 hosts with six disks, seven file systems and two links each, and of
// 300 containers, with their usual values.
func listLargeFleet() (all []Sample) {
	for h := range 240 {
		add := func(metric, part string, level float64) {
			all = append(all, Sample{Key{fmt.Sprintf("host:sw%03d", h), metric, part}, level})
		}
		add(HostCPU, "", 30)
		add(HostMemory, "", 60)
		add(HostPower, "", 300)
		add(DiskSpace, "/", 40)
		for d := range 6 {
			add(DiskLatency, fmt.Sprintf("sd%c", 'b'+d), 0.008)
			add(DiskSpace, fmt.Sprint("/srv/node/d", d), 70)
		}
		for _, link := range []string{"eth0", "eth1"} {
			add(LinkTraffic, link, 50e6)
			add(LinkErrors, link, 0)
		}
	}
	for c := range 300 {
		subject := fmt.Sprint("container:engine/app-", c)
		all = append(all, Sample{Key{subject, ContainerCPU, ""}, 20}, Sample{Key{subject, ContainerMemory, ""}, 500e6})
	}
	return all
}

// vary lets rates jump by half of their level from one minute to the next, and memory and space by a fiftieth.
func vary(s Sample, random *rand.Rand) float64 {
	if s.Metric == HostMemory || s.Metric == ContainerMemory || s.Metric == DiskSpace {
		return s.Value * (0.98 + 0.04*random.Float64())
	}
	return s.Value * (0.5 + random.Float64())
}

// fill writes every period that the store keeps, up to noon. Minute by minute, that would take half an hour.
func fill(b *testing.B, s *Store, fleet []Sample, random *rand.Rand) {
	err := s.change(b.Context(), noon, func(tx *sql.Tx) error {
		w := writing{b.Context(), tx}
		if _, _, err := w.identify(fleet); err != nil {
			return err
		}
		for _, t := range []tier{coarse, fine} {
			for age := int64(t.keep - 1); age >= 0; age-- {
				blocks := map[int64][]byte{}
				for i, sample := range fleet {
					values, scale := make([]int64, t.slots*t.values), MetricNamed(sample.Metric).Scale
					for v := range values {
						values[v] = int64(math.Round(vary(sample, random) * scale))
					}
					blocks[int64(i+1)] = t.encode(values)
				}

				base := t.baseOf(t.slotOf(minute(-1)) - age*t.slots)
				if err := w.dropOldPeriods(t, base); err != nil {
					return err
				}
				if err := w.writePeriod(base, blocks); err != nil {
					return err
				}
			}
		}
		return nil
	})
	if err != nil {
		b.Fatal(err)
	}
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // it cannot fail for this process
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func measureCPU(b *testing.B, f func()) {
	before := cpuTime()
	for b.Loop() {
		f()
	}
	b.ReportMetric(float64(cpuTime()-before)/1e6/float64(b.N), "cpu-ms/op")
}

// BenchmarkLargeFleet works on a store with 14 days of 5,400 series. Run it with -benchtime 60x, so that the
// recording covers an hour.
func BenchmarkLargeFleet(b *testing.B) {
	s, fleet, random := newStore(b), listLargeFleet(), rand.New(rand.NewPCG(1, 2))
	fill(b, s, fleet, random)

	var hostMetrics []string
	for _, m := range Metrics[:7] {
		hostMetrics = append(hostMetrics, m.Name)
	}
	ranked := []string{HostCPU, HostMemory, DiskLatency, LinkTraffic, LinkErrors}
	for _, length := range []time.Duration{time.Hour, 24 * time.Hour, Keep} {
		for name, q := range map[string]Query{
			"host":    {Range: NewRange(noon.Add(-length), noon, noon, 120), Subjects: []string{"host:sw100"}, Metrics: hostMetrics},
			"ranking": {Range: Range{Since: noon.Add(-length), Step: length, Columns: 1}, Metrics: ranked},
		} {
			b.Run(fmt.Sprintf("%s/%.0fh", name, length.Hours()), func(b *testing.B) {
				measureCPU(b, func() {
					if a, err := s.Read(b.Context(), q); err != nil || len(a.Series) < 20 {
						b.Fatalf("%d series: %v", len(a.Series), err)
					}
				})
			})
		}
	}

	b.Run("record a minute", func(b *testing.B) {
		at, samples := noon, make([]Sample, len(fleet))
		measureCPU(b, func() {
			for i, sample := range fleet {
				samples[i] = Sample{sample.Key, vary(sample, random)}
			}
			if _, err := s.Claim(b.Context(), Writer{ID: "benchmark"}, at); err != nil {
				b.Fatal(err)
			}
			if err := s.Append(b.Context(), at, samples); err != nil {
				b.Fatal(err)
			}
			at = at.Add(time.Minute)
		})

		info, err := os.Stat(s.path)
		if err != nil {
			b.Fatal(err)
		}
		b.ReportMetric(float64(info.Size())/1e6, "MB")
	})
}
