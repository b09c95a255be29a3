package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/docker/go-units"
	"github.com/spf13/cobra"

	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
	"ringside/backends/swift/ring"
	"ringside/views/cli"
)

// DiffRow summarises the data movement that a new ring causes.
type DiffRow struct {
	ringName
	OldVersion    int      `json:"old_version"`
	NewVersion    int      `json:"new_version"`
	Partitions    int      `json:"partitions"`
	Replicas      int      `json:"replicas"` // total over all partitions
	Moved         int      `json:"moved"`    // replicas assigned to a new device
	MovedPercent  float64  `json:"moved_percent"`
	Several       int      `json:"partitions_moving_several"` // partitions with several replicas moving at once
	MostOfOne     int      `json:"most_of_one_partition"`
	BelowQuorum   int      `json:"partitions_below_quorum"` // until the data has moved
	Added         int      `json:"devices_added"`
	Removed       int      `json:"devices_removed"`
	Reweighted    int      `json:"devices_reweighted"`
	Readdressed   int      `json:"devices_readdressed"`
	OldBalance    float64  `json:"old_balance_percent"`
	NewBalance    float64  `json:"new_balance_percent"`
	OldDispersion float64  `json:"old_dispersion_percent"`
	NewDispersion float64  `json:"new_dispersion_percent"`
	Bytes         *float64 `json:"bytes"` // estimated bytes to move; requires --used

	Outages []outageRow `json:"worst_losses"`
	Worse   []string    `json:"worse"` // full disks require --cluster

	Safe    *ringpush.Answer `json:"safe_to_push"` // requires --cluster
	Because []string         `json:"because"`
	Notes   []string         `json:"notes"`
	ReadAt  *time.Time       `json:"read_at"` // null if the disks were not read
}

// PlaceRow counts the replicas moving to and from one host or device.
type PlaceRow struct {
	Ring      string   `json:"ring"`
	Host      string   `json:"host"`
	Device    string   `json:"device"`    // "" for a host
	DeviceID  *int     `json:"device_id"` // null for a host
	Change    string   `json:"change"`    // added, removed, reweighted or readdressed; "" if unchanged or for a host
	OldWeight *float64 `json:"old_weight"`
	NewWeight *float64 `json:"new_weight"`
	OldParts  int      `json:"old_replicas"`
	NewParts  int      `json:"new_replicas"`
	In        int      `json:"in"`
	Out       int      `json:"out"`
}

// diffing holds the flags of `swift diff`.
type diffing struct {
	conf, by, used string
	cluster        string
	failOn         *cli.AnyOf
}

var (
	diffBy     = []string{"ring", "host", "device"}
	diffFailOn = []string{"several", "below-quorum", "unsafe", "worse"}
)

