package causes

import (
	"strings"
	"testing"

	"ringside/actions/monitoring/rules/swiftrules"
	"ringside/actions/problem"
	"ringside/actions/reading/readingtest"
	"ringside/backends/swift"
)

// Lost partitions are grouped under an outage only if ending the outage would restore them.
func TestFalloutBlamesPartitions(t *testing.T) {
	t.Parallel()
	r := readingtest.NewCluster(t)
	down := []string{"sw001", "sw002", "sw003"}
	for _, host := range down {
		r.Lab.Stop(host)
	}
	o := r.Poll()
	for _, c := range []struct {
		dark  []string
		cause string
	}{{down, "outage"}, {down[:1], ""}} {
		problems := append([]problem.Problem{{ID: "outage", DarkHosts: c.dark}}, swiftrules.Problems(o, nil)...)
		quorum, nodes := 0, 0
		for _, p := range GroupUnderPowerLoss(r.Fleet, problems, []*swift.Overview{o}, nil) {
			if strings.HasSuffix(string(p.ID), "/quorum") && string(p.Cause) == c.cause {
				quorum++
			}
			if strings.Contains(string(p.ID), "/silent/") && p.Cause == "outage" {
				nodes++
			}
		}
		if quorum != 1 || nodes != len(c.dark) {
			t.Errorf("with %v dark: %d quorum problems have the cause %q, and %d nodes follow from the outage", c.dark, quorum, c.cause, nodes)
		}
	}
}
