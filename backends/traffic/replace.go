package traffic

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// maxFile limits the size of a file that is read in full.
const maxFile = 4 << 20

// replaceFile atomically and durably replaces a file's contents, preserving its mode and
// owner. It writes and syncs a temporary file, renames it into place and syncs the
// directory.
func replaceFile(path string, data []byte) error {
	if real, err := filepath.EvalSymlinks(path); err == nil {
		path = real // a rename would replace the symlink itself
	}
	dir := filepath.Dir(path)
	tmp, err := os.CreateTemp(dir, "."+filepath.Base(path)+".ringside-*")
	if err != nil {
		return err
	}
	defer os.Remove(tmp.Name()) // no-op after a successful rename
	mode := fs.FileMode(0o644)
	old, statErr := os.Stat(path)
	if statErr == nil {
		mode = old.Mode().Perm()
	}
	_, err = tmp.Write(data)
	err = errors.Join(err, tmp.Chmod(mode))
	if statErr == nil {
		err = errors.Join(err, keepOwner(tmp, old))
	}
	if err = errors.Join(err, tmp.Sync(), tmp.Close()); err != nil {
		return err
	}
	if err := os.Rename(tmp.Name(), path); err != nil {
		return err
	}
	return syncDir(dir)
}
