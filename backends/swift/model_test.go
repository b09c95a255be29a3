package swift

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/bits"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"ringside/backends/fleet"
	lab "ringside/backends/lab/swift"
	"ringside/backends/ssh"
	"ringside/backends/swift/ring"
)

// model is a cluster of disks and objects in memory, with one object ring. It answers as recon and holdings.py do.
type model struct {
	*Cluster
	t       testing.TB
	quorum  ring.Quorum
	layout  lab.Ring
	disks   []*modelDisk // by device ID
	perNode int
	objects map[modelObject]int64 // when those that exist were written
	clock   int64                 // in ticks; before every push
	current ring.Named

	keepsBackups bool
	mu           sync.Mutex
	sampled      ring.Bits // partitions
}

type modelObject struct {
	part int
	name uint64
}

type modelDisk struct {
	lab.Device
	dead, full bool
	refuses    bool                 // its node does not answer over SSH
	parts      map[int][]objectFile // the lists may be shared, and are never modified
}

// newModel gives the first disks a ring, and keeps the rest as spares.
func newModel(t testing.TB, quorum ring.Quorum, replicas, power, disks, spares int) *model {
	m := &model{t: t, quorum: quorum, perNode: max(1, disks/100), objects: map[modelObject]int64{}, clock: toTicks(time.Now().Add(-100 * time.Hour))}
	f := &fleet.Fleet{Clusters: []fleet.Cluster{{Name: "model", Rings: fleet.RingFiles{Path: t.TempDir()}}}}
	m.layout = lab.Ring{PartPower: power, Version: 100, Devices: make([]*lab.Device, disks+spares), Rows: make([][]uint16, replicas)}

	for id := range disks + spares {
		node := id / m.perNode
		ip := fmt.Sprint("192.0.2.", node+1)
		device := lab.Device{ID: id, Zone: node, IP: ip, Port: 6200, ReplicationIP: ip, ReplicationPort: 6200, Name: fmt.Sprint("d", id), Weight: 1}
		m.disks = append(m.disks, &modelDisk{Device: device, parts: map[int][]objectFile{}})
		if id%m.perNode == 0 {
			f.Hosts = append(f.Hosts, fleet.Host{Name: fmt.Sprint("n", node), IPs: []string{ip}})
		}
	}
	for i := range replicas {
		m.layout.Rows[i] = make([]uint16, 1<<power)
		for part := range 1 << power {
			m.assign(part, i, (part+i*m.perNode)%disks)
		}
	}

	m.Cluster = New(f, f.Clusters[0])
	m.shell = m.answerScript
	m.loseState()
	return m
}

func (m *model) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *model) loseState() { m.memory.path = filepath.Join(m.t.TempDir(), "memory.json") }

func (m *model) assign(part, position, disk int) {
	m.layout.Rows[position][part] = uint16(disk)
	m.layout.Devices[disk] = &m.disks[disk].Device
}

func (m *model) primaries(part int) (disks []*modelDisk) {
	for _, row := range m.layout.Rows {
		disks = append(disks, m.disks[row[part]])
	}
	return disks
}

func (m *model) inRing(d *modelDisk) bool { return m.layout.Devices[d.ID] != nil }

func (m *model) fragmentAt(position int) uint32 {
	if m.quorum.Erasure() {
		return 1 << position
	}
	return 1
}

// build returns the layout as a ring and as a file.
func (m *model) build(parse func(string, []byte) (*ring.Ring, error)) (ring.Named, []byte) {
	var file bytes.Buffer
	m.must(m.layout.WriteV1(&file))
	parsed, err := parse("object.ring.gz", file.Bytes())
	m.must(err)
	return ring.Named{Ring: parsed, Name: "object", Kind: Object, Policy: ring.Policy{Quorum: m.quorum}}, file.Bytes()
}

func (m *model) push() {
	m.layout.Version++
	var file []byte
	if m.current, file = m.build(m.parsed.parse); m.keepsBackups {
		dir := filepath.Join(m.spec.Rings.Path, "backups")
		name := fmt.Sprintf("%d.object.ring.gz", time.Now().Unix()+int64(m.layout.Version))
		m.must(errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, name), file, 0o600)))
	}
}

// store keeps only the newest version of an object, as Swift does. It reports whether the disk took the file.
func (d *modelDisk) store(part int, f objectFile) bool {
	files := d.parts[part]
	hasLater := slices.ContainsFunc(files, func(x objectFile) bool { return x == f || x.name == f.name && x.written > f.written })
	if d.dead || d.full || hasLater {
		return !d.dead && hasLater
	}

	isOlder := func(x objectFile) bool { return x.name == f.name && x.written < f.written }
	d.parts[part] = append(slices.DeleteFunc(slices.Clone(files), isOlder), f)
	return true
}

func (d *modelDisk) drop(part int, f objectFile) {
	d.parts[part] = slices.DeleteFunc(slices.Clone(d.parts[part]), func(x objectFile) bool { return x == f })
	if len(d.parts[part]) == 0 {
		delete(d.parts, part)
	}
}

// send gives a file to each primary, or else to a handoff. The primary at position avoided gets none.
func (m *model) send(part int, file func(position int) objectFile, avoided int) {
	primaries := m.primaries(part)
	handoffs := slices.DeleteFunc(slices.Clone(m.disks), func(d *modelDisk) bool { return !m.inRing(d) || slices.Contains(primaries, d) })
	for i, d := range primaries {
		for stored := i != avoided && d.store(part, file(i)); !stored && len(handoffs) > 0; handoffs = handoffs[1:] {
			stored = handoffs[0].store(part, file(i))
		}
	}
}

