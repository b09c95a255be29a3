package ownfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"ringside/backends/base/secrets"
)

// Create atomically creates a file and its parent directories, masking known secrets in
// data. It never overwrites: if the file exists, it returns fs.ErrExist.
func Create(path string, data []byte) error {
	data = []byte(secrets.Mask(string(data)))
	dir := filepath.Dir(path)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if _, err := os.Lstat(path); err == nil {
		return exists(path)
	}
	tmp, err := os.CreateTemp(dir, "."+filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	defer os.Remove(tmp.Name())
	if err := writeAll(tmp, data); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	err = os.Link(tmp.Name(), path)
	switch {
	case errors.Is(err, fs.ErrExist):
		return exists(path)
	case err != nil: // the file system does not support hard links
		return writeExclusive(path, data)
	}
	return syncDir(dir)
}

func exists(path string) error {
	return fmt.Errorf("%s: %w; it was not changed", path, fs.ErrExist)
}

func writeAll(f *os.File, data []byte) error {
	_, err := f.Write(data)
	return errors.Join(err, f.Chmod(0o644), giveBack(f), f.Sync(), f.Close())
}

// writeExclusive creates the file exclusively and removes it if the write fails.
func writeExclusive(path string, data []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if errors.Is(err, fs.ErrExist) {
		return exists(path)
	}
	if err != nil {
		return err
	}
	if err := writeAll(f, data); err != nil {
		return errors.Join(fmt.Errorf("write %s: %w", path, err), os.Remove(path))
	}
	return nil
}

// Publish gives a finished directory its name, durably.
func Publish(draft, dir string) error {
	if err := errors.Join(syncDir(draft), os.Rename(draft, dir)); err != nil {
		return err
	}
	return syncDir(filepath.Dir(dir))
}

// syncDir makes the new directory entry durable. Errors are ignored: not every system can
// sync a directory, and the file is complete either way.
func syncDir(dir string) error {
	if d, err := os.Open(dir); err == nil {
		_ = d.Sync()
		return d.Close()
	}
	return nil
}

// Replace atomically replaces a file that only Ringside reads. A symlink at path is
// replaced, not followed.
func Replace(path string, data []byte) error {
	dir := filepath.Dir(path)
	if err := Dir(dir); err != nil {
		return err
	}
	tmp, err := os.CreateTemp(dir, "."+filepath.Base(path)+".*") // readable only by its owner
	if err != nil {
		return err
	}
	defer os.Remove(tmp.Name())
	_, err = tmp.Write(data)
	if err = errors.Join(err, tmp.Close()); err != nil {
		return err
	}
	return os.Rename(tmp.Name(), path)
}
