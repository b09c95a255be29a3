package machine

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"ringside/backends/fleet/bound"
)

const (
	notesDir = "notes" // inside an account's directory, where readers of posts skip it
	maxNote  = 4 << 10
)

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
	err := b.do(ctx, func() error {
		if err := b.usable(); err != nil {
			return err
		}
		base, err := os.Open(b.base)
		if err != nil {
			return err
		}
		defer base.Close()
		var when time.Time
		for dirs := map[account]int{}; ; {
			entries, end := base.Readdirnames(1000)
			for _, entry := range entries {
				if !claims(base, entry, dirs) {
					continue
				}
				for _, name := range names {
					if text, at := note(base, entry, name); at.After(when) {
						newest, when = text, at
					}
				}
			}
			if errors.Is(end, io.EOF) {
				return nil
			} else if end != nil {
				return end
			}
		}
	})
	if err != nil {
		return nil, err
	}
	return newest, nil
}

// note reads one account's note. The time is zero if there is none that this account wrote.
func note(base *os.File, home, name string) (text []byte, at time.Time) {
	dir, err := open(base, home, unix.O_DIRECTORY)
	if err != nil {
		return nil, at
	}
	defer dir.Close()
	f, err := open(dir, filepath.Join(notesDir, name), 0)
	if err != nil {
		return nil, at
	}
	defer f.Close()
	own, err := dir.Stat()
	fi, err2 := f.Stat()
	if err != nil || err2 != nil || !fi.Mode().IsRegular() || owner(fi) != owner(own) || time.Until(fi.ModTime()) > time.Minute {
		return nil, at
	}
	if text, err = bound.All(f, maxNote); err != nil {
		return nil, at
	}
	return text, fi.ModTime()
}
