package cli

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/swift"
	"ringside/backends/swift/ring"
	"ringside/views/cli"
)

// LocateRow is one primary or handoff device for a lookup.
type LocateRow struct {
	Path            string `json:"path"` // the path looked up; "" for a partition
	Ring            string `json:"ring"`
	Policy          string `json:"policy"`
	Partition       int    `json:"partition"`
	Hash            string `json:"hash"` // "" for a partition
	Role            string `json:"role"` // primary, handoff or previous; for a link's target, with "target " before that
	Index           int    `json:"index"`
	DeviceID        int    `json:"device_id"`
	Region          int    `json:"region"`
	Zone            int    `json:"zone"`
	IP              string `json:"ip"`
	Port            int    `json:"port"`
	ReplicationIP   string `json:"replication_ip"`
	ReplicationPort int    `json:"replication_port"`
	Device          string `json:"device"`
	Off             bool   `json:"off"`       // selected by --down
	Disk            string `json:"disk_path"` // on that node; "" for a partition

	Host      string `json:"host"`      // in the fleet; "" if unknown
	Copy      string `json:"copy"`      // see swift.CopyState; "" if the server was not asked
	Timestamp string `json:"timestamp"` // of the copy or deletion, as Swift spells it
	Fragment  *int   `json:"fragment"`  // its index, for an erasure-coded object
	Why       string `json:"why"`       // for an unknown copy

	Others     []FragmentRow     `json:"other_fragments"`
	Link       string            `json:"link"`        // the target, if the copy is a link
	WasPrimary bool              `json:"was_primary"` // and the partition's data is still moving
	Readable   swift.Readability `json:"readable"`    // whether a client can read the path that was asked for; "" if no server was asked
	Because    string            `json:"because"`
}

// wanted is one lookup in one ring.
type wanted struct {
	path string
	ring ring.Named
	part int
	sum  *[16]byte
	name string // ACCOUNT[/CONTAINER[/OBJECT]]; "" for a partition or a disk path
}

// locating holds the flags of `swift locate`.
type locating struct {
	ringFiles
	only                *cli.AnyOf // rings
	partition, handoffs int
	root                string
}

func swiftLocate(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use: "locate [PATH...]", Short: "Locate an account, container, object or partition",
		Long: `Show the primaries, handoffs and disk paths for PATH. PATH is ACCOUNT, ACCOUNT/CONTAINER,
ACCOUNT/CONTAINER/OBJECT, a URL, or a disk path as it appears in Swift's logs. Hashing a
path needs the secrets in swift.conf; they are never shown.

In a configured cluster, each listed server is asked for its copy: present, outdated,
uncommitted, expired, deleted, missing or unknown. With a login, an object is shown only
in the ring of its container's policy; otherwise in every object ring, or in --ring. The last
line says whether a client can read it.`,
		Example: `  ringside swift locate AUTH_test/photos/cat.jpg --ring gold
  ringside swift locate --partition 1234 --ring object
  ringside swift locate /srv/node/sdb/objects-1/1234/5f2/0d1c...5f2`,
	}
	l := &locating{}
	l.flags(c)
	l.downFlags(a, c)
	l.only = cli.AddAnyOf(c, "ring", "only in this `RING`: account, container, object, object-N, or a policy's name")
	c.Flags().IntVar(&l.partition, "partition", -1, "locate partition `N` instead of a path")
	c.Flags().IntVar(&l.handoffs, "handoffs", -1, "show `N` handoffs (default: the number of replicas)")
	c.Flags().StringVar(&l.root, "devices", "/srv/node", "`DIR` under which storage nodes mount their devices")
	for _, name := range []string{"partition", "handoffs"} {
		c.Flags().Lookup(name).DefValue = "0" // hide the -1 default from the help
	}
	for _, name := range []string{"ring", "partition", "handoffs"} {
		_ = c.RegisterFlagCompletionFunc(name, cobra.NoFileCompletions)
	}
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		if (len(args) > 0) == (l.partition >= 0) {
			return cli.Usagef("give either a path or --partition N")
		}
		l.glances = true
		d, damaged, err := l.read(ctx, a, nil)
		if err != nil {
			return err
		}
		_, layers, err := l.layers(d)
		if err != nil {
			return err
		}
		list, err := l.wanted(d, args)
		if err != nil {
			return err
		}

		if l.live == nil {
			var rows []LocateRow
			for _, w := range list {
				rows = append(rows, l.rows(w, findOff(d, layers, w.ring), l.handoffs)...)
			}
			return cmp.Or(cli.Emit(a.Output, rows, locateColumns(rows)), damaged)
		}

		cluster, _ := a.Swift.Cluster(l.cluster)
		search := copySearch{locating: l, cluster: cluster, rings: d, layers: layers}
		return cmp.Or(search.print(ctx, a, l.keepPolicies(ctx, a, cluster, list)), damaged)
	})
	return c
}