func (m *model) write(o modelObject, avoided int) {
	m.clock++
	m.objects[o] = m.clock
	m.send(o.part, func(i int) objectFile { return objectFile{o.name, m.clock, m.fragmentAt(i)} }, avoided)
}

func (m *model) erase(o modelObject) {
	m.clock++
	delete(m.objects, o)
	m.send(o.part, func(int) objectFile { return objectFile{o.name, m.clock, 0} }, -1)
}

func (m *model) fill(each int) {
	for part := range 1 << m.layout.PartPower {
		for name := range each {
			m.write(modelObject{part, uint64(name)}, -1)
		}
	}
}

// canRead asks only the primaries.
func (m *model) canRead(o modelObject, written int64) bool {
	var fragments uint32
	for _, d := range m.primaries(o.part) {
		for _, f := range d.parts[o.part] {
			if !d.dead && f.name == o.name && f.written == written {
				fragments |= f.fragments
			}
		}
	}
	return bits.OnesCount32(fragments) >= m.quorum.Read()
}

func (m *model) listReadable() map[modelObject]int64 {
	readable := maps.Clone(m.objects)
	maps.DeleteFunc(readable, func(o modelObject, written int64) bool { return !m.canRead(o, written) })
	return readable
}

// replicate makes one pass, in which a transfer happens only if succeeds says so.
func (m *model) replicate(succeeds func() bool) {
	for _, d := range m.disks {
		if d.dead || !m.inRing(d) {
			continue
		}
		for _, part := range slices.Sorted(maps.Keys(d.parts)) {
			for _, f := range d.parts[part] {
				m.replicateFile(d, part, f, succeeds)
			}
		}
	}
}

func (m *model) replicateFile(from *modelDisk, part int, f objectFile, succeeds func() bool) {
	keep := false
	for i, to := range m.primaries(part) {
		if belongsThere := f.fragments == 0 || f.fragments == m.fragmentAt(i); belongsThere {
			keep = to == from || !succeeds() || !to.store(part, f) || keep
		} else if succeeds() && m.canRead(modelObject{part, f.name}, f.written) {
			to.store(part, objectFile{f.name, f.written, m.fragmentAt(i)})
		}
	}
	if !keep {
		from.drop(part, f)
	}
}

func (m *model) deliverAll() {
	for range 3 {
		m.replicate(func() bool { return true })
	}
}

func (m *model) answerScript(ctx context.Context, _ string, s ssh.Script) (out []byte, _ error) {
	var request holdingsRequest
	if err := errors.Join(ctx.Err(), json.NewDecoder(s.Input).Decode(&request)); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()

	for _, name := range request.Disks {
		id, _ := strconv.Atoi(name[1:])
		d := m.disks[id]
		if d.refuses {
			return nil, errors.New("connection refused")
		}
		if out = fmt.Appendf(out, "\ndisk %s", name); d.dead {
			continue
		}

		out = append(out, "\nused"...)
		if request.List != nil {
			out = append(out, "\nlist objects"...)
			for part := range d.parts {
				out = strconv.AppendInt(append(out, ' '), int64(part), 10)
			}
		}
		for _, part := range request.Sample["objects"] {
			m.sampled.Add(part)
			for i, f := range d.parts[part] {
				if i == 0 {
					out = fmt.Appendf(out, "\nsample objects %d 0", part)
				}
				out = fmt.Appendf(out, " %d %d %d", f.name, f.written, f.fragments)
			}
		}
	}
	return append(out, "\nend\n"...), nil
}

// readRecon reports the same used space for all disks that are not full, so that only names can show a loss.
func (m *model) readRecon(r ring.Named) *inspector {
	now := time.Now()
	in := m.newInspector(func(fleet.Reading) {})
	in.put(fleet.Reading{Source: RingsSource("model"), At: now, Facts: &Rings{Rings: []ring.Named{r}, Changed: map[string]time.Time{"object": now}}})

	for disks := range slices.Chunk(m.disks, m.perNode) {
		sum := m.current.File().MD5
		n := &Node{Servers: []Server{{Port: 6200, Up: Timed[string]{Value: "object-server", At: now}}},
			RingMD5: Timed[map[string]string]{Value: map[string]string{"object": sum}, At: now},
			Arrived: map[string]Arrival{"object": {MD5: sum, At: now.Add(-time.Hour), Changed: true}}}
		n.Usage.At = now
		for _, d := range disks {
			u := Usage{Device: d.Name, Mounted: !d.dead, Size: 100, Used: 50}
			if d.full {
				u.Size = u.Used
			}
			n.Usage.Value = append(n.Usage.Value, u)
		}
		in.put(fleet.Reading{Source: m.nodeSource(disks[0].IP), At: now, Facts: n})
	}
	return in
}

// ask is one call of a command: it shares only the state directory with the one before.
func (m *model) ask(ctx context.Context, q Question) *Overview {
	m.sampled = nil
	in := m.readRecon(m.current)
	in.update(ctx, q)
	return in.join()
}

func (m *model) look() *Overview { return m.ask(m.t.Context(), Question{Depth: Fresh}) }

// propose returns the outlook for the layout, which has not been pushed.
func (m *model) propose() *Outlook {
	next, _ := m.build(ring.Parse)
	now := m.ask(m.t.Context(), Question{Depth: Fresh, Next: map[string]*ring.Ring{"object": next.Ring}})
	return &Outlook{Now: now, After: m.readRecon(next).join()}
}
