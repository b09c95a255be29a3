package rings

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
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
	return &warmBuilder{t.TempDir(), json.NewEncoder(in), json.NewDecoder(out)}
}

// run returns the output of the last command.
func (b *warmBuilder) run(name string, builder []byte, commands ...[]string) (string, error) {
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

// layout is a cluster with one ring, whose disks hold just what that ring gives them.
type layout struct {
	testing.TB
	tool  builder
	files swift.RingFiles
	named ring.Named

	replicaFill float64            // the part of a disk that one replica takes
	sizes       map[string]float64 // by disk ID, relative to the usual one
	dead        map[string]bool
	joining     []ring.Device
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

// shrinkUntilFull makes a disk so small that it is 96% full.
func (l *layout) shrinkUntilFull(d *ring.Device) {
	l.sizes[diskID(*d)] = float64(l.named.Parts(d.ID)) * l.replicaFill / 0.96
}

func (l *layout) view(files swift.RingFiles, joining []ring.Device) *swift.Overview {
	const usualSize = 1e12
	v := must(parsePolicy(l.named, files))
	v.Ring.Ring = must(v.Ring.WithDevices(joining))
	o := &swift.Overview{Policies: []*swift.PolicyView{v}}

	nodes := map[string]*swift.NodeView{}
	for _, device := range v.Ring.Devices() {
		if nodes[device.IP] == nil {
			nodes[device.IP] = &swift.NodeView{Name: device.IP, State: swift.Up, Facts: &swift.Node{}}
			nodes[device.IP].Facts.SwiftConf.At = time.Unix(1, 0)
		}

		parts := v.Ring.Parts(device.ID)
		d := &swift.DeviceView{Node: nodes[device.IP], Name: device.Name, State: swift.DeviceOK, Parts: parts, Weight: device.Weight, RemainsKnown: parts == 0,
			In: []swift.Member{{Ring: "object", Kind: swift.Object, Parts: parts, Weight: device.Weight}}}
		if l.dead[d.ID()] {
			d.State = swift.Unmounted
		} else {
			d.Usage = &swift.Usage{Mounted: true, Size: int64(usualSize * cmp.Or(l.sizes[d.ID()], 1)), Used: int64(usualSize * l.replicaFill * float64(parts))}
		}

		v.At = append(append(v.At, make([]*swift.DeviceView, device.ID-len(v.At))...), d)
		d.Node.Devices = append(d.Node.Devices, d)
		o.Devices = append(o.Devices, d)
	}
	return o
}

func (l *layout) stageOn(files swift.RingFiles) stage {
	return stage{l.tool, files, &swift.Outlook{Now: l.view(files, nil), After: l.view(files, l.joining)}}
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

	if p.Action == Add {
		disks := slices.Clone(l.joining)
		for i := range disks {
			disks[i].Weight = must(strconv.ParseFloat(cmp.Or(order.Args["weight"], "100"), 64))
		}
		p.Disks = map[string][]ring.Device{"object": disks}
		p.goal = on.replaceDead(l.Context(), p.goal)
	} else {
		on.outlook.After = on.outlook.Now
		var names []string
		for _, target := range order.Targets {
			names = append(names, target.Name)
		}
		if err := p.chooseLeaving(on.outlook.Now, names); err != nil {
			l.Fatal(err)
		}
	}

	if findings = p.checkDisks(on.outlook); !hasRefusal(findings) {
		findings, _ = p.reviewLayout(l.Context(), on, order)
	}
	return p, findings
}

// carryOut returns the cluster after each round, or the first objection of the gate.
func (l *layout) carryOut(p params) (rounds []*swift.Overview, err error) {
	for files := l.files; ; {
		on := l.stageOn(files)
		r, err := p.buildRound(l.Context(), withoutWaiting{l.tool}, files, on.outlook.Now)
		if r == nil {
			return rounds, err
		}

		files = r.New
		next := l.view(files, nil)
		if err := p.checkBounds(on.outlook, []ring.Named{next.Policies[0].Ring}); err != nil {
			return rounds, err
		}
		rounds = append(rounds, next)
	}
}
