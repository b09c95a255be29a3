// Package disk guides the replacement of a disk in a Swift node. A person swaps the disk;
// Ringside checks that the data is safe, shows which disk to pull, and watches the new one
// fill.
package disk

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/bmc"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/ssh"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

// World looks up the systems involved in a replacement.
type World struct {
	Cluster func(name string) (*swift.Cluster, bool)
	SSH     func(host string) (*ssh.Host, bool)
	BMC     func(host string) (*bmc.Controller, bool)
}

const id = "swift.replace"

// copiesLimit is how long one reading of the other copies may take. The next one continues it.
const copiesLimit = 2 * time.Minute

// params holds everything needed to rebuild the plan.
type params struct {
	Target     fleet.Target  `json:"target"`
	Device     string        `json:"device"`                // the disk's ID in the cluster
	Name       string        `json:"name"`                  // directory under /srv/node
	Host       string        `json:"host"`                  // "" if the node is not a host in the fleet
	Used       int64         `json:"used"`                  // bytes on the old disk, 0 if unknown
	Down       bool          `json:"down"`                  // the old disk had failed
	Seen       time.Time     `json:"seen,omitzero"`         // when the old disk was first seen
	FileSystem string        `json:"file_system,omitempty"` // the old disk's identity, "" if unknown
	Serial     string        `json:"serial"`                // the old disk's serial number, "" if unknown
	Drive      *bmc.Drive    `json:"drive"`                 // nil if there is no light to turn on
	Every      time.Duration `json:"every"`
	Forced     bool          `json:"forced"` // other copies were already missing, and the user overrode the block
}

// Replace returns the disk replacement action.
func Replace(w World) actions.Action {
	return actions.Action{ID: id, Verb: "replace", Title: "Replace a disk", Takes: fleet.KindDevice,
		Help: "Light a disk's slot, put its host on hold, and wait for the new disk to backfill.",
		Args: []actions.Arg{{Name: "every", Default: "30s", Help: "how often to check the disk", Check: func(text string) error {
			if d, err := human.ParseSpan(text); err != nil || d <= 0 {
				return errors.New("it must be a duration such as 30s")
			}
			return nil
		}}},
		Build: w.build,
		Rebuild: actions.Rebuilding(func(_ context.Context, env *actions.Env, p params) (*actions.Plan, error) {
			return w.plan(env, p)
		})}
}

// look reads the cluster's current state and the other copies, and finds a device by label or ID.
func (w World) look(ctx context.Context, env *actions.Env, cluster, device string, depth swift.Depth) (*swift.Overview, *swift.DeviceView, error) {
	c, ok := w.Cluster(cluster)
	if !ok {
		return nil, nil, fmt.Errorf("the fleet has no cluster %s", cluster)
	}
	ctx, cancel := context.WithTimeout(ctx, copiesLimit+time.Minute)
	defer cancel()

	type sweep struct {
		state *watch.State
		err   error
	}
	read := actions.ReadOnce(ctx, c, func() sweep { // a plan and its guard share it
		store := watch.NewStore()
		err := c.Inspect(ctx, swift.Question{Depth: depth, Patience: copiesLimit, Leaving: []string{device}}, store.Put)
		return sweep{store.State(), err}
	})
	if read.err != nil {
		return nil, nil, read.err
	}

	o := swift.Latest(env.Fleet, c.Spec(), read.state, env.Now(), nil)
	i := slices.IndexFunc(o.Devices, func(d *swift.DeviceView) bool { return d.ID() == device || d.Label() == device })
	if i < 0 {
		return nil, nil, &actions.ArgumentError{Err: advice.Errorf("the rings of %s have no device %s; see %s", cluster, sanitize.Line(device), advice.Command("swift devices", cluster))}
	}
	return o, o.Devices[i], nil
}

func (w World) build(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
	o, d, err := w.look(ctx, env, targets[0].Scope, targets[0].Name, swift.Fresh)
	if err != nil {
		return nil, err
	}
	p := params{Device: d.ID(), Name: d.Name, Host: d.Node.Host, Down: d.State != swift.DeviceOK && d.State != swift.NotKnown,
		Target: fleet.Target{Kind: fleet.KindDevice, Scope: o.Cluster.Name, Name: d.Label(), Site: o.Cluster.Site, Environment: o.Cluster.Environment}}
	p.FileSystem = d.FileSystem.ID
	p.Every, _ = human.ParseSpan(args["every"])
	if _, known := d.Fullness(); known {
		p.Used = d.Usage.Used
		p.Seen = d.Usage.Since
	}
	p.Forced = blocking(loss(ctx, env, o, d)) != ""
	slot := actions.Finding{Guard: "slot", Level: actions.Warn, Subject: d.Label()}
	if p.Serial, err = w.serial(ctx, p); err != nil {
		slot.Key, slot.Text = "no-serial", "no slot will be lit, because its serial number is unknown: "+fleet.Reason(err)
	} else if p.Drive, err = w.drive(ctx, p); err != nil {
		slot.Key, slot.Text = "unknown", "no slot will be lit; find the disk by its serial number "+p.Serial+": "+fleet.Reason(err)
	} else {
		slot.Key, slot.Level, slot.Text = "known", actions.Note, "it is in "+p.Drive.Slot+", serial number "+p.Serial
	}
	plan, err := w.plan(env, p)
	if err != nil {
		return nil, err
	}
	plan.Findings = []actions.Finding{slot}
	return plan, nil
}

// serial reads the disk's serial number from the host, after checking the host's marker.
func (w World) serial(ctx context.Context, p params) (string, error) {
	h, ok := w.SSH(p.Host)
	if !ok {
		return "", errors.New("its host has no SSH address")
	}
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	marker, err := h.Marker(ctx)
	if err != nil {
		return "", err
	}
	if conflict := marker.Conflict(h.Spec()); conflict != "" {
		return "", errors.New("the host's " + conflict)
	}
	return h.DiskSerial(ctx, "/srv/node/"+p.Name)
}

func (w World) drive(ctx context.Context, p params) (*bmc.Drive, error) {
	c, ok := w.BMC(p.Host)
	if !ok {
		return nil, errors.New("its host has no BMC")
	}
	drive, err := c.FindDrive(ctx, p.Serial)
	if err != nil {
		return nil, err
	}
	return &drive, nil
}
