// Package records stores the files that Ringside keeps beside its ledger.
package records

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/redact"
)

// Text is stored as it is.
type Text string

// Save replaces a file with a Text or with a value's JSON, atomically and readable only by its owner.
// The value's free text is redacted.
func Save(path string, value any) error {
	if text, ok := value.(Text); ok {
		return ownfile.Replace(path, []byte(text))
	}
	text, err := json.Marshal(redact.Fields(value))
	if err != nil {
		return err
	}
	return ownfile.Replace(path, text)
}

// Load reads a small file into a value. It refuses one that another account controls.
func Load(path string, into any) error {
	text, err := ownfile.Read(path)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// Cache reads records that other processes may replace at any time. The zero value is ready to
// use. It is not safe for concurrent use.
type Cache[T any] struct{ files map[string]cached[T] }

type cached[T any] struct {
	settled time.Time // the file's mtime, once it is old enough to show changes reliably
	text    []byte
	value   *T
}

// Load returns the record in a file, nil if there is no file, or damaged if it is not valid JSON.
// It returns the same pointer for as long as the file is unchanged.
func (c *Cache[T]) Load(path string, limit int64, damaged T) (*T, error) {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	f := c.files[path]
	if f.settled.Equal(info.ModTime()) {
		return f.value, nil
	}
	if time.Since(info.ModTime()) > 2*time.Second { // timestamps are coarse: a new file may change again and keep its mtime
		f.settled = info.ModTime()
	}
	text, err := bound.File(path, limit)
	if err != nil {
		return nil, err
	}
	if f.value == nil || !bytes.Equal(text, f.text) {
		if f.text, f.value = text, new(T); json.Unmarshal(text, f.value) != nil {
			*f.value = damaged
		}
	}
	if c.files == nil {
		c.files = map[string]cached[T]{}
	}
	c.files[path] = f
	return f.value, nil
}

// Amend makes Load return value until the file changes. The file must have been loaded.
func (c *Cache[T]) Amend(path string, value *T) {
	f := c.files[path]
	f.value = value
	c.files[path] = f
}

// Forget makes Load read the file again.
func (c *Cache[T]) Forget(path string) { delete(c.files, path) }
