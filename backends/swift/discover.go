package swift

import (
	"os"
	"slices"

	"ringside/backends/fleet"
)

// Usual is the default directory for ring files.
const Usual = "/etc/swift"

// Discover returns the cluster this machine belongs to, if dir contains ring files. If
// OS_CLOUD is set, it selects the login.
func Discover(dir string, getenv func(string) string) []fleet.Cluster {
	entries, err := os.ReadDir(dir)
	if err != nil || !slices.ContainsFunc(entries, func(e os.DirEntry) bool { return isRing(e.Name()) }) {
		return nil
	}
	c := fleet.Cluster{Name: "swift", Rings: fleet.RingFiles{Path: dir}, Origin: dir}
	if cloud := getenv("OS_CLOUD"); cloud != "" {
		c.Auth = &fleet.SwiftAuth{Cloud: cloud}
	}
	return []fleet.Cluster{c}
}
