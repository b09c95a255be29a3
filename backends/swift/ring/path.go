package ring

import (
	"encoding/hex"
	"fmt"
	"path"
	"regexp"
	"strconv"
	"strings"
)

// SplitPath splits a path such as AUTH_a/c/o into account, container and object. A leading
// /v1/ is ignored. The object name may contain slashes.
func SplitPath(text string) (account, container, object string, err error) {
	rest := strings.TrimPrefix(text, "/")
	if _, after, is := strings.Cut(rest, "/"); is && version.MatchString(rest) {
		rest = after
	}
	parts := strings.SplitN(rest, "/", 3)
	for len(parts) < 3 {
		parts = append(parts, "")
	}
	account, container, object = parts[0], parts[1], parts[2]
	if account == "" || container == "" && object != "" {
		err = fmt.Errorf("%q is not ACCOUNT, ACCOUNT/CONTAINER or ACCOUNT/CONTAINER/OBJECT", text)
	}
	return account, container, object, err
}

var version = regexp.MustCompile(`^v1(\.0)?/`)

// DataDir returns the ring's data directory on a device, such as "accounts" or "objects-1".
func (n Named) DataDir() string {
	if n.Kind == Object {
		return "objects" + strings.TrimPrefix(n.Policy.RingName(), "object")
	}
	return string(n.Kind) + "s"
}

// DiskPath returns the path of a hash on a device. root is the server's devices directory,
// usually /srv/node.
func (n Named) DiskPath(root string, d *Device, sum [16]byte) string {
	text := hex.EncodeToString(sum[:])
	return path.Join(root, d.Name, n.DataDir(), strconv.Itoa(n.PartitionOf(sum)), text[len(text)-3:], text)
}

// DiskPath is a parsed disk path.
type DiskPath struct {
	Ring   string // "account", "container", "object", "object-1"
	Device string
	Part   int
	Sum    [16]byte
}

var diskPath = regexp.MustCompile(`(?:^|/)([^/]+)/(account|container|object)s((?:-[1-9][0-9]*)?)/([0-9]+)/([0-9a-f]{3})/([0-9a-f]{32})(?:/|$)`)

// ParseDiskPath parses a path on a storage node, as seen in Swift's logs:
// /srv/node/sdb/objects-1/1234/5f2/<hash>/<timestamp>.data.
func ParseDiskPath(text string) (DiskPath, bool) {
	m := diskPath.FindStringSubmatch(text)
	if m == nil || m[5] != m[6][29:] || m[3] != "" && m[2] != "object" {
		return DiskPath{}, false
	}
	part, err := strconv.Atoi(m[4])
	sum, errSum := hex.DecodeString(m[6])
	return DiskPath{m[2] + m[3], m[1], part, [16]byte(sum)}, err == nil && errSum == nil
}
