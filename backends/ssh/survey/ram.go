package survey

import (
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
)

// Headroom is the memory that a host can still give to its processes. It includes the caches that the
// kernel and ZFS would give up.
type Headroom struct {
	Known bool
	Bytes int64
	IsLow bool
}

// A host has almost no memory if it is under both limits. The second spares large hypervisors.
const (
	lowMemoryPercent = 3
	lowMemoryBytes   = 4 << 30
)

// judge sets IsLow. Memory that was low must recover to twice the limit.
func (h *Headroom) judge(total int64, wasLow bool) {
	limit := min(total*lowMemoryPercent/100, lowMemoryBytes)
	if wasLow {
		limit *= 2
	}
	h.IsLow = h.Known && h.Bytes < limit
}

// parseZFSCache returns how far ZFS's cache can shrink. Linux counts all of it as used.
func parseZFSCache(host values) int64 {
	bytes := map[string]int64{}
	for _, line := range host["proc/spl/kstat/zfs/arcstats"] {
		if words := strings.Fields(line); len(words) == 3 {
			bytes[words[0]] = int64(decimal(words[2]))
		}
	}
	return max(0, bytes["size"]-bytes["c_min"])
}

func (c *Carried) describeLowMemory() Finding {
	return Finding{
		Kind:   KindMemory,
		Key:    "low",
		Level:  Warning,
		Text:   "is almost out of memory",
		Detail: human.Size(c.Headroom.Bytes) + " of " + human.Size(c.Memory) + " is available, caches included",
		Do:     "stop or limit the process that uses the most; top shows it",
	}
}

// RecentKill is how long a process that was killed for memory is reported.
const RecentKill = time.Hour

// Kills is what the kernel has killed for lack of memory.
type Kills struct {
	Recent []Kill // oldest first

	count    *int // since the boot; nil if unknown
	isLogged bool // the SSH user can read the victims in the kernel's log
}

// Kill is one such process.
type Kill struct {
	Process   string // "" if only the kernel's count has risen
	Container string // the ID of its container, or ""
	Ago       time.Duration
}

var (
	killedProcess  = lazyregexp.New(`^\[ *([0-9.]+)\].*Killed process \d+ \((.*?)\)[ ,]`)
	killedInDocker = lazyregexp.New(`task_memcg=[^,]*?([0-9a-f]{64})`)
)

// parseKills reads the kernel's log, where a line that names the control group comes before each victim.
func parseKills(text string, uptime time.Duration) (k Kills) {
	var container string
	for line := range strings.Lines(text) {
		if count, isCount := strings.CutPrefix(line, "oom_kill "); isCount {
			k.count = new(int(decimal(count)))
		}

		if strings.Contains(line, "oom-kill:") {
			container = ""
			if match := killedInDocker.FindStringSubmatch(line); match != nil {
				container = short(match[1])
			}
		}

		match := killedProcess.FindStringSubmatch(line)
		if match == nil {
			continue
		}
		k.isLogged = true
		if ago := uptime - seconds(match[1]); ago.Abs() < RecentKill { // the log's clock may run a little ahead
			k.Recent = append(k.Recent, Kill{Process: short(match[2]), Container: container, Ago: max(ago, 0)})
		}
	}
	return k
}