// print shows the copies of each path, and then the verdicts. The lookups of one path follow each other.
func (x copySearch) print(ctx context.Context, a *cli.App, list []wanted) error {
	var rows []LocateRow
	var verdicts []string
	for len(list) > 0 {
		count := slices.IndexFunc(list, func(w wanted) bool { return w.path != list[0].path })
		if count < 0 {
			count = len(list)
		}

		found := x.findPath(ctx, list[:count])
		rows = append(rows, found...)
		if len(found) > 0 && found[0].Readable != "" {
			verdicts = append(verdicts, describeVerdict(found[0]))
		}
		list = list[count:]
	}

	if ctx.Err() != nil {
		return ctx.Err()
	}
	if a.Flags.Output != "table" {
		return cli.Emit(a.Output, rows, locateColumns(rows))
	}
	if err := cli.Emit(a.Output, spreadFragments(rows), locateColumns(rows)); err != nil {
		return err
	}
	if verdicts != nil {
		a.Printf("\n%s\n", strings.Join(verdicts, "\n"))
	}
	return nil
}

// findOff returns the devices of one ring that count as down.
func findOff(d *ring.Dir, layers []ring.Layer, r ring.Named) ring.Off {
	return layers[slices.IndexFunc(d.Rings, func(n ring.Named) bool { return n.Name == r.Name })].Off
}

// wanted resolves the arguments to lookups.
func (l *locating) wanted(d *ring.Dir, args []string) ([]wanted, error) {
	for _, name := range *l.only {
		if slices.ContainsFunc(d.Rings, func(n ring.Named) bool { return slices.Contains(spellRing(n), name) }) {
			continue
		}

		var names []string
		for _, n := range d.Rings {
			names = append(names, n.Title())
		}
		return nil, cli.Usagef("--ring %q: must be one of %s", name, cli.SomeNames(names))
	}
	var out []wanted
	if l.partition >= 0 {
		for _, n := range d.Rings {
			if l.isRing(n) && l.partition < n.Partitions() {
				out = append(out, wanted{ring: n, part: l.partition})
			}
		}
		if out == nil {
			return nil, cli.Usagef("--partition %d: the highest partition is %d", l.partition, mostPartitions(d, l.isRing)-1)
		}
	}
	for _, arg := range args {
		found, err := l.one(d, arg)
		if err != nil {
			return nil, err
		}
		out = append(out, found...)
	}
	return out, nil
}

func mostPartitions(d *ring.Dir, want func(ring.Named) bool) (most int) {
	for _, n := range d.Rings {
		if want(n) {
			most = max(most, n.Partitions())
		}
	}
	return most
}

// isRing reports whether a ring matches --ring. Without the flag, all rings match.
func (l *locating) isRing(n ring.Named) bool {
	return l.only.Selects(spellRing(n)...)
}

func spellRing(n ring.Named) []string {
	if n.Kind != ring.Object {
		return []string{n.Name}
	}
	return append([]string{n.Name, n.Policy.Name}, n.Policy.Aliases...)
}

// one resolves a path to a lookup in each ring that could hold it.
func (l *locating) one(d *ring.Dir, arg string) ([]wanted, error) {
	if p, is := ring.ParseDiskPath(arg); is {
		at := slices.IndexFunc(d.Rings, func(n ring.Named) bool { return n.Name == p.Ring })
		if at < 0 {
			return nil, cli.Usagef("%q: there is no ring %s in %s", arg, p.Ring, d.Path)
		}
		n := d.Rings[at]
		if part := n.PartitionOf(p.Sum); part != p.Part {
			return nil, cli.Usagef("%q: the hash belongs to partition %d in this ring, but the path says %d; it may be from another cluster, or the partition power has changed", arg, part, p.Part)
		}
		return []wanted{{path: arg, ring: n, part: p.Part, sum: &p.Sum}}, nil
	}
	if isURL := strings.HasPrefix(arg, "http://") || strings.HasPrefix(arg, "https://"); !isURL {
		return l.lookUpName(d, arg, parseShownName(arg), l.isRing)
	}

	name, err := parseObjectURL(arg)
	if err != nil {
		return nil, cli.Usagef("%w", err)
	}
	return l.lookUpName(d, showName(name), name, l.isRing)
}

// parseObjectURL returns the path after /v1/. Its errors leave the URL out, since a temporary one is a secret.
func parseObjectURL(text string) (name string, _ error) {
	u, err := url.Parse(text)
	if err != nil {
		return "", errors.New("the URL is invalid; give the object as ACCOUNT/CONTAINER/OBJECT")
	}

	if u.Query().Has("version-id") {
		return "", errors.New("only an object's current version can be located; remove version-id from the URL")
	}

	match := versionInURL.FindStringSubmatch(u.Path)
	if match == nil {
		return "", errors.New("the URL has no /v1/ACCOUNT; give the object as ACCOUNT/CONTAINER/OBJECT")
	}
	return match[1], nil
}

var versionInURL = lazyregexp.New(`(?s)/v1(?:\.0)?/(.*)`)

