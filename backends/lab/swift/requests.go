package swift

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"
)

// uploadInterval is the time between two uploads that the nodes log.
const uploadInterval = 2 * time.Minute

// LogUploads passes on the lines that a node has logged for clients' uploads within a range. Each goes to the disks
// that the ring has for it, through a proxy on the first of their nodes. The node may be unknown.
func (c *Cluster) LogUploads(node string, since, until time.Time, each func(at time.Time, text string)) {
	c.mu.Lock()
	defer c.mu.Unlock()

	i := slices.IndexFunc(c.nodes, func(n *storageNode) bool { return n.name == node })
	if i < 0 {
		return
	}
	ring := c.rings[slices.IndexFunc(c.rings, func(f *ringFile) bool { return f.name == gold })].ring
	for at := since.Add(uploadInterval - 1).Truncate(uploadInterval); at.Before(until); at = at.Add(uploadInterval) {
		c.nodes[i].logUpload(ring, at, each)
	}
}

func (n *storageNode) logUpload(ring *Ring, at time.Time, each func(time.Time, string)) {
	path := fmt.Sprintf("/AUTH_shop/photos/%d.jpg", at.Unix()/60%1_000_000)
	hash := sha256.Sum256([]byte(path))
	partition := int(binary.BigEndian.Uint32(hash[:]) >> (32 - ring.PartPower))
	id := fmt.Sprintf("tx%.21s-%010x", fmt.Sprintf("%x", hash), at.Unix())

	for replica, row := range ring.Rows {
		if partition >= len(row) {
			continue
		}
		d := ring.Devices[row[partition]]
		if net.JoinHostPort(d.IP, strconv.Itoa(d.Port)) != n.address {
			continue
		}

		status := 201
		hasFailed := func(x *disk) bool { return x.name == d.Name && x.at(n.cluster.now()).state != mounted }
		if slices.ContainsFunc(n.disks, hasFailed) {
			status = 507
		}
		each(at.Add(40*time.Millisecond), fmt.Sprintf(`object-server[812]: 10.0.0.6 - - [%s] "PUT /%s/%d%s" %d - "PUT http://swift.example/v1%[4]s" "%[6]s" "proxy-server 61" 0.0380 "-" 812 0`,
			at.UTC().Format("02/Jan/2006:15:04:05 -0700"), d.Name, partition, path, status, id))
		if replica == 0 {
			each(at.Add(50*time.Millisecond), fmt.Sprintf("proxy-server[61]: 10.0.0.9 10.0.0.9 %s PUT /v1%s HTTP/1.0 201 - shop - 48213 - - %s - 0.0510 - - - - 0",
				at.UTC().Format("02/Jan/2006/15/04/05"), path, id))
		}
	}
}
