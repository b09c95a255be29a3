package lab

import (
	"archive/tar"
	"encoding/base64"
	"io"
	"net/http"
	"path"
	"strings"
)

// HostDisk plays the files of an engine's host, for one container that mounts them. The toy shell cannot.
type HostDisk struct {
	Container string // the end of its name
	Run       func(argv []string, in io.Reader, out io.Writer) (code int)
	Read      func(file string) (text []byte, exists bool)
}

// SetHostDisk gives the engine one.
func (e *Engine) SetHostDisk(d HostDisk) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.hostDisk = &d
}

func (e *Engine) hostDiskOf(c *instance) *HostDisk {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.hostDisk == nil || !strings.HasSuffix(c.name, e.hostDisk.Container) {
		return nil
	}
	return e.hostDisk
}

func (d *HostDisk) pack(a *answer, file string) {
	text, exists := d.Read(file)
	if !exists {
		a.fail(http.StatusNotFound, "Could not find the file "+file)
		return
	}

	a.Header().Set("X-Docker-Container-Path-Stat", base64.StdEncoding.EncodeToString([]byte("{}")))
	a.WriteHeader(http.StatusOK)
	t := tar.NewWriter(a)
	defer t.Close()
	if t.WriteHeader(&tar.Header{Name: path.Base(file), Size: int64(len(text)), Mode: 0o600}) == nil {
		_, _ = t.Write(text)
	}
}
