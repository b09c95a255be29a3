package install

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// A record belongs to a machine, not to a name. The first machine of a name has the file
// NAME.json; one that another configuration gives the same name has NAME@HASH.json.

// hostOf returns the host name in the name of a record's file.
func hostOf(file string) (host string, ok bool) {
	host, ok = strings.CutSuffix(file, ".json")
	host, _, _ = strings.Cut(host, "@")
	return host, ok
}

// listed is a profile's list of machines, by host.
type listed struct {
	settled time.Time // the file's mtime, once it is old enough to detect changes reliably
	ids     map[string][]string
}

// machine returns the IDs that the profiles' lists give to a host. The caller holds b.mu.
func (b *Store) machine(host string) (ids []string) {
	for _, p := range b.Profiles {
		l := b.lists[p.Machines]
		if info, err := os.Stat(p.Machines); err == nil && !l.settled.Equal(info.ModTime()) {
			machines, _ := p.ReadMachines() // reported by any plan that needs the list
			if l = (listed{ids: map[string][]string{}}); time.Since(info.ModTime()) > 2*time.Second {
				l.settled = info.ModTime()
			}
			for id, owner := range machines {
				l.ids[owner] = append(l.ids[owner], id)
			}
			b.lists[p.Machines] = l
		}
		ids = append(ids, l.ids[host]...)
	}
	return ids
}

// Describes reports whether the record is known to be about the machine with these IDs.
func (r *Record) Describes(ids []string) bool {
	return slices.ContainsFunc(r.Machine, func(id string) bool { return slices.Contains(ids, id) })
}

// owns reports whether a record is about this configuration's host of that name. One that was
// made with this configuration, or names no machine, may be, so its warnings must not be lost.
func (b *Store) owns(host string, r *Record) bool {
	return r.Machine == nil || r.Fleet == b.fleet || r.Describes(b.machine(host))
}

// find returns the file for a host's record, and the record if there is one. The caller holds
// b.mu.
func (b *Store) find(host string) (path string, r *Record, err error) {
	path = filepath.Join(b.dir, host+".json")
	if r, err = b.stored(path, host); err != nil || r == nil || b.owns(host, r) {
		return path, r, err
	}
	files, err := os.ReadDir(b.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", nil, err
	}
	for _, file := range files {
		if name, ok := hostOf(file.Name()); ok && name == host {
			path = filepath.Join(b.dir, file.Name())
			if r, err = b.stored(path, host); err != nil || r != nil && b.owns(host, r) {
				return path, r, err
			}
		}
	}
	return filepath.Join(b.dir, host+"@"+b.fleet+".json"), nil, nil
}

// fleetKey identifies a configuration file.
func fleetKey(file string) string {
	file, _ = filepath.Abs(file) // fails only without a working directory
	sum := sha256.Sum256([]byte(file))
	return fmt.Sprintf("%x", sum[:6])
}