func swiftDiff(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use: "diff OLD NEW", Short: "Show what a new ring would move, before you push it",
		Long: `Show what moves if ring OLD is replaced by NEW. Give two ring files, or two directories
to compare rings with the same name. swift.conf says which policies are erasure coded;
for those, a device's position matters, because it determines which fragment the
device holds.

With --cluster, also say whether NEW is safe to push now. OLD must be the ring that the
nodes have. Ringside checks the replicas that do not move, and the disks that would get data.`,
		Example: `  ringside swift diff /etc/swift/object.ring.gz ./object.ring.gz --fail-on several
  ringside swift diff /etc/swift ./new --by host`,
		Args: cobra.ExactArgs(2),
	}
	d := &diffing{}
	f := c.Flags()
	f.StringVar(&d.conf, "conf", "", "swift.conf `FILE` with the storage policies (default: the one next to NEW or OLD)")
	f.StringVar(&d.by, "by", "ring", "one line per `WHAT`: ring, host or device")
	f.StringVar(&d.used, "used", "", "average `BYTES` per device in this ring (800GB), to estimate how much data moves")
	d.failOn = cli.AddAnyOf(c, "fail-on", "exit with 4 on `CONDITION`: several (replicas of a partition move at once), below-quorum (too few remain for writes), unsafe (with --cluster: not known to be safe) or worse (losing a node, zone or region does more harm; with --cluster also: a disk fills up)")
	f.StringVar(&d.cluster, "cluster", "", "say whether NEW is safe to push to this configured `CLUSTER` now")
	_ = c.RegisterFlagCompletionFunc("cluster", a.Completion(completeClusters))
	_ = c.RegisterFlagCompletionFunc("by", cobra.FixedCompletions(diffBy, cobra.ShellCompDirectiveNoFileComp))
	_ = c.RegisterFlagCompletionFunc("fail-on", cobra.FixedCompletions(diffFailOn, cobra.ShellCompDirectiveNoFileComp))
	_ = c.RegisterFlagCompletionFunc("used", cobra.NoFileCompletions)
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		if err := errors.Join(oneOf("--by", diffBy, d.by), oneOf("--fail-on", diffFailOn, *d.failOn...)); err != nil {
			return err
		}
		used, err := d.bytes()
		if err != nil {
			return err
		}
		pairs, err := d.pairs(args[0], args[1])
		if err != nil {
			return err
		}
		outlook, err := d.readOutlook(ctx, a, pairs)
		if err != nil {
			return err
		}

		var rows []DiffRow
		var places []PlaceRow
		for _, p := range pairs {
			diff, err := ring.Compare(p.old, p.new.Ring, p.new.Quorum())
			if err != nil {
				return cli.Usagef("%s: %w", p.new.Name, err)
			}
			rows = append(rows, diffRowOf(p, diff, used))
			places = append(places, placeRows(p.new.Name, diff, d.by)...)
			if p.new.Assumed {
				a.Complain("%s: policy not found in any swift.conf; assuming it is replicated", p.new.Name)
			}
		}

		layout := judgeLayouts(rows, pairs, outlook)
		if outlook != nil {
			addVerdicts(rows, outlook)
		}
		if d.by == "ring" {
			err = cli.Emit(a.Output, rows, diffColumns(used > 0))
		} else {
			err = cli.Emit(a.Output, places, placeColumns(d.by))
		}
		if a.Flags.Output == "table" || d.by != "ring" {
			for _, line := range layout {
				a.Complain("%s", line)
			}
			if outlook != nil {
				printVerdicts(a, rows, outlook)
			}
		}
		if err == nil && d.passed(rows) {
			err = cli.ExitQuietly(cli.ExitBlocked)
		}
		return err
	})
	return c
}

func (d *diffing) passed(rows []DiffRow) bool {
	return slices.ContainsFunc(rows, func(r DiffRow) bool {
		met := map[string]bool{"several": r.Several > 0, "below-quorum": r.BelowQuorum > 0, "unsafe": r.Safe != nil && *r.Safe != ringpush.Yes, "worse": len(r.Worse) > 0}
		return slices.ContainsFunc(*d.failOn, func(condition string) bool { return met[condition] })
	})
}

func (d *diffing) bytes() (int64, error) {
	if d.used == "" {
		return 0, nil
	}
	n, err := units.FromHumanSize(d.used)
	if err != nil || n <= 0 {
		return 0, cli.Usagef("--used %q: must be a size such as 800GB", d.used)
	}
	return n, nil
}

// ringPair is two rings to compare; the new one supplies the name and policy.
type ringPair struct {
	old *ring.Ring
	new ring.Named
}

// pairs loads the rings to compare.
func (d *diffing) pairs(old, new string) ([]ringPair, error) {
	infoOld, errOld := os.Stat(old)
	infoNew, errNew := os.Stat(new)
	if err := errors.Join(errOld, errNew); err != nil {
		return nil, cli.Usagef("%w", err)
	}
	if infoOld.IsDir() != infoNew.IsDir() {
		return nil, cli.Usagef("%s and %s must be two ring files, or two directories of rings", old, new)
	}
	if infoOld.IsDir() {
		return d.dirs(old, new)
	}
	return d.files(old, new)
}

