package swift

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"ringside/backends/lab/labtest"
	"ringside/backends/swift/ring"
)

// trial does random things to a model.
type trial struct {
	*model
	random        *rand.Rand
	pushes, waits int
}

const (
	trialPower = 4
	trialParts = 1 << trialPower
)

func fourPlusTwo() ring.Quorum {
	q, _ := ring.ErasureCoded(4, 2, 1)
	return q
}

// Promise (data): If partitions are no larger than the sample, a ring push that Ringside calls safe makes no object unreadable.
func TestPushingWhenSafeLosesNothing(t *testing.T) {
	labtest.Slow(t)
	seeds := 12
	if os.Getenv("RINGSIDE_TEST_ALL") != "" {
		seeds = 200
	}

	for replicas, quorum := range map[int]ring.Quorum{2: {}, 3: {}, 6: fourPlusTwo()} {
		var ran, pushes, waits int
		for seed := range seeds {
			t.Run(fmt.Sprintf("%d replicas, seed %d", replicas, seed), func(t *testing.T) {
				x := &trial{model: newModel(t, quorum, replicas, trialPower, 9, 3), random: rand.New(rand.NewPCG(uint64(seed), 1))}
				x.keepsBackups = seed%2 == 0
				x.run()
				ran++
				pushes += x.pushes
				waits += x.waits
			})
		}

		t.Logf("%d replicas: %d pushes, %d refusals", replicas, pushes, waits)
		if min(pushes, waits) < ran {
			t.Errorf("%d replicas: want at least %d of each", replicas, ran)
		}
	}
}

func (x *trial) run() {
	x.push()
	x.fill(3)

	for step := range 30 {
		x.disturb()
		if step%3 == 0 {
			x.pushIfDiffAllows()
		} else {
			x.pushIfSettled()
		}
		if step%5 == 4 {
			x.expectSafeOnceDelivered()
		}
	}
}

func (x *trial) disturb() {
	disk := x.disks[x.random.IntN(len(x.disks))]
	object := modelObject{x.random.IntN(trialParts), x.random.Uint64N(SampleSize / 2)}
	position := x.random.IntN(len(x.layout.Rows))

	switch x.random.IntN(12) {
	case 0:
		disk.dead = true
	case 1:
		disk.full = true
	case 2: // somebody swaps a disk
		disk.dead = false
		clear(disk.parts)
	case 3:
		x.erase(object)
	case 4:
		x.write(object, position)
	case 5: // an orphan, or with replication an object that returns
		x.primaries(object.part)[position].store(object.part, objectFile{SampleSize + object.name, 1, x.fragmentAt(position)})
	case 6:
		x.loseState()
	case 7: // somebody pushes without asking
		x.rebalance()
		x.push()
	case 8:
		x.replicate(func() bool { return x.random.IntN(10) > 0 })
	case 9:
		x.replicate(func() bool { return x.random.IntN(2) > 0 })
	default:
		x.deliverAll()
	}
}

// rebalance moves at most one replica of each partition, to any disk. Sometimes it removes a disk without a drain.
func (x *trial) rebalance() {
	var removed *modelDisk
	if x.random.IntN(4) == 0 {
		removed = x.disks[x.random.IntN(len(x.disks))]
		x.layout.Devices[removed.ID] = nil
	}

	for part := range trialParts {
		primaries := x.primaries(part)
		position := slices.Index(primaries, removed)
		if position < 0 && x.random.IntN(3) > 0 {
			continue
		} else if position < 0 {
			position = x.random.IntN(len(primaries))
		}

		others := slices.DeleteFunc(slices.Clone(x.disks), func(d *modelDisk) bool { return d == removed || slices.Contains(primaries, d) })
		x.assign(part, position, others[x.random.IntN(len(others))].ID)
	}
}

func (x *trial) expectReadable(objects map[modelObject]int64, when string) {
	for o, written := range objects {
		if !x.canRead(o, written) {
			x.t.Fatalf("object %v is unreadable %s, although that was called safe", o, when)
		}
	}
}

func (x *trial) pushIfSettled() {
	o := x.look()
	if Verdicts.Settled(o, "object") != "yes" {
		x.waits++
		return
	}
	if lost := o.Policies[0].Figures.AtMost.Unreadable; lost > 0 {
		x.t.Fatalf("safe, but the status counts %d unreadable partitions", lost)
	}

	readable := x.listReadable()
	for _, d := range x.disks { // the answer holds for every push, not only for the next random one
		was := d.dead
		d.dead = true
		x.expectReadable(readable, "once the replicas of "+d.Name+" move")
		d.dead = was
	}

	x.rebalance()
	x.push()
	x.pushes++
	x.expectReadable(readable, "after the push")
}

func (x *trial) pushIfDiffAllows() {
	readable, before := x.listReadable(), x.layout
	x.layout.Devices, x.layout.Rows = slices.Clone(before.Devices), nil
	for _, row := range before.Rows {
		x.layout.Rows = append(x.layout.Rows, slices.Clone(row))
	}
	for range 1 + x.random.IntN(2) {
		x.rebalance()
	}

	if Verdicts.Diff(x.propose(), "object") != "yes" {
		x.layout = before
		x.waits++
		return
	}
	x.push()
	x.pushes++
	x.expectReadable(readable, "after the push")
}

// expectSafeOnceDelivered follows the advice: it mounts the disks, frees space, and puts back those with stranded data.
func (x *trial) expectSafeOnceDelivered() {
	for _, d := range x.disks {
		d.dead, d.full = false, false
	}
	x.deliverAll()

	o := x.look()
	for _, former := range o.FormerDisks(o.Policies[0]) {
		d := x.disks[slices.IndexFunc(x.disks, func(d *modelDisk) bool { return d.IP+"/"+d.Name == former.ID })]
		x.layout.Devices[d.ID] = &d.Device
		x.push()
	}
	x.deliverAll()
	x.expect("yes")

	if hasTwoToSpare := len(x.layout.Rows)-x.quorum.Read() >= 2; hasTwoToSpare && x.random.IntN(2) == 0 {
		x.primaries(0)[0].dead = true
		x.write(modelObject{0, 0}, -1)
		x.expect("yes")
	}
}
