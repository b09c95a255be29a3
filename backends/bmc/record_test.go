package bmc

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"ringside/backends/base/records"
	"ringside/backends/bmc/bmcstate"
)

// The model knows only the last thing that each source has said about each part.
func TestNoFaultEndsUnseenOrOutlivesItsRepair(t *testing.T) {
	t.Parallel()
	seeds := uint64(300)
	if testing.Short() {
		seeds = 30
	}

	for seed := range seeds {
		random := rand.New(rand.NewPCG(seed, 0))
		var machine []Part
		for i := range 15 {
			p := Part{Kind: physicalKinds[i%3], Name: fmt.Sprint("slot ", i), Serial: fmt.Sprint(i), Health: bmcstate.OK, Source: "redfish"}
			p.slot = slot{Section: allSections[i%5], Place: fmt.Sprint("/parts/", i)}
			if p.slot.Section == sectionIPMI {
				p.Source = sectionIPMI
			}
			machine = append(machine, p)
		}

		var r record
		lastSaid, wasPulled := map[string]bmcstate.Health{}, map[string]bool{}
		now := time.Unix(1e9, 0)
		for step := range 60 {
			now = now.Add(time.Duration(1+random.IntN(900)) * time.Second)
			changeOnePart(random, machine)
			n := readAtRandom(random, machine, now)
			r = r.merge(n)

			for _, p := range machine {
				wasPulled[p.Label()] = wasPulled[p.Label()] || p.State == bmcstate.Missing && n.power == bmcstate.On
			}
			for _, p := range n.parts {
				if p.Health != "" {
					lastSaid[p.Label()] = p.Health
					wasPulled[p.Label()] = false
				}
			}

			got := map[string]bmcstate.Fault{}
			for _, f := range r.summarise().Failed {
				got[f.Label] = f
			}
			for _, p := range machine {
				fault, said := got[p.Label()], lastSaid[p.Label()]
				mayBeMissing := fault.State == bmcstate.Missing && wasPulled[p.Label()]
				if said.Faulty() && fault.Health != said || !said.Faulty() && fault.Health != "" && !mayBeMissing {
					t.Fatalf("seed %d, step %d: %s was last read as %q; got %+v", seed, step, p.Label(), said, fault)
				}
			}
		}
	}
}

func changeOnePart(random *rand.Rand, machine []Part) {
	p := &machine[random.IntN(len(machine))]
	switch random.IntN(5) {
	case 0:
		p.Health = bmcstate.Warning
	case 1:
		p.Health = bmcstate.Critical
	case 2:
		p.State = bmcstate.Missing
	case 3:
		p.Health = bmcstate.OK
	default:
		p.State = ""
		p.Health = bmcstate.OK
		p.Serial += "+"
	}
}

func readAtRandom(random *rand.Rand, machine []Part, now time.Time) *reading {
	n := &reading{at: now, power: []bmcstate.Power{bmcstate.On, bmcstate.On, bmcstate.On, bmcstate.On, bmcstate.Off, bmcstate.TurningOn}[random.IntN(6)]}
	for _, section := range allSections {
		if random.IntN(6) == 0 {
			continue
		}
		x := piece{section: section, pass: pass{Began: now}, finished: random.IntN(4) > 0, flawed: random.IntN(6) == 0}
		n.pieces = append(n.pieces, x)

		isPartial := !x.finished || x.flawed || n.power != bmcstate.On
		for _, p := range machine {
			p.ReadAt = now
			switch accident := random.IntN(12); {
			case p.slot.Section != section, p.State == bmcstate.Missing, isPartial && accident > 6:
			case accident == 0:
				n.holes = append(n.holes, p.slot.Place)
			case accident == 1:
				n.passed = append(n.passed, p.slot.Place)
			case accident == 2:
				p.Health = ""
				fallthrough
			default:
				n.parts = append(n.parts, p)
			}
		}
	}
	return n
}

// command returns the controller of a new process with a state directory.
func (f *fake) command(t testing.TB, dir string) *Controller {
	c := f.controller(t)
	c.stateDir = dir
	return c
}

func describeHealth(f *bmcstate.Facts) string {
	return strings.TrimSpace(fmt.Sprintf("%s %v %s", f.Health, f.Faults, f.Parts.Gap))
}

