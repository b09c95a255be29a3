//go:build unix

package backup

import sys "golang.org/x/sys/unix"

func statDisk(dir string) (_ disk, isKnown bool) {
	var file sys.Stat_t
	var fs sys.Statfs_t
	if sys.Stat(dir, &file) != nil || sys.Statfs(dir, &fs) != nil {
		return disk{}, false
	}

	free := int64(fs.Bavail) * int64(fs.Bsize)
	used := int64(fs.Blocks-fs.Bfree) * int64(fs.Bsize)
	return disk{device: uint64(file.Dev), free: free, size: used + free}, fs.Blocks > 0 // some network file systems report only zeros
}
