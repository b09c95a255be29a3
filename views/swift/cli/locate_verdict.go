package cli

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
	"ringside/backends/swift"
	"ringside/backends/swift/ring"
)

// Roles of a LocateRow. Those of a link's target have targetRole before them.
const (
	primaryRole  = "primary"
	handoffRole  = "handoff"
	previousRole = "previous" // a primary before the ring was changed
	targetRole   = "target "
)

// maxLinks is Swift's default symloop_max.
const maxLinks = 2

// copySearch asks a cluster's servers for paths.
type copySearch struct {
	*locating
	cluster *swift.Cluster
	rings   *ring.Dir
	layers  []ring.Layer
}

// finding is the result of one lookup.
type finding struct {
	rows []LocateRow
	swift.ReadVerdict
	hasTrace bool // some disk has a copy or a deletion
}

// findPath is findAsTyped. If no disk has a trace of the name, it tries it as Swift's logs write it.
func (x copySearch) findPath(ctx context.Context, lookups []wanted) []LocateRow {
	rows, hasTrace := x.findAsTyped(ctx, lookups)
	if hasTrace || lookups[0].name == "" {
		return rows
	}

	for _, name := range listLoggedReadings(lookups[0].name) {
		others, err := x.lookUpName(x.rings, showName(name), name, x.isRing)
		if err != nil {
			continue
		}
		if found, hasTrace := x.findAsTyped(ctx, others); hasTrace {
			for i := range found {
				found[i].Because += "; nothing has the name that you gave, so it was read as Swift's logs write it"
			}
			return found
		}
	}
	return rows
}

// storagePath matches what a storage server's log has before the account: "d2/117/".
var storagePath = lazyregexp.New(`^[^/]+/\d+/`)

// listLoggedReadings returns what else a name may mean. A proxy's log quotes it twice, and a storage server's once.
func listLoggedReadings(name string) (readings []string) {
	for _, reading := range []string{name, name[len(storagePath.FindString(name)):]} {
		for range 3 {
			if reading != name && !slices.Contains(readings, reading) {
				readings = append(readings, reading)
			}
			plain, err := url.PathUnescape(reading)
			if err != nil {
				break
			}
			reading = plain
		}
	}
	return readings
}

// findAsTyped returns the rows of one path's lookups, and those of its target if it is a link. Each has the verdict.
func (x copySearch) findAsTyped(ctx context.Context, lookups []wanted) (rows []LocateRow, hasTrace bool) {
	var found []finding
	for _, w := range lookups {
		found = append(found, x.ask(ctx, w))
		rows = append(rows, found[len(found)-1].rows...)
	}
	name := lookups[0].name
	if name == "" { // a server finds nothing by its hash
		return rows, false
	}

	served := x.chooseServed(ctx, lookups, found)
	hasTrace = served.hasTrace
	verdict := served.ReadVerdict
	for links := 1; served.Served.Link != ""; links++ {
		if links > maxLinks {
			verdict = swift.ReadVerdict{Answer: swift.MaybeReadable, Because: "it leads through more links than Swift follows by default"}
			break
		}

		target := served.Served.Link
		served = x.findTarget(ctx, target)
		rows = append(rows, served.rows...)
		verdict = served.ReadVerdict
		verdict.Because = "it is a link to " + showName(target) + ": " + verdict.Because
	}

	if verdict.Served.IsManifest {
		verdict.Answer = swift.MaybeReadable
		verdict.Because += ", but it is only the manifest of a large object, whose segments were not checked"
	}

	for i := range rows {
		rows[i].Readable = verdict.Answer
		rows[i].Because = verdict.Because
	}
	return rows, hasTrace
}

// showName quotes the control characters that the names of old versions have.
func showName(name string) string { return sanitize.Line(strings.ReplaceAll(name, "\x00", "%00")) }

// parseShownName reverses showName for an old version. In any other name, %00 is plain text.
func parseShownName(text string) string {
	if _, path, _ := strings.Cut(text, "/"); !strings.HasPrefix(path, "%00versions%00") {
		return text
	}
	return strings.ReplaceAll(text, "%00", "\x00")
}

// findTarget looks where a link leads.
func (x copySearch) findTarget(ctx context.Context, name string) finding {
	lookups, err := x.lookUpName(x.rings, showName(name), name, func(ring.Named) bool { return true })
	if err != nil {
		return finding{ReadVerdict: swift.ReadVerdict{Answer: swift.Unreadable, Because: "that is no valid name"}}
	}

	var found []finding
	for _, w := range lookups {
		found = append(found, x.ask(ctx, w))
	}
	served := x.chooseServed(ctx, lookups, found)
	for i := range served.rows {
		served.rows[i].Role = targetRole + served.rows[i].Role
	}
	return served
}

