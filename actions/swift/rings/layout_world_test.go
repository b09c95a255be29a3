package rings

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/swift"
	"ringside/backends/swift/ring"
)

// builderServer runs the code of swift-ring-builder without starting Python for each command.
const builderServer = `
import contextlib, io, json, sys
from swift.cli.ringbuilder import main
for line in sys.stdin:
    said, code = io.StringIO(), 0
    try:
        with contextlib.redirect_stdout(said):
            main(['swift-ring-builder'] + json.loads(line))
    except SystemExit as e:
        code = e.code or 0
    print(json.dumps({'code': code, 'said': said.getvalue()}), flush=True)
`

// warmBuilder is the real builder, for one ring at a time.
type warmBuilder struct {
	mu       sync.Mutex
	dir      string
	requests *json.Encoder
	answers  *json.Decoder
}

func startBuilder(t testing.TB) *warmBuilder {
	if _, err := exec.LookPath("swift-ring-builder"); err != nil || os.Getenv("RINGSIDE_TEST_SWIFT_RIG") == "" {
		t.Skip("needs swift-ring-builder: run .ci/run swift")
	}

	cmd := exec.Command("/usr/bin/python3", "-c", builderServer)
	cmd.Env = append(os.Environ(), "PYTHONHASHSEED=0")
	cmd.Stderr = os.Stderr
	in, _ := cmd.StdinPipe()
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { in.Close(); _ = cmd.Wait() })
	return &warmBuilder{dir: t.TempDir(), requests: json.NewEncoder(in), answers: json.NewDecoder(out)}
}

// run returns the output of the last command.
func (b *warmBuilder) run(name string, builder []byte, commands ...[]string) (string, error) {
	b.mu.Lock()
	defer b.mu.Unlock()

	path := filepath.Join(b.dir, name+builderSuffix)
	err := os.RemoveAll(path)
	if builder != nil {
		err = os.WriteFile(path, builder, 0o600)
	}

	var answer struct {
		Code int
		Said string
	}
	for _, words := range commands {
		if err = cmp.Or(err, b.requests.Encode(append([]string{path}, words...)), b.answers.Decode(&answer)); answer.Code > 1 {
			return "", errors.New(answer.Said)
		}
	}
	return answer.Said, err
}

func (b *warmBuilder) RunBuilder(_ context.Context, name string, builder []byte, commands [][]string) (swift.RingFiles, error) {
	_, err := b.run(name, builder, commands...)
	files := swift.RingFiles{}
	for _, file := range []string{name + builderSuffix, name + ringSuffix} {
		if err == nil {
			files[file], err = os.ReadFile(filepath.Join(b.dir, file))
		}
	}
	return files, err
}

func (b *warmBuilder) AskOverload(_ context.Context, name string, builder []byte) (percent float64, err error) {
	said, err := b.run(name, builder, []string{"dispersion"})
	_, rest, _ := strings.Cut(said, "Required overload is ")
	_, unreadable := fmt.Sscan(rest, &percent)
	return percent, cmp.Or(err, unreadable)
}

// layout is a cluster whose disks hold just what its rings give them.
type layout struct {
	testing.TB
	tool  builder
	files swift.RingFiles
	final swift.RingFiles // of the last run that ended
	named ring.Named

	replicaFill float64            // the part of a disk that one replica takes
	sizes       map[string]float64 // by disk ID, relative to the usual one
	dead        map[string]bool
	joining     []ring.Device
	held        string // a node

	second      *ring.Named // another policy on the same disks
	secondShare float64     // its part of the data
}

func newDevice(zone, node, disk int) ring.Device {
	ip := fmt.Sprint("192.0.2.", node)
	return ring.Device{Region: 1 + zone/10, Zone: zone, IP: ip, ReplicationIP: ip, Port: 6200, ReplicationPort: 6200, Name: fmt.Sprint("d", disk), Weight: 100}
}

