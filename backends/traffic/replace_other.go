//go:build !unix

package traffic

import (
	"io/fs"
	"os"
)

// keepOwner is a no-op where files inherit their directory's ACL.
func keepOwner(*os.File, fs.FileInfo) error { return nil }

// syncDir is a no-op where directories cannot be synced.
func syncDir(string) error { return nil }

// lock is a no-op where there are no advisory locks.
func lock(*os.File) {}