func (d *diffing) dirs(old, new string) ([]ringPair, error) {
	conf := d.conf
	if conf == "" && !exists(filepath.Join(new, "swift.conf")) && exists(filepath.Join(old, "swift.conf")) {
		conf = filepath.Join(old, "swift.conf")
	}
	before, errOld := ring.LoadDir(old, conf)
	after, errNew := ring.LoadDir(new, conf)
	if err := errors.Join(errOld, errNew); err != nil {
		return nil, cli.Usagef("%w", err)
	}
	var out []ringPair
	for _, n := range after.Rings {
		if at := slices.IndexFunc(before.Rings, func(o ring.Named) bool { return o.Name == n.Name }); at >= 0 {
			out = append(out, ringPair{before.Rings[at].Ring, n})
		}
	}
	if out == nil {
		return nil, cli.Usagef("%s and %s have no ring name in common", old, new)
	}
	return out, nil
}

// backup matches ring file names, including the copies in the builder's backups directory.
var backup = regexp.MustCompile(`^(?:[0-9]+\.)?(account|container|object(?:-[1-9][0-9]*)?)\.ring\.gz$`)

func (d *diffing) files(old, new string) ([]ringPair, error) {
	before, errOld := ring.Load(old)
	after, errNew := ring.Load(new)
	if err := errors.Join(errOld, errNew); err != nil {
		return nil, cli.Usagef("%w", err)
	}
	name := filepath.Base(new)
	if m := backup.FindStringSubmatch(name); m != nil {
		name = m[1]
	}
	conf, err := d.confOf(old, new)
	if err != nil {
		return nil, cli.Usagef("%w", err)
	}
	named, err := ring.Name(after, name, conf)
	if err != nil {
		return nil, cli.Usagef("%w", err)
	}
	return []ringPair{{before, named}}, nil
}