// shape describes a layout. Six replicas are a 4+2 erasure code, and zones from 10 are in a second region.
type shape struct {
	zones                  []int // of each node
	disks, replicas, power int
	fill                   float64
}

func newLayout(t testing.TB, tool builder, s shape) *layout {
	add := []string{"add"}
	for node, zone := range s.zones {
		for disk := range s.disks {
			add = append(add, formatDevice(newDevice(zone, node+1, disk+1)), "100")
		}
	}
	text := "[swift-hash]\nswift_hash_path_suffix = x\n[storage-policy:0]\nname = gold\ndefault = yes\n"
	if s.replicas == 6 {
		text += "policy_type = erasure_coding\nec_type = liberasurecode_rs_vand\nec_num_data_fragments = 4\nec_num_parity_fragments = 2\n"
	}

	l := &layout{TB: t, tool: tool, sizes: map[string]float64{}, dead: map[string]bool{}}
	create := []string{"create", fmt.Sprint(cmp.Or(s.power, 7)), fmt.Sprint(s.replicas), "1"}
	l.files = must(tool.RunBuilder(t.Context(), "object", nil, [][]string{create, add, {"rebalance", "--seed", "1"}}))
	l.named = must(ring.Name(must(ring.Parse("object", l.files["object"+ringSuffix])), "object", must(ring.ParseConf("swift.conf", []byte(text)))))
	l.replicaFill = s.fill * float64(len(s.zones)*s.disks) / float64(l.named.Slots())
	return l
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// addPolicy puts a second ring of the same shape on the disks.
func (l *layout) addPolicy(share float64) {
	add := []string{"add"}
	for _, d := range l.named.Devices() {
		add = append(add, formatDevice(*d), "100")
	}
	create := []string{"create", fmt.Sprint(l.named.PartPower()), fmt.Sprint(l.named.Rows()), "1"}
	maps.Copy(l.files, must(l.tool.RunBuilder(l.Context(), "object-1", nil, [][]string{create, add, {"rebalance", "--seed", "2"}})))

	l.second = new(l.named)
	l.second.Name = "object-1"
	l.secondShare = share
}

// shrinkUntilFull makes a disk so small that it is 96% full.
func (l *layout) shrinkUntilFull(d *ring.Device) {
	l.sizes[diskID(*d)] = float64(l.named.Parts(d.ID)) * l.replicaFill / 0.96
}

// fillUp leaves no room on a disk.
func (l *layout) fillUp(d *ring.Device) {
	l.shrinkUntilFull(d)
	l.sizes[diskID(*d)] *= 0.96
}

func (l *layout) view(files swift.RingFiles, joining []ring.Device) *swift.Overview {
	o := &swift.Overview{}
	l.addToView(o, must(parsePolicy(l.named, files)), joining, 1-l.secondShare)
	if l.second != nil {
		l.addToView(o, must(parsePolicy(*l.second, files)), joining, l.secondShare)
	}
	return o
}

const usualSize = 1e12

func (l *layout) addToView(o *swift.Overview, v *swift.PolicyView, joining []ring.Device, share float64) {
	v.Ring.Ring = must(v.Ring.WithDevices(joining))
	o.Policies = append(o.Policies, v)

	for _, device := range v.Ring.Devices() {
		d, parts := l.findOrAddDisk(o, *device), v.Ring.Parts(device.ID)
		d.In = append(d.In, swift.Member{Ring: v.Ring.Name, Kind: swift.Object, Parts: parts, Weight: device.Weight})
		d.Parts += parts
		d.RemainsKnown = d.Parts == 0
		if d.Usage != nil {
			d.Usage.Used += int64(usualSize * share * l.replicaFill * float64(parts))
		}
		v.At = append(append(v.At, make([]*swift.DeviceView, device.ID-len(v.At))...), d)
	}
}

func (l *layout) findOrAddDisk(o *swift.Overview, device ring.Device) *swift.DeviceView {
	n, known := o.Node(device.IP)
	if !known {
		n = &swift.NodeView{Name: device.IP, State: swift.Up, Facts: &swift.Node{}}
		n.Facts.SwiftConf.At = time.Unix(1, 0)
		o.Nodes = append(o.Nodes, n)
	}
	for _, d := range n.Devices {
		if d.Name == device.Name {
			return d
		}
	}

	d := &swift.DeviceView{Node: n, Name: device.Name, State: swift.Unmounted, Weight: device.Weight}
	if !l.dead[d.ID()] && !l.dead[n.Name] {
		d.State = swift.DeviceOK
		d.Usage = &swift.Usage{Mounted: true, Size: int64(usualSize * cmp.Or(l.sizes[d.ID()], 1))}
	}
	n.Devices = append(n.Devices, d)
	o.Devices = append(o.Devices, d)
	return d
}

func (l *layout) findHolds(disks []*swift.DeviceView) []actions.Finding {
	if slices.ContainsFunc(disks, func(d *swift.DeviceView) bool { return d.Node.Name == l.held }) {
		return []actions.Finding{actions.NewFinding("hold/held", actions.Block, l.held, "on hold")}
	}
	return nil
}

func (l *layout) stageOn(files swift.RingFiles) stage {
	return stage{l.tool, files, &swift.Outlook{Now: l.view(files, nil), After: l.view(files, l.joining)}, l.findHolds}
}

func newOrder(action string, names ...string) *advice.Advice {
	var targets []fleet.Target
	for _, name := range names {
		targets = append(targets, fleet.Target{Kind: fleet.KindDevice, Name: name})
	}
	return advice.Action(action, targets...)
}

// plan makes the checks of a plan that need no hosts. An addition is of l.joining.
func (l *layout) plan(order *advice.Advice) (p params, findings []actions.Finding) {
	on := l.stageOn(l.files)
	p.goal = newGoal(order.Action, order.Args)
	p.Step = cmp.Or(p.Step, usualStep)

	if p.Action != Add {
		if err := p.chooseLeaving(on.outlook.Now, listNames(order.Targets)); err != nil {
			l.Fatal(err)
		}
	}
	switch _, replaces := order.Args["replacement"]; {
	case replaces:
		p.goal = l.withJoining(p.goal, order, on.outlook.Now).inPlaceOf(p.goal)
	case p.Action == Add:
		p.goal = l.withJoining(p.goal, order, on.outlook.Now)
	default:
		on.outlook.After = on.outlook.Now
	}

	if findings = on.reviewDisks(l.Context(), p.goal, order); hasRefusal(findings) {
		return p, findings
	}
	layout, _ := p.reviewLayout(l.Context(), on, order)
	return p, append(findings, layout...)
}

func (l *layout) withJoining(g goal, order *advice.Advice, o *swift.Overview) goal {
	disks := slices.Clone(l.joining)
	for i := range disks {
		disks[i].Weight = must(strconv.ParseFloat(cmp.Or(order.Args["weight"], "100"), 64))
	}

	g.Action = Add
	g.Full = listFull(o)
	g.Disks = map[string][]ring.Device{"object": disks}
	if l.second != nil && order.Args["ring"] == "" {
		g.Disks[l.second.Name] = disks
	}
	return g
}

// carryOut returns the cluster after each round, or the first objection of the gate.
func (l *layout) carryOut(p params) (rounds []*swift.Overview, err error) {
	for files := l.files; ; {
		on := l.stageOn(files)
		p.goal = must(p.withCrowded(l.Context(), l.tool, files, on.outlook.Now))
		r, err := p.buildRound(l.Context(), withoutWaiting{l.tool}, files, on.outlook.Now)
		if r == nil {
			l.final = files
			return rounds, err
		}

		files = r.New
		next := l.view(files, nil)
		var rings []ring.Named
		for _, v := range next.Policies {
			rings = append(rings, v.Ring)
		}
		if err := p.checkBounds(on.outlook, rings); err != nil {
			return rounds, err
		}
		rounds = append(rounds, next)
	}
}