// lookUpName returns a lookup for each ring that could hold a path. isWanted chooses among the object rings.
func (l *locating) lookUpName(d *ring.Dir, arg, path string, isWanted func(ring.Named) bool) ([]wanted, error) {
	account, container, object, err := ring.SplitPath(path)
	if err != nil {
		return nil, cli.Usagef("%w", err)
	}
	if d.Conf == nil {
		return nil, cli.Usagef("%s has no swift.conf that this account can read, which is needed to hash a path; add --conf FILE", cmp.Or(d.Path, "the cluster"))
	}
	sum, err := d.Conf.Hash.Sum(account, container, object)
	if err != nil {
		return nil, cli.Usagef("%s: %w", d.Conf.File, err)
	}
	kind, name := ring.Account, account
	switch {
	case object != "":
		kind, name = ring.Object, account+"/"+container+"/"+object
	case container != "":
		kind, name = ring.Container, account+"/"+container
	}
	var out []wanted
	for _, n := range d.Rings {
		if n.Kind == kind && (kind != ring.Object || isWanted(n)) {
			out = append(out, wanted{path: arg, ring: n, part: n.PartitionOf(sum), sum: &sum, name: name})
		}
	}
	if out == nil {
		return nil, cli.Usagef("%q belongs in the %s ring, which was not found", arg, kind)
	}
	return out, nil
}

// rows returns the devices for one lookup: primaries, then handoffs. A negative count stands for the replicas.
func (l *locating) rows(w wanted, off ring.Off, handoffs int) (rows []LocateRow) {
	for i, d := range w.ring.Primaries(w.part) {
		rows = append(rows, l.newRow(w, off, primaryRole, i, d))
	}
	if handoffs < 0 {
		handoffs = len(rows)
	}

	index := 0
	for d := range w.ring.Handoffs(w.part) {
		if index == handoffs {
			break
		}
		rows = append(rows, l.newRow(w, off, handoffRole, index, d))
		index++
	}
	return rows
}

func (l *locating) newRow(w wanted, off ring.Off, role string, index int, d *ring.Device) LocateRow {
	r := LocateRow{
		Path: w.path, Ring: w.ring.Name, Policy: w.ring.Policy.Name, Partition: w.part, Role: role, Index: index, DeviceID: d.ID, Region: d.Region, Zone: d.Zone,
		IP: d.IP, Port: d.Port, ReplicationIP: d.ReplicationIP, ReplicationPort: d.ReplicationPort, Device: d.Name, Off: d.ID >= 0 && off.Has(d.ID),
	}
	if w.sum != nil {
		r.Hash = hex.EncodeToString(w.sum[:])
		r.Disk = w.ring.DiskPath(l.root, d, *w.sum)
	}
	return r
}

func formatAddress(r LocateRow) string { return r.IP + ":" + strconv.Itoa(r.Port) }

func locateColumns(rows []LocateRow) []cli.Column[LocateRow] {
	out := []cli.Column[LocateRow]{
		{Title: "RING", Cell: cli.TextCell(func(r LocateRow) string { return r.Ring })},
		counted("PARTITION", func(r LocateRow) int { return r.Partition }, nil),
		{Title: "ROLE", Cell: func(r LocateRow) cli.Cell {
			role := fmt.Sprintf("%s %d", r.Role, r.Index)
			if r.WasPrimary && !strings.HasSuffix(r.Role, previousRole) {
				role += ", " + previousRole
			}
			if r.Off {
				return cli.Cell{Text: role + " (down)", Style: cli.BadStyle}
			}
			return cli.Cell{Text: role}
		}},
	}
	disk := []cli.Column[LocateRow]{
		{Title: "ADDRESS", Cell: cli.TextCell(formatAddress)},
		{Title: "DEVICE", Cell: cli.TextCell(func(r LocateRow) string { return r.Device })},
	}
	if slices.ContainsFunc(rows, func(r LocateRow) bool { return r.Copy != "" }) {
		disk = copyColumns()
	}
	out = slices.Concat(out, disk, []cli.Column[LocateRow]{
		{Title: "ZONE", Drop: 1, Cell: cli.TextCell(func(r LocateRow) string { return fmt.Sprintf("r%dz%d", r.Region, r.Zone) })},
		{Title: "DISK PATH", Flex: true, Drop: 2, Cell: cli.TextCell(func(r LocateRow) string { return r.Disk })},
	})

	isOtherLookup := func(r LocateRow) bool {
		isOfTarget := strings.HasPrefix(r.Role, targetRole) // the verdict names it
		return !isOfTarget && (r.Path != rows[0].Path || r.Ring != rows[0].Ring)
	}
	if slices.ContainsFunc(rows, isOtherLookup) {
		out = append([]cli.Column[LocateRow]{{Title: "PATH", Flex: true, Cell: cli.TextCell(func(r LocateRow) string { return r.Path })}}, out...)
	}
	return out
}
