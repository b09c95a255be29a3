package backup

import (
	"cmp"
	"os"

	"ringside/backends/base/safe"
)

// syncEvery is how many bytes are written between two syncs.
const syncEvery = 16 << 20

// writeBehind syncs a file while it grows. The disk then works beside the download instead of after
// it, and a large dump does not push everything else out of the page cache.
type writeBehind struct {
	file     *os.File
	unsynced int

	syncing safe.Group
	err     error // of a sync; the kernel reports a failed write only once
}

func (w *writeBehind) Write(p []byte) (int, error) {
	if w.unsynced >= syncEvery {
		if err := w.wait(); err != nil {
			return 0, err
		}

		w.unsynced = 0
		w.syncing.Go("sync a backup", func() {
			w.err = w.file.Sync()
			dropFromCache(w.file)
		})
	}

	w.unsynced += len(p)
	return w.file.Write(p)
}

func (w *writeBehind) wait() error {
	w.syncing.Wait()
	return w.err
}

// Sync returns once everything is on disk.
func (w *writeBehind) Sync() error { return cmp.Or(w.wait(), w.file.Sync()) }
