package install

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"ringside/backends/base/bound"
	"ringside/backends/base/records"
	"ringside/backends/fleet"
)

// Identities keeps what each host last reported about its machine over SSH, so that its BMC can
// be checked while the host is hung or off. There is one file per host.
type Identities struct {
	// Given holds the UUIDs of hosts that have not been read yet.
	Given map[string]string

	dir   string
	hosts []fleet.Host
}

// reported is the content of a host's file.
type reported struct {
	Address string   `json:"address"` // at another address, the name may mean another machine
	IDs     []string `json:"ids"`
}

func newIdentities(f *fleet.Fleet, stateDir string) *Identities {
	s := &Identities{hosts: f.Hosts}
	if stateDir != "" {
		s.dir = filepath.Join(stateDir, "identities", fleetKey(f.File))
	}
	return s
}

func sshAddress(h fleet.Host) string { return fmt.Sprintf("%s:%d", h.SSH.Address, h.SSH.Port) }

func (s *Identities) path(h fleet.Host) string { return filepath.Join(s.dir, h.Name+".json") }

// Learn replaces what is kept about a host, unless the reading identifies nothing.
func (s *Identities) Learn(h fleet.Host, uuid string, macs []string) {
	ids := []string{UUID(uuid)}
	for _, mac := range macs {
		ids = append(ids, ID(mac))
	}
	ids = slices.DeleteFunc(ids, func(id string) bool { return strings.Trim(id, "0:") == "" })
	if s.dir == "" || h.SSH == nil || len(ids) == 0 {
		return
	}
	slices.Sort(ids)
	var was reported
	now := reported{sshAddress(h), slices.Compact(ids)}
	if records.Load(s.path(h), &was) == nil && reflect.DeepEqual(was, now) {
		return
	}
	if err := records.Save(s.path(h), now); err != nil { // plans go on saying that it is unknown
		slog.Warn("could not store a machine's identity", "host", h.Name, "error", err)
	}
}

// Read returns what the configured hosts have reported. The error names the files that could not
// be read; the others still count.
func (s *Identities) Read() (Learnt, error) {
	files, err := os.ReadDir(s.dir)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	have := map[string]bool{}
	for _, f := range files {
		have[f.Name()] = true
	}
	out := Learnt{owners: Machines{}, uuids: map[string]string{}, known: map[string]bool{}, visited: map[string]bool{}}
	for _, h := range s.hosts {
		var r reported
		if h.SSH != nil && have[filepath.Base(s.path(h))] {
			text, failed := bound.File(s.path(h), bound.Small)
			if failed == nil && json.Unmarshal(text, &r) != nil {
				failed = fmt.Errorf("%s is damaged", s.path(h))
			}
			if err = errors.Join(err, failed); failed != nil || r.Address != sshAddress(h) {
				r.IDs = nil
			}
			out.visited[h.Name] = true
		} else if uuid := s.Given[h.Name]; uuid != "" {
			r.IDs = []string{uuid}
		}
		out.add(h.Name, r.IDs)
	}
	return out, err
}

// Learnt is what a fleet's hosts have reported about their machines.
type Learnt struct {
	owners  Machines          // "" for an ID that several hosts report
	uuids   map[string]string // by host
	known   map[string]bool   // by host
	visited map[string]bool   // by host
}

func (l Learnt) add(host string, ids []string) {
	for _, id := range ids {
		if _, taken := l.owners[id]; taken { // cloned boards, containers, or the USB port that a BMC provides
			l.owners[id] = ""
		} else {
			l.owners[id] = host
		}
		if l.known[host] = true; isUUID(id) {
			l.uuids[host] = id
		}
	}
}

// Empty reports whether no host has reported anything.
func (l Learnt) Empty() bool { return len(l.known) == 0 }

// Knows reports whether a host has reported anything.
func (l Learnt) Knows(host string) bool { return l.known[host] }

// HasLoggedIn reports whether a system has ever answered under a host's name, at any address.
func (l Learnt) HasLoggedIn(host string) bool { return l.visited[host] }

// Identify compares what a host's BMC reports with what the hosts have reported. It returns
// whether that is certainly this host's machine, or else the other host whose machine it is, and
// whether the UUID differs from this host's. Unlike a list, a report may be out of date, so a port
// of its own outweighs the rest. Weaker IDs do not, since a machine that never reported them may
// have them too: a UUID yields to another host's port, and a made-up address to any difference.
func (l Learnt) Identify(host, uuid string, macs []string) (proven bool, other string, differs bool) {
	var ownUUID, ownMAC bool
	for _, id := range idsOf(uuid, macs) {
		switch owner := l.owners[id]; {
		case owner != host:
			other = cmp.Or(other, owner)
		case isUUID(id):
			ownUUID = true
		case madeUp(id):
			ownMAC = true
		default:
			return true, "", false
		}
	}
	differs = !ownUUID && UUID(uuid) != "" && l.owners[l.uuids[host]] == host
	return (ownUUID || ownMAC) && other == "" && !differs, other, differs
}

// Cloned reports whether a machine that has a host's UUID is still another one: both have known
// ports, and no host has reported any of the machine's.
func (l Learnt) Cloned(host string, macs []string) bool {
	ports := idsOf("", macs)
	return ports != nil && l.owners.MACs()[host] != nil && !slices.ContainsFunc(ports, func(id string) bool {
		_, reported := l.owners[id]
		return reported
	})
}
