//go:build !linux

package traffic

import (
	"io/fs"
	"time"
)

// identify returns no identity and the mtime. Only Linux has the processes and mounts to
// compare them with.
func identify(info fs.FileInfo) (id string, changed time.Time) { return "", info.ModTime() }
