package bmc

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/bougou/go-ipmi/pkg/types"

	"ringside/backends/bmc/bmcstate"
	lab "ringside/backends/lab/bmc"
)

func TestHealthNamesThePart(t *testing.T) {
	t.Parallel()
	each(t, fast, func(t *testing.T, c *Controller, b *lab.BMC) {
		if got := status(t, c).Health; got != "" {
			t.Errorf("before the parts are read, health is %q; want none", got)
		}
		if f, err := c.examine(soon(t)); err != nil || f.Health != bmcstate.OK || f.Faults != nil {
			t.Fatalf("a healthy host: %+v, %v", f, err)
		}

		b.Set(lab.FanFault, true)
		s, _ := watched(t, c)
		until(t, "the watch names the fan", func() bool {
			f, _ := s.last().Facts.(*bmcstate.Facts)
			return f != nil && f.Health == bmcstate.Critical && slices.Contains(f.Faults, "FAN3: critical")
		})
		if got := b.Counters().Opened; got != 1 {
			t.Errorf("%d sessions were opened, want 1", got)
		}
	})
}

func TestDiscreteStates(t *testing.T) {
	for name, c := range map[string]struct {
		class  types.EventReadingType
		typ    types.SensorType
		states uint16
		want   bmcstate.Health
	}{
		"supply present":      {0x6f, 0x08, offsets(0, 15), bmcstate.OK},
		"supply failed":       {0x6f, 0x08, offsets(0, 1), bmcstate.Critical},
		"empty bay":           {0x6f, 0x08, offsets(15), ""},
		"corrected error":     {0x6f, 0x0c, offsets(0, 6), bmcstate.OK},
		"uncorrectable error": {0x6f, 0x0c, offsets(1, 6), bmcstate.Critical},
		"processor error":     {0x6f, 0x07, offsets(0, 7), bmcstate.Critical},
		"hot spare":           {0x6f, 0x0d, offsets(0, 3), bmcstate.OK},
		"failing drive":       {0x6f, 0x0d, offsets(0, 2), bmcstate.Warning},
		"redundancy lost":     {0x0b, 0x08, offsets(1), bmcstate.Warning},
		"device absent":       {0x08, 0x08, offsets(0), ""},
		"a vendor's own":      {0x70, 0x08, offsets(1), ""},
	} {
		if got := (sensorRecord{class: c.class, typ: c.typ}).judge(c.states); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func linkTo(path string) object { return object{"@odata.id": path} }

func partWith(name, state, health string) object {
	return object{"Name": name, "Status": object{"State": state, "Health": health}}
}

// newServer returns a healthy machine with empty slots, whose own summary always says OK.
func newServer(t *testing.T) *fake {
	f := newFake(t, false)
	f.system(object{"@odata.id": fakeSystem, "Status": object{"HealthRollup": "OK"}, "Memory": linkTo("/redfish/memory"), "Storage": linkTo("/redfish/storage"),
		"Links": object{"Chassis": []any{linkTo("/redfish/chassis")}}, "TrustedModules": []any{object{"FirmwareVersion": "7.2"}}})
	f.with(func() {
		maps.Copy(f.tree, object{
			"/redfish/chassis": object{"Name": "Chassis 1", "Power": linkTo("/redfish/power"), "Thermal": linkTo("/redfish/thermal")},
			"/redfish/power":   object{"PowerSupplies": []any{partWith("PS1", "Enabled", "OK"), partWith("PS2", "Absent", "Critical")}},
			"/redfish/thermal": object{"Temperatures": []any{partWith("empty port", "Enabled", "Critical")}},
			"/redfish/memory":  object{"Members": []any{linkTo("/redfish/dimm"), linkTo("/redfish/missing")}},
			"/redfish/dimm":    partWith("DIMM A1", "Enabled", "OK"),
			"/redfish/storage": object{"Members": []any{object{"Name": "RAID", "Drives": []any{linkTo("/redfish/drive")}}}},
			"/redfish/drive":   object{"Name": "Bay 3", "SerialNumber": "S3", "Revision": "A1", "Status": object{"Health": "OK"}},
		})
	})
	return f
}

func TestRedfishParts(t *testing.T) {
	t.Parallel()
	stoppedFan := object{"Fans": []any{partWith("Fan 2", "Enabled", "Critical")}}
	for _, c := range []struct {
		power, path string
		resource    any
		want        string
	}{
		{"On", "", nil, "ok []"},
		{"On", "power", object{"PowerSupplies": []any{partWith("PS2", "UnavailableOffline", "Critical")}}, "critical [supply PS2: critical]"},
		{"On", "dimm", partWith("DIMM A1", "Disabled", "Warning"), "warning [memory DIMM A1: warning]"},
		{"On", "drive", object{"Name": "Disk", "Id": "7", "FailurePredicted": true}, "warning [drive Disk 7: failure predicted]"},
		{"On", "chassis", partWith("Chassis 1", "Enabled", "Critical"), "critical [Chassis 1: critical]"},
		{"On", "chassis", object{"Oem": object{"Hpe": object{"SmartStorageBattery": []any{partWith("", "Enabled", "Warning")}}}}, "warning [battery: warning]"},
		{"On", "thermal", stoppedFan, "critical [Fan 2: critical]"},
		{"Off", "thermal", stoppedFan, "ok []"},
		{"On", "drive", object{"Name": "Bay 3"}, " []"},
		{"On", "storage", `{"Members": [{"Name": "RAID 1", "Status": {"Health": "OK", "HealthRollup": "Warning"}}]}`, "warning [storage RAID 1: warning]"},
		{"On", "v1/Systems/1", `{"Oem": {"Hp": {"Battery": [{"ProductName": "Battery", "Index": 1, "Condition": "Failed"}]}}}`, "critical [Battery 1: critical]"},
		{"On", "drive", "not JSON", " []"},
	} {
		f := newServer(t)
		f.system(object{"PowerState": c.power})
		f.with(func() { f.tree["/redfish/"+c.path] = c.resource })

		facts, err := f.controller(t).examine(soon(t))
		must(t, err)
		if got := fmt.Sprintf("%s %v", facts.Health, facts.Faults); got != c.want {
			t.Errorf("%v: got %q, want %q", c.resource, got, c.want)
		}
	}
}

func TestOddFirmware(t *testing.T) {
	bios := func(model, version string) []Part { return []Part{{Kind: "bios", Model: model, Firmware: version}} }
	got := fmt.Sprint(CompareFirmware(map[string][]Part{"a": bios("X", "2"), "b": bios("X", "1"), "c": bios("X", "2"), "d": bios("W", "9")}))
	if want := "[{bios X 2 [a c] false 2} {bios X 1 [b] true 2} {bios W 9 [d] false 9}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestEventsKeepTheirBytes(t *testing.T) {
	var chain []selEntry
	var events []Event
	for _, raw := range []string{
		"\x01\x00\xf0\x20\x00Out of memo", "\x02\x00\xf0\x20\x01ry" + strings.Repeat("\x00", 9),
		"\x03\x00\x02\x00\x00\x00\x00\x20\x00\x04\x0c\x01\x6f\x31\xff\x05", "\x04\x00\xe1abcdefghijklm",
	} {
		e := parseEntry([]byte(raw))
		chain, events = append(chain, e), append(events, new(sdrCache).event(e))
	}
	joinPanics(chain, events)

	for i, want := range []string{"Out of memo", "Out of memory", "(module 5)", "6b 6c 6d"} {
		if e := events[i]; !strings.HasSuffix(e.Text, want) || e.Raw != fmt.Sprintf("% x", chain[i].raw) {
			t.Errorf("got %+v, want %q and all its bytes", e, want)
		}
	}
}

func TestFieldsThatNeverChangeProveNothing(t *testing.T) {
	f := newFake(t, true)
	f.system(object{"LastResetTime": "0000-00-00T00:00:00+00:00"})
	c := f.controller(t)
	for i, stage := range []string{"OSRunning", "MemoryInitializationStarted", "OSRunning"} {
		f.system(object{"BootProgress": object{"LastState": stage}})
		status(t, c)
		if s, err := c.Start(soon(t)); err != nil || s.Shows() != (i == 2) {
			t.Errorf("reading %d: %+v, %v; want it trusted only after it has moved", i, s, err)
		}
	}
}

func TestABootOverrideIsRestoredAsRead(t *testing.T) {
	for _, target := range []string{"UefiHttp", "UsbCd"} {
		f := newFake(t, true)
		f.system(object{"Boot": object{"BootSourceOverrideTarget": target, "BootSourceOverrideEnabled": "Continuous"}})
		c := f.controller(t)
		b, err := c.Boot(soon(t))
		must(t, err)
		if _, err := c.SetBoot(soon(t), b); err != nil || !strings.Contains(fmt.Sprint(f.seen("PATCH")), target) {
			t.Errorf("sent %v, %v; want %s", f.seen("PATCH"), err, target)
		}
	}
}

func TestAnErrorWithOnlyAnID(t *testing.T) {
	e := &httpError{400, []message{{ID: "iLO.2.25.UnableToModifyDuringSystemPOST"}}}
	if got, want := e.Error(), "UnableToModifyDuringSystemPOST"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSensorsForThePowerDraw(t *testing.T) {
	for name, want := range map[string][2]bool{"Pwr Consumption": {true}, "System Level": {true}, "Total_Power": {true},
		"PS1 Input Power": {false, true}, "PSU2_PIN": {false, true}, "CPU1 Power": {}, "PS1 Output": {}, "Power Limit": {}} {
		if got := [2]bool{totalDraw.MatchString(name), supplyDraw.MatchString(name)}; got != want {
			t.Errorf("%s: total and supply are %v, want %v", name, got, want)
		}
	}
}

// A BMC with both protocols has Redfish's parts and IPMI's console, whichever reads its power.
func TestProtocolPerFeature(t *testing.T) {
	t.Parallel()
	c, _ := one(t, fast, lab.Spec{Protocol: lab.IPMI})
	f := newServer(t)
	f.system(object{"SerialConsole": object{"IPMI": object{"ServiceEnabled": true, "Port": c.host.BMC.Port}}})
	f.with(func() { f.tree["/redfish/dimm"] = partWith("DIMM A1", "Enabled", "Critical") })

	overRedfish := f.controller(t)
	if d, err := overRedfish.consoleDriver(soon(t), "open"); err != nil || d.address != overRedfish.address(c.host.BMC.Port) {
		t.Errorf("the console is at %s, %v; want the port that Redfish names", d.address, err)
	}

	status(t, c)
	c.host.BMC.Driver, c.redfish = "auto", newRedfish(overRedfish)
	facts, err := c.examine(soon(t))
	if err != nil || facts.Driver != "ipmi" || fmt.Sprint(facts.Faults) != "[memory DIMM A1: critical]" || len(f.seen("DELETE")) != 1 {
		t.Errorf("got %+v, %v and the logouts %v; want the module, and one logout", facts, err, f.seen("DELETE"))
	}
}
