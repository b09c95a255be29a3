package swift

import (
	"context"
	"crypto/md5"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/swift/ring"
)

// holderScript prints the checksums of a host's rings, and whether it serves users with them.
// The brackets keep the pattern from matching this script.
const holderScript = `echo ringside:
dir=$1
[ ! -d "$2" ] || dir=$2
md5sum "$dir"/*.ring.gz 2>/dev/null | cut -c1-32
! grep -qsE 'swift.prox[y]' /proc/[0-9]*/cmdline || echo serves`

const holderSearchLimit = 10 * time.Second // without an answer from any host

// Holders is what the hosts outside a cluster say about its rings.
type Holders struct {
	Found  []Recipient // Optional, unless a proxy runs there
	Hidden []string    // they run a proxy whose rings the login cannot see
	Silent []string
}

// FindHolders looks for the cluster's rings on the fleet's other hosts, such as an unlisted proxy or an expirer's.
func (c *Cluster) FindHolders(ctx context.Context, o *Overview, except []string) (h Holders) {
	hosts := slices.DeleteFunc(slices.Clone(c.fleet.Hosts), func(host fleet.Host) bool {
		return c.shell == nil || host.SSH == nil || slices.Contains(except, host.Name) || len(o.NodesOf(host.Name)) > 0
	})
	ctx, cancel := bound.Silence(ctx, holderSearchLimit)
	defer cancel()

	answers, failures := make([][]byte, len(hosts)), make([]error, len(hosts))
	safe.Each(c.Name()+" holders", hosts, maxInspected, func(i int, host fleet.Host) {
		script := ssh.Script{Name: "find-rings", Text: holderScript, Args: []string{defaultRingDir, c.spec.RingDir}}
		if answers[i], failures[i] = c.shell(ctx, host.Name, script); failures[i] == nil {
			bound.Progress(ctx)
		}
	})

	for i, host := range hosts {
		words := strings.Fields(string(answers[i]))
		serves := slices.Contains(words, "serves")
		switch {
		case failures[i] != nil:
			h.Silent = append(h.Silent, host.Name)
		case slices.ContainsFunc(words, o.Rings.knowsSum):
			h.Found = append(h.Found, Recipient{Host: host.Name, Dir: defaultRingDir, Role: holds, Optional: !serves})
		case serves && len(words) == 1:
			h.Hidden = append(h.Hidden, host.Name)
		}
	}
	return h
}

func (r *Rings) knowsSum(sum string) bool {
	for _, versions := range r.Versions {
		if _, known := versions[sum]; known {
			return true
		}
	}
	return false
}

// IsOlderRing reports whether a checksum is that of a ring's predecessor, by memory or by the builder's backups.
func (c *Cluster) IsOlderRing(ctx context.Context, o *Overview, now ring.Named, sum string) bool {
	if version, known := o.Rings.Versions[now.Name][sum]; known {
		return version < now.Version()
	}

	ctx, cancel := context.WithTimeout(ctx, remoteLimit)
	defer cancel()
	files, _ := c.listBackups(ctx, now.Name) // without them, the ring is unknown
	for _, file := range files {
		data, err := c.rings.store.readBackup(ctx, file)
		if err == nil && fmt.Sprintf("%x", md5.Sum(asDeployed(data))) == sum {
			old, err := ring.Parse(file, data)
			return err == nil && old.Version() < now.Version()
		}
	}
	return false
}
