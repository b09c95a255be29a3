package accounts

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"ringside/backends/base/bound"
)

const maxNote = 512 << 10

func (b *board) writeNote(ctx context.Context, names []string, text []byte) error {
	return b.do(ctx, func() error {
		dir, err := b.home()
		if err != nil {
			return err
		}
		dir = filepath.Join(dir, notesDir)
		if err := errors.Join(os.MkdirAll(dir, 0o755), os.Chmod(dir, 0o755)); err != nil {
			return err
		}
		for _, name := range names {
			f, err := os.CreateTemp(dir, unfinished)
			if err != nil {
				return err
			}
			_, err = f.Write(text)
			if err = errors.Join(err, f.Chmod(0o644), f.Close()); err == nil {
				err = os.Rename(f.Name(), filepath.Join(dir, name))
			}
			if err != nil {
				os.Remove(f.Name())
				return err
			}
		}
		return nil
	})
}

func (b *board) readNote(ctx context.Context, names []string) ([]byte, error) {
	var newest []byte
	var when time.Time
	err := b.scan(ctx, func(dir *os.File, by account) error {
		for _, name := range names {
			if text, at, err := note(dir, by, name); starved(err) {
				return err
			} else if err == nil && at.After(when) {
				newest, when = text, at
			}
		}
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) { // no account can have left a note in a place that does not exist
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return newest, nil
}

// note reads a note that the account itself wrote.
func note(dir *os.File, by account, name string) (text []byte, at time.Time, err error) {
	f, err := open(dir, filepath.Join(notesDir, name), 0)
	if err != nil {
		return nil, at, err
	}
	defer f.Close()
	fi, err := f.Stat()
	if err != nil || !fi.Mode().IsRegular() || owner(fi) != by || time.Until(fi.ModTime()) > time.Minute {
		return nil, at, cmp.Or(err, fs.ErrInvalid)
	}
	text, err = bound.All(f, maxNote)
	return text, fi.ModTime(), err
}
