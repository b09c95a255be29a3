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
	"regexp"
	"strings"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/proc"
	"ringside/backends/base/records"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// Limit is how long the program may run.
const Limit = 2 * time.Minute

// Inventory runs the hosts_from programs of one configuration file.
type Inventory struct {
	Every   time.Duration // the shortest of their intervals
	sources []*source
}

// source is one of the programs.
type source struct {
	from  fleet.HostsFrom
	name  string // in messages: "the inventory"
	dir   string // the program's working directory
	cache string // cache file; "" for none
}

// List is a snapshot of the inventory.
type List struct {
	Hosts   []fleet.Host `json:"Hosts"`
	Skipped []string     `json:"Skipped"` // hosts whose name or SSH settings cannot be used, some with the reason
	At      time.Time    `json:"At"`      // zero if no list was ever fetched
	Warning string       `json:"-"`       // why the list could not be refreshed or saved

	Unparsed []string       `json:"Unparsed,omitempty"` // sources that Ansible skipped with only a warning
	BMCs     map[string]BMC `json:"-"`                  // by host; only in a list that was just fetched
}

// DescribeFallback says which list stands in for an inventory that cannot be read.
func (l *List) DescribeFallback() string {
	if l.At.IsZero() {
		return "there is no earlier list"
	}
	return "using the list from " + l.At.Local().Format(time.DateTime)
}

// New returns a fleet's inventory, or nil if it has none. The lists are cached in stateDir.
func New(f *fleet.Fleet, stateDir string) *Inventory {
	if len(f.HostsFrom) == 0 {
		return nil
	}

	i := &Inventory{Every: f.HostsFrom[0].Every}
	for n, from := range f.HostsFrom {
		s := &source{from: from, name: "the inventory"}
		s.dir, _ = filepath.Abs(cmp.Or(from.Directory, filepath.Dir(f.File)))
		if len(f.HostsFrom) > 1 {
			s.name = fmt.Sprint("inventory ", n+1)
			if from.Environment != "" {
				s.name = "the " + from.Environment + " inventory"
			}
		}
		if stateDir != "" {
			s.cache = filepath.Join(stateDir, s.cacheName())
		}
		i.sources, i.Every = append(i.sources, s), min(i.Every, from.Every)
	}
	return i
}

// cacheName lists the fields that it hashes, so that a new one does not orphan the lists already cached.
func (s *source) cacheName() string {
	to := s.from.SSH
	settings := fmt.Sprintf("{%s %d %s %s %s %s %t}", to.Address, to.Port, to.User, to.Config, to.Identity, to.KnownHosts, to.Watch)
	if to.Sudo {
		settings += " sudo"
	}
	id := sha256.Sum256(fmt.Appendf(nil, "%s%v %s%s", s.dir, s.from.Command, settings, s.from.Environment))
	return fmt.Sprintf("inventory-%x.json", id[:6])
}

func (i *Inventory) readAll(read func(*source) *List) *List {
	lists := make([]*List, len(i.sources))
	var wg safe.Group
	for n, s := range i.sources {
		wg.Go("read "+s.name, func() { lists[n] = read(s) })
	}
	wg.Wait()
	return Merge(lists)
}

// Kept returns the last good list without running the program.
func (i *Inventory) Kept() *List { return i.readAll((*source).kept) }

func (s *source) kept() *List {
	var l List
	if records.Load(s.cache, &l) != nil {
		return &List{}
	}
	return &l
}

// Get returns the cached list, refreshing it if it is older than maxAge. If the program
// fails, or the list shrinks suddenly and acceptShrink is not set, Get returns the cached
// list with a warning.
func (i *Inventory) Get(ctx context.Context, maxAge time.Duration, acceptShrink bool) *List {
	return i.readAll(func(s *source) *List { return s.get(ctx, maxAge, acceptShrink) })
}

