package swift

import (
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/swift"
	"ringside/backends/swift/ring"
	"ringside/views/kit"
)

// located is the result of looking up a path or a partition.
type located struct {
	text   string
	places []place
}

// place is a partition of a ring.
type place struct {
	ring string
	what string // "account AUTH_a", "container AUTH_a/c", "object AUTH_a/c/o"; "" for a partition
	part int
	sum  string // hash of the path in hex; "" for a partition
}

// openPrompt opens the locate prompt.
func (s *Screen) openPrompt() {
	if s.o == nil || s.o.Rings == nil {
		return
	}
	value := ""
	if s.found != nil {
		value = s.found.text
	}
	if s.tab != locatePage {
		s.under, s.tab = s.tab, locatePage
	}
	s.prompt.Open(s.look.Theme, kit.PromptOptions{Title: "locate", Hint: "AUTH_a/container/object, a path on a disk, or RING PARTITION", Value: value,
		Enter: func(text string) (tea.Cmd, error) {
			found, err := locate(s.o.Rings, text)
			if err != nil {
				return nil, err
			}
			s.found = found
			s.panes[locatePage].Jump(false)
			s.fill()
			return nil, nil
		}})
	s.fill()
}

// locate returns the partitions for the user's input, which is one of: an account, container
// or object, optionally preceded by a policy name; a path on a node's disk; or a ring and a
// partition number.
func locate(r *swift.Rings, text string) (*located, error) {
	text = strings.TrimSpace(text)
	out := &located{text: text}
	words := strings.Fields(text)
	if text == "" {
		return nil, errors.New("enter something to locate")
	}
	if p, ok := ring.ParseDiskPath(text); ok {
		return out, out.add(r, p.Ring, "", p.Part, hex.EncodeToString(p.Sum[:]))
	}
	if len(words) <= 2 {
		if n, err := strconv.Atoi(words[len(words)-1]); err == nil {
			name := ""
			if len(words) == 2 {
				name = words[0]
			}
			return out, out.add(r, name, "", n, "")
		}
	}
	only := ""
	if first, rest, ok := strings.Cut(text, " "); ok && !strings.Contains(first, "/") && named(r, first) != nil {
		only, text = named(r, first).Name, strings.TrimSpace(rest)
	}
	return out, out.path(r, text, only)
}

// named finds a ring by its own name or its policy's name.
func named(r *swift.Rings, name string) *ring.Named {
	i := slices.IndexFunc(r.Rings, func(n ring.Named) bool { return n.Name == name || n.Title() == name })
	if i < 0 {
		return nil
	}
	return &r.Rings[i]
}

// add adds a partition of the named ring. An empty name means the default policy.
func (l *located) add(r *swift.Rings, name, what string, part int, sum string) error {
	n := named(r, name)
	if name == "" {
		for i := range r.Rings {
			if x := &r.Rings[i]; x.Kind == ring.Object && (n == nil || x.Policy.Default) {
				n = x
			}
		}
	}
	switch {
	case n == nil:
		return fmt.Errorf("no ring named %q", name)
	case part < 0 || part >= n.Partitions():
		return fmt.Errorf("%s has partitions 0 to %d", n.Name, n.Partitions()-1)
	}
	l.places = append(l.places, place{n.Name, what, part, sum})
	return nil
}

// path adds an account and, if given, the container and object. An object's policy is
// recorded only in its container, so all policies are shown unless one is named.
func (l *located) path(r *swift.Rings, text, only string) error {
	account, container, object, err := ring.SplitPath(text)
	if err != nil {
		return err
	}
	if r.Conf == nil || !r.Conf.Hash.Known() {
		return errors.New("no hash secrets from swift.conf: only RING PARTITION works")
	}
	steps := []struct {
		kind ring.Kind
		path [3]string
	}{{ring.Account, [3]string{account}}, {ring.Container, [3]string{account, container}}, {ring.Object, [3]string{account, container, object}}}
	for i, s := range steps {
		if i > 0 && s.path[i] == "" {
			break
		}
		sum, err := r.Conf.Hash.Sum(s.path[0], s.path[1], s.path[2])
		if err != nil {
			return err
		}
		what := string(s.kind) + " " + strings.TrimRight(strings.Join(s.path[:], "/"), "/")
		for _, n := range r.Rings {
			if n.Kind == s.kind && (n.Kind != ring.Object || only == "" || n.Name == only) {
				l.places = append(l.places, place{n.Name, what, n.PartitionOf(sum), hex.EncodeToString(sum[:])})
			}
		}
	}
	slices.SortStableFunc(l.places, func(a, b place) int { // most specific first
		return strings.Count(b.what, "/") - strings.Count(a.what, "/")
	})
	if len(l.places) == 0 {
		return errors.New("not found in any ring")
	}
	return nil
}