func TestPartsAcrossCommands(t *testing.T) {
	t.Parallel()
	type step struct {
		change object // by path; nil answers 404
		want   string
	}
	bay := func(health string) object { return partWith("Bay 3", "Enabled", health) }
	listing := func(paths ...string) object {
		var controllers []any
		for _, path := range paths {
			controllers = append(controllers, object{"Name": "RAID", "Drives": []any{linkTo("/redfish/" + path)}})
		}
		return object{"Members": controllers}
	}
	dellBlames := func(name string) object {
		return object{"Oem": object{"Dell": object{"DellSystem": object{name + "RollupStatus": "Degraded"}}}}
	}
	hpeBlames := func(name string) object {
		return object{"Oem": object{"Hpe": object{"AggregateHealthStatus": object{name: partWith("", "", "Warning")}}}}
	}
	numbered := func(name, health string) object {
		return object{"Name": name, "SerialNumber": "S3", "Status": object{"Health": health}}
	}
	restartedAt := func(clock string) object {
		return object{"DateTime": "2020-01-01T12:00:00Z", "LastResetTime": "2020-01-01T" + clock + ":00Z"}
	}
	const dead = "critical [drive Bay 3: critical]"
	healthy, fails := step{nil, "ok []"}, step{object{"drive": bay("Critical")}, dead}

	for name, steps := range map[string][]step{
		"a dead drive answers 404":       {fails, {object{"drive": nil}, dead}, {object{"drive": bay("OK")}, "ok []"}},
		"its health turns null":          {fails, {object{"drive": bay("")}, dead}},
		"it leaves the list":             {fails, {object{"storage": listing()}, "critical [drive Bay 3: missing]"}},
		"the list answers 404":           {fails, {object{"storage": nil}, dead}},
		"its successor has another path": {fails, {object{"storage": listing("new"), "new": bay("OK")}, "ok []"}},
		"its successor has another name": {fails, {object{"drive": partWith("SSD 3", "Enabled", "OK")}, "ok []"}},
		"a good drive answers 404":       {healthy, {object{"drive": nil}, "[] parts"}},
		"a good drive is pulled":         {healthy, {object{"drive": partWith("Bay 3", "Absent", "")}, "warning [drive Bay 3: missing]"}, {object{"drive": bay("OK")}, "ok []"}},
		"the host is off, and starts":    {healthy, {object{"PowerState": "Off", "storage": listing()}, "[] off"}, {object{"PowerState": "On"}, "[] off"}},
		"the host tests itself":          {healthy, {object{"BootProgress": object{"LastState": "BusInitializationStarted"}, "storage": listing()}, "[] off"}},
		"an iLO is discovering devices": {
			healthy,
			{object{"Oem": object{"Hpe": object{"DeviceDiscoveryComplete": object{"DeviceDiscovery": "Busy"}}}, "storage": listing()}, "[] off"},
		},
		"somebody has restarted the BMC": {
			{object{"Links": object{"ManagedBy": []any{linkTo("/redfish/bmc")}}, "bmc": restartedAt("11:58")}, "ok []"},
			{object{"storage": listing()}, "[] off"},
			{object{"bmc": restartedAt("11:50")}, "warning [drive Bay 3: missing]"},
		},
		"one of two views of a drive ends": {
			{object{"SimpleStorage": object{"Devices": []any{numbered("Disk 7", "OK")}}}, "ok []"},
			{object{"SimpleStorage": object{}}, "ok []"},
			{object{"storage": listing()}, "warning [drive Bay 3: missing]"},
		},
		"the other view has no health": {
			{object{"SimpleStorage": object{"Devices": []any{numbered("Disk 7", "")}}, "drive": numbered("Bay 3", "Critical")}, dead},
			{object{"storage": listing()}, dead},
		},
		"a port has no link": {
			{object{"NetworkAdapters": linkTo("/redfish/nics"), "nics": object{"Members": []any{linkTo("/redfish/nic")}}}, "ok []"},
			{hpeBlames("Network"), "warning [subsystem Network: warning]"},
			{object{"nic": object{"Name": "331i", "PhysicalPorts": []any{object{"LinkStatus": "LinkUp"}, object{"LinkStatus": "LinkDown"}}}}, "warning [subsystem Network: 331i port 2 has no link]"},
		},
		"a healthy namesake ends nothing": {
			{object{"storage": listing("drive", "twin"), "drive": bay("Critical"), "twin": bay("OK")}, dead},
			{object{"storage": listing("twin")}, "critical [drive Bay 3: missing]"},
		},
		"a dead fan on a host that is off": {
			{object{"thermal": object{"Fans": []any{partWith("Fan 2", "Enabled", "Critical")}}}, "critical [Fan 2: critical]"},
			{object{"PowerState": "Off"}, "critical [Fan 2: critical]"},
		},
		"a dead drive is taken out of service": {
			fails,
			{object{"drive": partWith("Bay 3", "UnavailableOffline", "OK")}, dead},
			{object{"drive": partWith("Bay 3", "Disabled", "OK")}, dead},
			{object{"drive": bay("OK")}, "ok []"},
			{object{"drive": partWith("Bay 3", "Disabled", "OK")}, "ok []"},
		},
		"its successor is not in service yet": {
			fails,
			{object{"drive": object{"Name": "Bay 3", "SerialNumber": "S4", "Status": object{"State": "Disabled", "Health": "OK"}}}, "ok []"},
		},
		"a drive explains only some of Dell's summary": {
			fails,
			{dellBlames("Storage"), dead},
			{dellBlames("SEL"), dead},
			{dellBlames("Battery"), "critical [drive Bay 3: critical subsystem Battery: warning]"},
		},
		"a drive explains only some of HPE's summary": {
			fails,
			{hpeBlames("Storage"), dead},
			{hpeBlames("BiosOrHardwareHealth"), "critical [drive Bay 3: critical subsystem BiosOrHardwareHealth: warning]"},
		},
		"memory does not explain storage": {
			{object{"dimm": partWith("DIMM A1", "Enabled", "Critical")}, "critical [memory DIMM A1: critical]"},
			{hpeBlames("Storage"), "critical [memory DIMM A1: critical subsystem Storage: warning]"},
		},
		"a repair beside an unreadable part": {fails, {object{"dimm": "not JSON", "drive": bay("OK")}, "[] parts"}},
	} {
		f, dir := newServer(t), t.TempDir()
		for i, s := range steps {
			for key, value := range s.change {
				switch {
				case key != strings.ToLower(key):
					f.system(object{key: value})
				case value == nil:
					f.with(func() { delete(f.tree, "/redfish/"+key) })
				default:
					f.with(func() { f.tree["/redfish/"+key] = value })
				}
			}

			c := f.command(t, dir)
			read := describeHealth(c.AddParts(soon(t), status(t, c), Whole))
			if recalled := describeHealth(status(t, f.command(t, dir))); read != s.want || recalled != s.want {
				t.Errorf("%s, step %d: read %q and recalled %q, want %q", name, i, read, recalled, s.want)
			}
		}
	}
}

