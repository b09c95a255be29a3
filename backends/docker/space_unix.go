//go:build unix

package docker

import sys "golang.org/x/sys/unix"

// FreeAt returns the bytes available to unprivileged users under dir.
func FreeAt(dir string) (int64, bool) {
	var s sys.Statfs_t
	if err := sys.Statfs(dir, &s); err != nil {
		return 0, false
	}
	return int64(s.Bavail) * int64(s.Bsize), true
}
