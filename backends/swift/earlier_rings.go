package swift

import (
	"cmp"
	"context"
	"crypto/md5"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/records"
	"ringside/backends/swift/ring"
)

// Where the earlier ring came from.
const (
	FromMemory  = "seen"
	FromBackups = "backups"
	FromCaller  = "given"
)

// recentPush is how long after a push its move is looked for, if nobody saw it end. It is Swift's
// reclaim_age, within which replication has to finish.
const recentPush = 7 * 24 * time.Hour

// findEarlierRings returns the rings whose data may still be on its way, newest first, and where they came from.
// lastSeen is the checksum of the one that Ringside saw last.
func (c *Cluster) findEarlierRings(ctx context.Context, now ring.Named, lastSeen string) (rings []*ring.Ring, origin string, err error) {
	if seen := c.memory.loadRing(now.Name); seen != nil && seen.File().MD5 == lastSeen && lastSeen != now.File().MD5 {
		skipped, err := c.readBackups(ctx, now, seen.Version())
		return append(skipped, seen), FromMemory, err
	}

	rings, err = c.readBackups(ctx, now, -1)
	if rings == nil || err != nil {
		return rings, "", err
	}
	return rings, FromBackups, nil
}

// readBackups returns the ring's predecessor and all others that were in use recently, down to a version.
func (c *Cluster) readBackups(ctx context.Context, now ring.Named, above int) (rings []*ring.Ring, err error) {
	ctx, cancel := context.WithTimeout(ctx, remoteLimit)
	defer cancel()

	files, err := c.listBackups(ctx, now.Name)
	if err != nil {
		return nil, err
	}

	for _, file := range files {
		data, err := c.rings.store.readBackup(ctx, file)
		old, err := parse(file, content{data: data, err: err}, ring.Parse)
		if err != nil {
			return rings, err
		}
		if old.Version() <= above {
			break
		}

		isCurrent := fmt.Sprintf("%x", md5.Sum(asDeployed(data))) == now.File().MD5
		if isCurrent || old.Version() >= max(1, now.Version()) {
			continue
		}
		rings = append(rings, old)
		if time.Since(time.Unix(dateBackup(file), 0)) > recentPush {
			break
		}
	}
	return rings, nil
}

// listBackups returns the newest backups of a ring, newest first.
func (c *Cluster) listBackups(ctx context.Context, name string) ([]string, error) {
	files, err := c.rings.store.listBackups(ctx)
	files = slices.DeleteFunc(files, func(file string) bool {
		return file != fmt.Sprintf("%d.%s.ring.gz", dateBackup(file), name)
	})
	slices.SortFunc(files, func(a, b string) int { return cmp.Compare(dateBackup(b), dateBackup(a)) })
	return files[:min(len(files), maxBackups)], err
}

// dateBackup returns the time in a name such as "1795392131.object.ring.gz", or 0.
func dateBackup(file string) int64 {
	prefix, _, _ := strings.Cut(file, ".")
	seconds, _ := strconv.ParseInt(prefix, 10, 64)
	return seconds
}

func (m *memory) ringPath(name string) string {
	return strings.TrimSuffix(m.path, ".json") + "-" + name + ".ring.gz"
}

// loadRing returns the ring that was seen last, or nil. Without it, more partitions are read.
func (m *memory) loadRing(name string) *ring.Ring {
	if m.path == "" {
		return nil
	}
	r, _ := ring.Load(m.ringPath(name))
	return r
}

func (m *memory) saveRing(name string, data []byte) {
	if m.path != "" && !m.readOnly && data != nil {
		_ = records.Save(m.ringPath(name), records.Text(data))
	}
}