func TestOnlyUnconfirmedPartsAreForgotten(t *testing.T) {
	t.Parallel()
	f := newServer(t)
	c := f.command(t, t.TempDir())
	must(t, records.Save(c.recordFile(), records.Text("damaged")))
	_, err := c.Inventory(soon(t))
	must(t, err)

	f.with(func() {
		f.tree["/redfish/drive"] = partWith("Bay 3", "Absent", "")
		f.tree["/redfish/dimm"] = partWith("DIMM A1", "Enabled", "Critical")
	})
	parts, err := c.Inventory(soon(t))
	must(t, err)
	if p := parts[1]; p.State != bmcstate.Missing || p.Serial != "S3" {
		t.Errorf("got %+v, want the missing drive with its serial number", p)
	}

	must(t, c.Forget([]string{"drive Bay 3", "memory DIMM A1"}))
	if got, want := describeHealth(status(t, c)), "critical [memory DIMM A1: critical]"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSensorsThatFallSilent(t *testing.T) {
	failed := Sensor{Health: bmcstate.Critical, State: "Presence detected, Failure"}
	for name, c := range map[string]struct {
		before, after Sensor
		want          string
	}{
		"a fault is deasserted": {Sensor{Health: bmcstate.Critical, State: "Failure"}, Sensor{}, "[]"},
		"a supply is pulled":    {failed, Sensor{}, "[PS2: missing]"},
		"it has no reading":     {failed, Sensor{Absent: true}, "[PS2: Failure]"},
		"an empty bay":          {Sensor{}, Sensor{}, "[]"},
	} {
		var r record
		for _, s := range []Sensor{c.before, c.after} {
			s.Name = "PS2"
			r = r.merge(&reading{at: time.Now(), power: bmcstate.On, parts: []Part{sensorRecord{class: 0x6f, typ: 0x08}.part(s)}})
		}
		if got := fmt.Sprint(r.summarise().Faults); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestOnlyANewerReadingOfTheSameSourceEndsAFault(t *testing.T) {
	var r record
	for _, c := range []struct {
		second       int64
		source       string
		health, want bmcstate.Health
	}{{10, "ipmi", bmcstate.Critical, bmcstate.Critical}, {20, "redfish", bmcstate.OK, bmcstate.Critical}, {5, "ipmi", bmcstate.OK, bmcstate.Critical}, {30, "ipmi", bmcstate.OK, bmcstate.OK}} {
		at := time.Unix(c.second, 0)
		r = r.merge(&reading{at: at, power: bmcstate.On, parts: []Part{{Kind: kindSensor, Name: "PS2", Source: c.source, Health: c.health, ReadAt: at}}})
		if got := r.summarise().Health; got != c.want {
			t.Errorf("after %+v: got %q", c, got)
		}
	}
	if old := expireCondition(r.summarise(), r.At.Add(healthLasts)); old != nil {
		t.Errorf("got %+v, want old health not to count", old)
	}
}

func TestDeadDriveOutOfServiceIsListedOnce(t *testing.T) {
	t.Parallel()
	f := newServer(t)
	c := f.command(t, t.TempDir())

	for _, drive := range []object{partWith("Bay 3", "Enabled", "Critical"), partWith("Bay 3", "Disabled", "OK")} {
		f.with(func() { f.tree["/redfish/drive"] = drive })
		parts, err := c.Inventory(soon(t))
		must(t, err)

		var got []bmcstate.Health
		for _, p := range parts {
			if p.Kind == kindDrive {
				got = append(got, p.Health)
			}
		}
		if len(got) != 1 || got[0] != bmcstate.Critical {
			t.Errorf("%v: got %v, want one critical drive", drive, got)
		}
	}
}

func TestNoPartIsMissingJustAfterAReset(t *testing.T) {
	t.Parallel()
	f, dir := newServer(t), t.TempDir()
	c := f.command(t, dir)
	c.AddParts(soon(t), status(t, c), Whole)
	must(t, c.Switch(soon(t), bmcstate.Reset))
	f.with(func() { f.tree["/redfish/drive"] = partWith("Bay 3", "Absent", "") })

	c = f.command(t, dir)
	if got := describeHealth(c.AddParts(soon(t), status(t, c), Whole)); got != "[] off" {
		t.Errorf("got %q, want the drive to be unread", got)
	}
	if c.wasJustRestarted(time.Now().Add(startsFor)) {
		t.Error("the reset excuses missing parts for good")
	}
}

func TestASupplyIsNotNamedByItsIndex(t *testing.T) {
	for fields, want := range map[string]string{
		`"Oem": {"Hpe": {"BayNumber": 2}}`:       "Supply Bay 2",
		`"SerialNumber": "X7"`:                   "Supply (serial X7)",
		`"SerialNumber": "N/A"`:                  "Supply (list index 1)",
		`"@odata.id": "/Power#/PowerSupplies/0"`: "Supply 1",
	} {
		var c component
		must(t, decode([]byte(`{"Name": "Supply", "MemberId": "1", "Status": {"Health": "Critical"}, `+fields+`}`), &c))
		p := c.part(kindSupply)
		p.slot.Place = "/Power#PowerSupplies"

		stored := record{Parts: []Part{{Kind: kindSupply, Name: "Supply 1", Health: bmcstate.Critical, slot: slot{Place: p.slot.Place}}}}
		r := stored.merge(&reading{at: time.Now(), power: bmcstate.On, parts: []Part{p}})
		if got := r.summarise().Failed; len(got) != 1 || got[0].Label != want || cmp.Or(got[0].Key, want) != "Supply 1" {
			t.Errorf("%s: got %+v, want only %q, with its stored key", fields, got, want)
		}
	}
}