// chooseServed returns the finding for the ring in which a proxy looks: that of the container's policy. If the
// container's servers do not say, it is one with a trace of the path.
func (x copySearch) chooseServed(ctx context.Context, lookups []wanted, found []finding) finding {
	w := lookups[0]
	if served, isKnown := x.findRingOfContainer(ctx, w); isKnown {
		if at := slices.IndexFunc(lookups, func(w wanted) bool { return w.ring.Name == served.Name }); at >= 0 {
			return found[at]
		}

		w.ring = served
		w.part = served.PartitionOf(*w.sum)
		unlisted := x.ask(ctx, w)
		unlisted.Because += ", in its container's policy " + served.Title()
		return unlisted
	}
	return found[max(0, slices.IndexFunc(found, func(f finding) bool { return f.hasTrace }))]
}

func (x copySearch) findRingOfContainer(ctx context.Context, object wanted) (_ ring.Named, isKnown bool) {
	if object.ring.Kind != ring.Object {
		return ring.Named{}, false
	}
	names := strings.SplitN(object.name, "/", 3)
	container := names[0] + "/" + names[1]
	lookups, err := x.lookUpName(x.rings, container, container, x.isRing)
	if err != nil {
		return ring.Named{}, false
	}

	w := lookups[0]
	for _, c := range x.cluster.ReadCopies(ctx, w.ring, w.part, w.name, w.ring.Primaries(w.part)) {
		hasPolicy := func(r ring.Named) bool { return r.Kind == ring.Object && strconv.Itoa(r.Policy.Index) == c.Policy }
		if at := slices.IndexFunc(x.rings.Rings, hasPolicy); at >= 0 {
			return x.rings.Rings[at], true
		}
	}
	return ring.Named{}, false
}

// ask makes one lookup. A proxy tries the primaries, and as many handoffs, however many of them are shown.
func (x copySearch) ask(ctx context.Context, w wanted) (f finding) {
	off := findOff(x.rings, x.layers, w.ring)
	replicas := len(w.ring.Primaries(w.part))
	f.rows = x.rows(w, off, max(x.handoffs, replicas))
	f.rows = x.addPrevious(f.rows, w, off)

	var devices []*ring.Device
	for i, r := range f.rows {
		f.rows[i].Host = x.live.HostOfMember(ring.Canonical(r.IP))
		devices = append(devices, &ring.Device{IP: r.IP, Port: r.Port, Name: r.Device})
	}

	if w.name != "" {
		copies := x.cluster.ReadCopies(ctx, w.ring, w.part, w.name, devices)
		var tried []swift.Copy
		for i, c := range copies {
			f.rows[i].setCopy(c)
			f.hasTrace = f.hasTrace || c.Timestamp != ""
			if f.rows[i].Role != previousRole && f.rows[i].Index < replicas {
				tried = append(tried, c)
			}
		}

		f.ReadVerdict = swift.JudgeCopies(w.ring, tried)
		if f.Answer != swift.Readable && swift.JudgeCopies(w.ring, copies).Answer == swift.Readable {
			f.Because += " where a proxy looks; other disks have it, and replication must move it first"
		}
	}

	f.rows = slices.DeleteFunc(f.rows, func(r LocateRow) bool {
		isHidden := r.Role == handoffRole && x.handoffs >= 0 && r.Index >= x.handoffs
		return isHidden && !r.WasPrimary
	})
	return f
}

// addPrevious gives a row to each previous primary that has none.
func (x copySearch) addPrevious(rows []LocateRow, w wanted, off ring.Off) []LocateRow {
	for index, d := range x.live.ListPreviousPrimaries(w.ring, w.part) {
		at := slices.IndexFunc(rows, func(r LocateRow) bool { return ring.Canonical(r.IP) == ring.Canonical(d.IP) && r.Device == d.Name })
		if at < 0 {
			at = len(rows)
			rows = append(rows, x.newRow(w, off, previousRole, index, d))
		}
		rows[at].WasPrimary = rows[at].Role != primaryRole
	}
	return rows
}

// describeVerdict returns the line below the table.
func describeVerdict(r LocateRow) string {
	switch name := showName(r.Path); r.Readable {
	case swift.Readable:
		return "A client can read " + name + ": " + r.Because + "."
	case swift.Unreadable:
		return "A client cannot read " + name + ": " + r.Because + "."
	default:
		return "It is unknown whether a client can read " + name + ": " + r.Because + "."
	}
}
