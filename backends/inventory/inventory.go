// Package inventory gets hosts from a program that prints an Ansible inventory. It caches
// the last good list on disk, so the hosts remain available when the program is slow or
// broken.
package inventory

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"strings"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/proc"
	"ringside/backends/base/records"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// Limit is how long the program may run.
const Limit = 2 * time.Minute

// Inventory runs the hosts_from program of one configuration file.
type Inventory struct {
	from  fleet.HostsFrom
	dir   string // the program's working directory
	cache string // cache file; "" for none
}

// List is a snapshot of the inventory.
type List struct {
	Hosts   []fleet.Host
	Skipped []string  // hosts whose name or SSH settings cannot be used, some with the reason
	At      time.Time // zero if no list was ever fetched
	Warning string    `json:"-"` // why the list could not be refreshed or saved
}

// New returns a fleet's inventory, or nil if it has none. The list is cached in stateDir.
func New(f *fleet.Fleet, stateDir string) *Inventory {
	if f.HostsFrom == nil {
		return nil
	}
	i := &Inventory{from: *f.HostsFrom}
	i.dir, _ = filepath.Abs(filepath.Dir(f.File))
	if stateDir != "" {
		// The fields are listed so that a new one does not orphan the lists already cached.
		s := i.from.SSH
		settings := fmt.Sprintf("{%s %d %s %s %s %s %t}", s.Address, s.Port, s.User, s.Config, s.Identity, s.KnownHosts, s.Watch)
		if s.Sudo {
			settings += " sudo"
		}
		id := sha256.Sum256(fmt.Appendf(nil, "%s%v %s", i.dir, i.from.Command, settings))
		i.cache = filepath.Join(stateDir, fmt.Sprintf("inventory-%x.json", id[:6]))
	}
	return i
}

// Kept returns the last good list without running the program.
func (i *Inventory) Kept() *List {
	var l List
	if records.Load(i.cache, &l) != nil {
		return &List{}
	}
	return &l
}

// Get returns the cached list, refreshing it if it is older than maxAge. If the program
// fails, or the list shrinks suddenly and acceptShrink is not set, Get returns the cached
// list with a warning.
func (i *Inventory) Get(ctx context.Context, maxAge time.Duration, acceptShrink bool) *List {
	kept := i.Kept()
	if time.Since(kept.At) < maxAge {
		return kept
	}
	l, err := i.run(ctx)
	switch {
	case err != nil:
		kept.Warning = "the inventory program failed: " + err.Error()
		return kept
	case !acceptShrink && shrank(len(kept.Hosts), len(l.Hosts)):
		kept.Warning = fmt.Sprintf("the inventory shrank from %d to %s; if that is correct, run %s", len(kept.Hosts), human.Count(len(l.Hosts), "host"), advice.Command("hosts inventory").WithFlag("accept"))
		return kept
	case len(l.Hosts) == 0 && !acceptShrink: // Ansible exits with code 0 even if it cannot read its sources
		kept.Warning = "the inventory program lists no hosts"
		return kept
	}
	if i.cache != "" {
		if err := records.Save(i.cache, l); err != nil {
			l.Warning = "the inventory cannot be saved: " + sanitize.Line(err.Error())
		}
	}
	return l
}

// shrank reports whether so many hosts have disappeared that the inventory's source is
// probably down. That is the case if all hosts are gone, or if the loss exceeds both two
// hosts and 10%.
func shrank(before, after int) bool {
	return before > 0 && after == 0 || before-after > max(2, before/10)
}

func (i *Inventory) run(ctx context.Context) (*List, error) {
	ctx, cancel := bound.Within(ctx, Limit)
	defer cancel()
	out, stderr := bound.NewOutput(256<<20), bound.NewOutput(16<<10)
	cmd := proc.Command(ctx, i.from.Command[0], i.from.Command[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = i.dir, out, stderr, 15*time.Second
	l := &List{At: time.Now()}
	if err := cmd.Run(); ctx.Err() != nil {
		return nil, errors.New("it did not finish in time")
	} else if err != nil {
		said := strings.TrimSpace(sanitize.Lines(stderr.String()))
		return nil, errors.New(cmp.Or(said[strings.LastIndexByte(said, '\n')+1:], sanitize.Line(err.Error())))
	}
	text, err := out.All()
	if err == nil {
		l.Hosts, l.Skipped, err = parse(text, i.from.SSH)
	}
	return l, err
}

// Changes describes how a list differs from an earlier one, or returns "" if they match.
func (l *List) Changes(earlier *List) string {
	before := map[string]fleet.Host{}
	for _, h := range earlier.Hosts {
		before[h.Name] = h
	}
	var added, changed, gone, parts []string
	for _, h := range l.Hosts {
		if old, ok := before[h.Name]; !ok {
			added = append(added, h.Name)
		} else if !reflect.DeepEqual(old, h) {
			changed = append(changed, h.Name)
		}
		delete(before, h.Name)
	}
	for name := range before {
		gone = append(gone, name)
	}
	for i, names := range [][]string{added, changed, gone} {
		if len(names) > 0 {
			parts = append(parts, []string{"new: ", "changed: ", "gone: "}[i]+fleet.Fold(names))
		}
	}
	return strings.Join(parts, "; ")
}