// confOf loads the swift.conf for two ring files. It returns nil if there is none.
func (d *diffing) confOf(old, new string) (*ring.Conf, error) {
	if d.conf != "" {
		return ring.LoadConf(d.conf)
	}
	for _, file := range []string{new, old} {
		if path := filepath.Join(filepath.Dir(file), "swift.conf"); exists(path) {
			return ring.LoadConf(path)
		}
	}
	return nil, nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func diffRowOf(p ringPair, d *ring.Diff, used int64) DiffRow {
	r := DiffRow{
		ringName: nameOf(p.new), OldVersion: d.OldVersion, NewVersion: d.NewVersion, Partitions: d.Partitions, Replicas: d.Slots,
		Moved: d.Moved, MovedPercent: 100 * float64(d.Moved) / float64(d.Slots), Several: d.SeveralMoving(), MostOfOne: max(0, len(d.Moving)-1),
		BelowQuorum: d.BelowQuorum, OldBalance: p.old.Balance(), NewBalance: p.new.Balance(), OldDispersion: p.old.Dispersion(), NewDispersion: p.new.Dispersion(),
	}
	for _, x := range d.Devices {
		switch x.Change {
		case ring.Added:
			r.Added++
		case ring.Removed:
			r.Removed++
		case ring.Reweighted:
			r.Reweighted++
		case ring.Readdressed:
			r.Readdressed++
		}
	}
	if used > 0 {
		n, _ := d.MoveBytes(func(*ring.Device) (ring.Disk, bool) { return ring.Disk{Used: used}, true })
		r.Bytes = new(float64(n))
	}
	return r
}

// placeRows returns a row for each changed host or device, largest movement first.
func placeRows(name string, d *ring.Diff, by string) []PlaceRow {
	var out []PlaceRow
	switch by {
	case "host":
		for _, h := range d.Hosts {
			if h.In+h.Out > 0 {
				out = append(out, PlaceRow{Ring: name, Host: h.IP, OldParts: h.OldParts, NewParts: h.NewParts, In: h.In, Out: h.Out})
			}
		}
	case "device":
		for _, x := range d.Devices {
			if x.In+x.Out == 0 && x.Change == ring.Kept {
				continue
			}
			dev := x.Device()
			r := PlaceRow{Ring: name, Host: dev.IP, Device: dev.Name, DeviceID: &dev.ID, OldParts: x.OldParts, NewParts: x.NewParts, In: x.In, Out: x.Out}
			if x.Change != ring.Kept {
				r.Change = string(x.Change)
			}
			if x.Old != nil {
				r.OldWeight = &x.Old.Weight
			}
			if x.New != nil {
				r.NewWeight = &x.New.Weight
			}
			out = append(out, r)
		}
	}
	slices.SortStableFunc(out, func(a, b PlaceRow) int { return cmp.Compare(b.In+b.Out, a.In+a.Out) })
	return out
}

func diffColumns(bytes bool) []cli.Column[DiffRow] {
	out := append(ringColumns(func(r DiffRow) ringName { return r.ringName }),
		cli.Column[DiffRow]{Title: "VERSION", Cell: cli.TextCell(func(r DiffRow) string { return fmt.Sprintf("%d to %d", r.OldVersion, r.NewVersion) })},
		cli.Column[DiffRow]{Title: "MOVED", Right: true, Cell: cli.TextCell(func(r DiffRow) string { return fmt.Sprintf("%d (%.2f%%)", r.Moved, r.MovedPercent) })},
		counted("SEVERAL AT ONCE", func(r DiffRow) int { return r.Several }, func(r DiffRow) bool { return r.Several > 0 }),
		counted("BELOW QUORUM", func(r DiffRow) int { return r.BelowQuorum }, func(r DiffRow) bool { return r.BelowQuorum > 0 }),
		cli.Column[DiffRow]{Title: "DEVICES", Cell: cli.TextCell(func(r DiffRow) string {
			s := fmt.Sprintf("+%d -%d, %d reweighted", r.Added, r.Removed, r.Reweighted)
			if r.Readdressed > 0 {
				s += fmt.Sprintf(", %d readdressed (assumed to keep their data)", r.Readdressed)
			}
			return s
		})},
		cli.Column[DiffRow]{Title: "BALANCE", Right: true, Drop: 3, Cell: cli.TextCell(func(r DiffRow) string { return fmt.Sprintf("%.2f to %.2f", r.OldBalance, r.NewBalance) })},
		cli.Column[DiffRow]{Title: "DISPERSION", Right: true, Drop: 4, Cell: cli.TextCell(func(r DiffRow) string { return fmt.Sprintf("%.2f to %.2f", r.OldDispersion, r.NewDispersion) })},
	)
	if bytes {
		out = append(out, cli.Column[DiffRow]{Title: "EST. SIZE", Right: true, Cell: cli.TextCell(func(r DiffRow) string { return human.Size(int64(*r.Bytes)) })})
	}
	return out
}

func placeColumns(by string) []cli.Column[PlaceRow] {
	out := []cli.Column[PlaceRow]{
		{Title: "RING", Cell: cli.TextCell(func(r PlaceRow) string { return r.Ring })},
		{Title: "HOST", Cell: cli.TextCell(func(r PlaceRow) string { return r.Host })},
	}
	if by == "device" {
		weight := func(w *float64) string {
			if w == nil {
				return "-"
			}
			return fmt.Sprintf("%g", *w)
		}
		out = append(out,
			cli.Column[PlaceRow]{Title: "DEVICE", Cell: cli.TextCell(func(r PlaceRow) string { return r.Device })},
			cli.Column[PlaceRow]{Title: "CHANGE", Cell: cli.TextCell(func(r PlaceRow) string { return r.Change })},
			cli.Column[PlaceRow]{Title: "WEIGHT", Right: true, Cell: cli.TextCell(func(r PlaceRow) string {
				if weight(r.OldWeight) == weight(r.NewWeight) {
					return weight(r.NewWeight)
				}
				return weight(r.OldWeight) + " to " + weight(r.NewWeight)
			})})
	}
	return append(out,
		cli.Column[PlaceRow]{Title: "REPLICAS", Right: true, Cell: cli.TextCell(func(r PlaceRow) string { return fmt.Sprintf("%d to %d", r.OldParts, r.NewParts) })},
		counted("IN", func(r PlaceRow) int { return r.In }, nil),
		counted("OUT", func(r PlaceRow) int { return r.Out }, nil))
}
