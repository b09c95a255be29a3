package swift

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/swift/ring"
)

// directory is a store for ring files on the local machine.
type directory struct {
	path string
	conf string // path of swift.conf; "" means next to the rings

	sums map[string]backup // cached checksums of the files in backups/, by path
}

type backup struct {
	stamp   string
	md5     string
	version int
}

func (d *directory) confPath() string { return cmp.Or(d.conf, filepath.Join(d.path, confName)) }

func (d *directory) list(context.Context) ([]file, error) {
	entries, err := os.ReadDir(d.path)
	if err != nil {
		return nil, fileTrouble(d.path, err)
	}
	var out []file
	for _, e := range entries {
		if !ringFileName.MatchString(e.Name()) {
			continue
		}
		info, err := os.Stat(filepath.Join(d.path, e.Name())) // follows links
		if err != nil || !info.Mode().IsRegular() {
			continue // just removed; missing rings are detected elsewhere
		}
		out = append(out, file{e.Name(), stamp(info), info.ModTime()})
	}
	if info, err := os.Stat(d.confPath()); err == nil && info.Mode().IsRegular() {
		if f, err := os.Open(d.confPath()); err == nil { // only if readable
			f.Close()
			out = append(out, file{confName, stamp(info), info.ModTime()})
		}
	}
	return out, nil
}

// stamp returns a value that changes when a file is replaced or written to, or when its
// mode changes.
func stamp(info os.FileInfo) string {
	return fmt.Sprint(info.Size(), " ", info.ModTime().UnixNano(), " ", info.Mode())
}

func (d *directory) read(_ context.Context, names []string) (map[string]content, error) {
	out := map[string]content{}
	for _, name := range names {
		path := filepath.Join(d.path, name)
		if name == confName {
			path = d.confPath()
		}
		data, at, err := readLimited(path)
		out[name] = content{data, at, fileTrouble(path, err)}
	}
	return out, nil
}

func readLimited(path string) (data []byte, changed time.Time, err error) {
	if info, err := os.Stat(path); err == nil {
		changed = info.ModTime()
	}
	data, err = bound.File(path, maxRingFile)
	return data, changed, err
}

// asDeployed converts a backup to the exact bytes of the deployed ring file. They differ
// only in the file name in the gzip header (RFC 1952), which in a backup has a timestamp
// prefix: "1795392131.object.ring".
func asDeployed(data []byte) []byte {
	const header, named, others = 10, 1 << 3, 1<<1 | 1<<2 // FNAME; FHCRC, FEXTRA
	if len(data) < header || data[3]&named == 0 || data[3]&others != 0 {
		return data
	}
	end := bytes.IndexByte(data[header:], 0)
	if end < 0 {
		return data
	}
	_, name, found := bytes.Cut(data[header:header+end], []byte("."))
	if !found || !bytes.Contains(name, []byte(".")) {
		return data
	}
	out := append(slices.Clone(data[:header]), name...)
	return append(out, data[header+end:]...)
}

// maxBackups is how many recent backups of each ring are searched.
const maxBackups = 50

// backup finds a ring's version by searching for its MD5 in backups/, where
// swift-ring-builder keeps copies such as "1795392131.object.ring.gz".
func (d *directory) backup(name, sum string) (version int, found bool) {
	files, _ := filepath.Glob(filepath.Join(d.path, "backups", "*."+name+".ring.gz"))
	slices.SortFunc(files, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(b, a)) }) // newest first
	if d.sums == nil {
		d.sums = map[string]backup{}
	}
	for _, path := range files[:min(len(files), maxBackups)] {
		info, err := os.Stat(path)
		if err != nil || !info.Mode().IsRegular() {
			continue
		}
		b := d.sums[path]
		if b.stamp != stamp(info) {
			b = backup{stamp: stamp(info)}
			if data, _, err := readLimited(path); err == nil {
				if r, err := ring.Parse(path, data); err == nil {
					all := md5.Sum(asDeployed(data))
					b.md5, b.version = hex.EncodeToString(all[:]), r.Version()
				}
			}
			d.sums[path] = b
		}
		if b.md5 == sum {
			return b.version, true
		}
	}
	return 0, false
}

func (d *directory) listBackups(context.Context) (files []string, err error) {
	path := filepath.Join(d.path, "backups")
	entries, err := os.ReadDir(path)
	if os.IsNotExist(err) {
		return nil, nil
	}

	for _, e := range entries {
		files = append(files, e.Name())
	}
	return files, fileTrouble(path, err)
}

func (d *directory) readBackup(_ context.Context, file string) ([]byte, error) {
	return bound.File(filepath.Join(d.path, "backups", file), maxRingFile)
}