func (s *source) get(ctx context.Context, maxAge time.Duration, acceptShrink bool) *List {
	kept := s.kept()
	if time.Since(kept.At) < maxAge {
		return kept
	}
	l, err := s.run(ctx)
	switch {
	case err != nil:
		kept.Warning = s.name + " program failed: " + err.Error()
		return kept
	case !acceptShrink && l.Unparsed != nil && len(l.Hosts) == 0:
		kept.Warning = s.name + " program lists no hosts: " + l.Gap()
		return kept
	case !acceptShrink && shrank(len(kept.Hosts), len(l.Hosts)):
		kept.Warning = s.name + fmt.Sprintf(" shrank from %d to %s; if that is correct, run %s", len(kept.Hosts), human.Count(len(l.Hosts), "host"), advice.Command("hosts inventory").WithFlag("accept"))
		if l.Unparsed != nil {
			kept.Warning = l.Gap() + "; " + kept.Warning
		}
		return kept
	case len(l.Hosts) == 0 && !acceptShrink: // Ansible exits with code 0 even if it cannot read its sources
		kept.Warning = s.name + " program lists no hosts"
		return kept
	}
	if s.cache != "" {
		if err := records.Save(s.cache, l); err != nil {
			l.Warning = s.name + " cannot be saved: " + sanitize.Line(err.Error())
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

// maxOutput is the most that an inventory program may print. Tests lower it.
var maxOutput = 256 << 20

// stoppingOutput ends a program that prints too much. The failed write also closes the pipe for its children.
type stoppingOutput struct {
	*bound.Output
	stop context.CancelFunc
}

func (o stoppingOutput) Write(p []byte) (int, error) {
	n, _ := o.Output.Write(p) // it never fails
	_, overflow := o.All()
	if overflow != nil {
		o.stop()
	}
	return n, overflow
}

func (s *source) run(ctx context.Context) (*List, error) {
	ctx, cancel := bound.Within(ctx, Limit)
	defer cancel()
	running, stop := context.WithCancel(ctx)
	defer stop()
	out, stderr := stoppingOutput{bound.NewOutput(maxOutput), stop}, bound.NewOutput(16<<10)
	cmd := proc.Command(running, s.from.Command[0], s.from.Command[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = s.dir, out, stderr, 15*time.Second
	l := &List{At: time.Now()}
	err := cmd.Run()
	text, overflow := out.All()
	switch {
	case overflow != nil:
		return nil, overflow
	case ctx.Err() != nil:
		return nil, errors.New("it did not finish in time")
	case err != nil:
		said := strings.TrimSpace(sanitize.Lines(stderr.String()))
		return nil, errors.New(cmp.Or(said[strings.LastIndexByte(said, '\n')+1:], sanitize.Line(err.Error())))
	}
	members, err := parse(text)
	if err != nil {
		return nil, err
	}

	s.fillTemplates(ctx, members)
	if ctx.Err() != nil {
		return nil, errors.New("it did not finish in time")
	}
	l.Hosts, l.Skipped = s.describeAll(members)
	l.BMCs = describeBMCs(members)
	l.Unparsed = unparsedSources(stderr.String())
	return l, nil
}

var unableToParse = regexp.MustCompile(`Unable to parse (.+?) as an inventory source`)

// unparsedSources reads Ansible's warnings, which it wraps at any space.
func unparsedSources(stderr string) (sources []string) {
	for _, m := range unableToParse.FindAllStringSubmatch(strings.Join(strings.Fields(sanitize.Lines(stderr)), " "), -1) {
		sources = append(sources, m[1])
	}
	return sources
}

// Gap says why hosts may be missing from the list, or returns "".
func (l *List) Gap() string {
	if l.Unparsed == nil {
		return ""
	}
	return "Ansible cannot parse " + human.Few(l.Unparsed, 3)
}

// Same reports whether two lists say the same of a host, wherever they found it.
func Same(a, b fleet.Host) bool {
	a.From = b.From
	return reflect.DeepEqual(a, b)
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
		} else if !Same(old, h) {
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