// locateLines shows the result of a lookup: the primaries with their state, and the first
// handoffs.
func (p *page) locateLines(o *swift.Overview, l *located) {
	if l == nil {
		p.Dim("find the disks for an account, container or object, their state and handoffs")
		p.Dim("")
		for _, x := range []string{"AUTH_shop/photos/cat.jpg", "gold AUTH_shop/photos/cat.jpg", "AUTH_shop", "object-1 1234", "/srv/node/d1/objects/1234/5f2/<hash>/<time>.data"} {
			p.Dim("  " + x)
		}
		return
	}
	p.Lines = append(p.Lines, " "+p.Theme.Strong.Paint(kit.Cut(l.text, p.Width-2, p.Theme.Glyph.Ellipsis)))
	for _, x := range l.places {
		v, ok := o.Policy(x.ring)
		if !ok || x.part >= v.Ring.Partitions() {
			p.Fact(unsure, x.ring, "the ring no longer exists")
			continue
		}
		p.partition(v, x)
	}
}

func (p *page) partition(v *swift.PolicyView, x place) {
	title := fmt.Sprintf("%s, partition %d", v.Ring.Title(), x.part)
	if x.what != "" {
		title = x.what + ": " + title
	}
	p.Head(title)
	if x.sum != "" {
		p.Dim("hash " + x.sum)
	}
	text, look := verdictOf(v, x.part)
	p.Fact(look, "now", text)
	primaries := v.Ring.Primaries(x.part)
	for i, d := range primaries {
		p.device(v, d, fmt.Sprintf("primary %d", i))
	}
	n := 0
	for d := range v.Ring.Handoffs(x.part) {
		p.device(v, d, fmt.Sprintf("handoff %d", n))
		if n++; n >= len(primaries) {
			break
		}
	}
}

// verdictOf describes the availability of a partition.
func verdictOf(v *swift.PolicyView, part int) (string, sign) {
	q := v.Ring.Quorum()
	least := v.Ring.Part(part, v.Off, q)
	off := slices.Clone(v.Off)
	off.Merge(v.Maybe)
	most := v.Held().Part(part, off, q)
	what := "primaries up"
	text := fmt.Sprintf("%s of %d %s", span(most.On, least.On), least.Primaries, what)
	switch {
	case least.Unreadable():
		return text + ": unreadable until one is back up", bad
	case least.BelowQuorum() && q.Erasure():
		return text + ": below primary quorum, writes may be refused", bad
	case least.BelowQuorum():
		return text + ": below primary quorum, writes rely on handoffs", bad
	case most.BelowQuorum():
		return text + ": possibly below primary quorum", unsure
	case least.Degraded(), most.Degraded():
		return text + ": degraded", busy
	}
	return text, good
}

// device adds a line with the device's location and its state in this ring.
func (p *page) device(v *swift.PolicyView, d *ring.Device, name string) {
	view := v.At[d.ID]
	where := fmt.Sprintf("r%dz%d", d.Region, d.Zone)
	if view == nil {
		p.Fact(unsure, name, p.Dot(d.String(), "no data"))
		return
	}
	look, state := good, "up"
	for _, m := range view.In {
		if m.Ring != v.Ring.Name || m.ID != d.ID {
			continue
		}
		switch view.StateIn(m) {
		case swift.Down:
			look, state = warn, string(view.State)
			if view.State == swift.DeviceOK {
				state = string(m.Kind) + " server does not answer"
			}
		case swift.Unknown:
			look, state = unsure, "unknown"
		}
	}
	used := ""
	if part, ok := view.Fullness(); ok {
		used = percent(part) + " used"
	}
	p.Fact(look, name, p.Dot(view.Label(), state, where, view.Node.Name, used))
}
