package bmc

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringside/backends/base/sanitize"
)

// component is any Redfish resource that describes hardware. Its fields are named as in DSP2046.
type component struct {
	Path                                                            string `json:"@odata.id"`
	ID, MemberID, Name, FanName, ProductName, DeviceLocator, Socket string
	Model, PartNumber, SerialNumber, Revision, Version              string
	FirmwareVersion                                                 firmwareVersion
	Location, LocationFormat                                        string // HPE's own, as is the next
	DiskDriveStatusReasons                                          []string
	Status                                                          statusOf
	FailurePredicted                                                bool
	Reading, ReadingCelsius, ReadingVolts                           *float64
	ReadingType                                                     string
	PhysicalLocation                                                struct{ PartLocation struct{ ServiceLabel string } }
	PhysicalSecurity                                                struct{ IntrusionSensor string }
	Members                                                         []json.RawMessage
	Next                                                            string `json:"Members@odata.nextLink"`
}

// branch is a property that leads to parts: a link, a collection, or a list of links or of whole parts.
type branch struct {
	property string
	kind     string // "" if it only holds other parts
	below    []branch
}

// smartStorage leads to the drives that iLO 4 and 5 list nowhere else.
var smartStorage = linked(branch{"SmartStorage", "", linked(
	branch{"ArrayControllers", "controller", smartArray},
	branch{"HostBusAdapters", "controller", smartArray},
)})

var smartArray = linked(branch{"PhysicalDrives", "drive", nil}, branch{"Drives", "drive", nil}, branch{"LogicalDrives", "volume", nil}, branch{"StorageEnclosures", "enclosure", nil})

// linked returns branches that are under a resource's Links.
func linked(below ...branch) []branch { return []branch{{"Links", "", below}} }

var boardBranches = []branch{{"Memory", "memory", nil}, {"Processors", "processor", nil}}

var storageBranches = []branch{
	{"Storage", "storage", []branch{{"Drives", "drive", nil}, {"StorageControllers", "controller", nil}, {"Controllers", "controller", nil}, {"Volumes", "volume", nil}}},
	{"Oem", "", []branch{{"Hpe", "", smartStorage}, {"Hp", "", smartStorage}}},
	{"SimpleStorage", "", []branch{{"Devices", "drive", nil}}},
}

var chassisBranches = []branch{
	{"Drives", "drive", nil},
	{"Power", "", []branch{{"PowerSupplies", "supply", nil}, {"Voltages", kindSensor, nil}, {"Redundancy", "redundancy", nil}}},
	{"Thermal", "", []branch{{"Fans", "fan", nil}, {"Temperatures", kindSensor, nil}, {"Redundancy", "redundancy", nil}}},
	{"PowerSubsystem", "", []branch{{"PowerSupplies", "supply", nil}, {"Batteries", "battery", nil}}},
	{"ThermalSubsystem", "", []branch{{"Fans", "fan", nil}, {"LeakDetection", "", []branch{{"LeakDetectors", "detector", nil}}}}},
	{"Oem", "", []branch{{"Hpe", "", []branch{{"SmartStorageBattery", "battery", nil}}}}},
}

// slowBranches of a chassis can take hundreds of requests.
var slowBranches = []branch{{"NetworkAdapters", "network", nil}, {"Sensors", kindSensor, nil}}

// maxResources stops the walk of a tree that never ends.
const maxResources = 3000

// walk reads a BMC's tree, each resource once.
type walk struct {
	d      *redfish
	read   map[string]json.RawMessage // by path
	parts  []Part
	failed error // ends the walk
	unread error // concerns one resource
}

func (d *redfish) parts(ctx context.Context) ([]Part, error) {
	w := d.walkParts(ctx)
	return w.parts, cmp.Or(w.failed, w.unread)
}

func (d *redfish) walkParts(ctx context.Context) *walk {
	w := &walk{d: d, read: map[string]json.RawMessage{}}
	self, err := d.systemPath(ctx)
	if w.failed = err; err != nil {
		return w
	}

	// Time may run out, so what fails most often comes first: drives, and then supplies and fans.
	system := w.fetch(ctx, self)
	if w.follow(ctx, system, storageBranches); w.failed != nil {
		return w
	}

	var chassis []Part
	var chassisTexts []json.RawMessage
	w.failed = d.eachChassis(ctx, func(c *redfishChassis) error {
		var own component
		text := w.fetch(ctx, c.path)
		if decode(text, &own) == nil && own.Status.State != "Absent" {
			chassis = append(chassis, own.part("chassis"))
			chassisTexts = append(chassisTexts, text)
			w.follow(ctx, text, chassisBranches)
		}
		return w.failed
	})

	w.follow(ctx, system, boardBranches)
	for _, text := range chassisTexts {
		w.follow(ctx, text, slowBranches)
	}
	if !slices.ContainsFunc(w.parts, isFaulty) {
		w.parts = append(w.parts, vendorFaults(system)...)
	}

	explained := conditionOf(w.parts).Health
	for _, p := range chassis {
		w.addWhole(p, explained)
	}
	return w
}

// addWhole adds a part that holds others. Its health is left out if theirs explains it.
func (w *walk) addWhole(p Part, ofContents Health) {
	if isFaulty(p) && p.Detail == "" && ofContents.rank() >= p.Health.rank() {
		p.Health = ""
	}
	w.parts = append(w.parts, p)
}

// fetch returns nil for a resource that is missing or has been read before.
func (w *walk) fetch(ctx context.Context, path string) (text json.RawMessage) {
	key := strings.TrimSuffix(path, "/")
	if _, seen := w.read[key]; seen || w.failed != nil {
		return nil
	}
	if len(w.read) == maxResources {
		w.failed = errEndless
		return nil
	}

	switch _, err := w.d.get(ctx, path, &text); {
	case err == nil, troubleOf(err) == Unsupported:
	case spoilt(err):
		w.unread = err
	default:
		w.failed = err
	}
	w.read[key] = text
	return text
}

// follow visits the branches of one resource.
func (w *walk) follow(ctx context.Context, text json.RawMessage, branches []branch) {
	var properties map[string]json.RawMessage
	if branches == nil || json.Unmarshal(text, &properties) != nil {
		return
	}

	for _, b := range branches {
		earlier := len(w.parts)
		var items []json.RawMessage
		if json.Unmarshal(properties[b.property], &items) != nil {
			items = []json.RawMessage{properties[b.property]}
		}
		for _, item := range items {
			w.visit(ctx, item, b)
		}
		w.mergeRepeats(earlier)
	}
}

// mergeRepeats drops the parts from the given index on that an earlier branch has listed: Redfish
// has an old and a new place for most of them.
func (w *walk) mergeRepeats(from int) {
	earlier := w.parts[:from]
	added := slices.DeleteFunc(w.parts[from:], func(p Part) bool {
		return slices.ContainsFunc(earlier, func(old Part) bool {
			sameKind := old.Kind == p.Kind || p.Kind == kindSensor
			sameName := strings.EqualFold(old.Name, p.Name) || old.listedAs == p.Name
			sameUnit := sameName && (p.Serial == "" || p.Serial == old.Serial)
			sameSerial := (p.listedTwice || old.listedTwice) && p.Serial != "" && p.Serial == old.Serial
			return sameKind && (sameUnit || sameSerial) && old.Health.rank() >= p.Health.rank()
		})
	})
	w.parts = w.parts[:from+len(added)]
}

func (w *walk) visit(ctx context.Context, text json.RawMessage, b branch) {
	var c component
	if decode(text, &c) != nil {
		return
	}
	if isLink := c.Path != "" && c.Name+c.FanName+c.Status.State+c.Status.Health == "" && c.Members == nil; isLink {
		if strings.Contains(c.Path, "#") {
			return
		}
		if text = w.fetch(ctx, c.Path); decode(text, &c) != nil {
			return
		}
	}

	if c.Members != nil {
		all := collection{c.Members, c.Next}
		w.unread = cmp.Or(w.unread, w.d.rest(ctx, &all))
		for _, member := range all.Members {
			w.visit(ctx, member, b)
		}
		return
	}

	first := len(w.parts)
	w.follow(ctx, text, b.below)
	if p := c.part(b.kind); b.kind != "" && p.Name != "" && c.isFitted(b.kind) {
		p.needsPower = p.needsPower || b.property == "Voltages"
		w.addWhole(p, conditionOf(w.parts[first:]).Health)
	}
}

// isFitted reports whether there is a part. Some BMCs call an empty slot critical, or its sensor.
func (c component) isFitted(kind string) bool {
	switch kind {
	case kindSensor:
		return c.Status.State != "Absent" && c.Status.State != "Disabled" && cmp.Or(c.Reading, c.ReadingCelsius, c.ReadingVolts) != nil
	case "redundancy":
		return c.Status.State != "Absent" && c.Status.State != "Disabled"
	}
	return c.Status.State != "Absent"
}

func tidy(text string) string { return strings.TrimSpace(sanitize.Line(text)) }

func (c component) part(kind string) Part {
	p := Part{
		Kind: kind, id: tidy(cmp.Or(c.ID, c.MemberID)), listedAs: tidy(cmp.Or(c.Name, c.FanName, c.ProductName)), Health: healthOf(c.Status.Health),
		Model: tidy(cmp.Or(c.Model, c.PartNumber)), Serial: tidy(c.SerialNumber), Firmware: tidy(cmp.Or(string(c.FirmwareVersion), c.Revision)),
		needsPower: kind == "fan" || c.ReadingType == "Rotational" || c.ReadingType == "Voltage",
	}

	// Many BMCs give all their supplies or drives one name, which then has no number.
	p.Name = cmp.Or(tidy(cmp.Or(c.PhysicalLocation.PartLocation.ServiceLabel, c.DeviceLocator, c.Socket)), p.listedAs)
	if kind != kindSensor && kind != "redundancy" && !strings.ContainsAny(p.Name, "0123456789") && p.Name != p.id {
		p.Name = strings.TrimSpace(p.Name + " " + p.id)
	}

	if place := c.describeLocation(); place != "" {
		p.Name = place
		p.listedTwice = true
	}
	if kind == kindFirmware {
		p.Firmware = tidy(c.Version)
	}
	if isFaulty(p) {
		p.Name = cmp.Or(p.Name, kind)
	}

	switch {
	case c.FailurePredicted:
		p.Health, p.Detail = worse(p.Health, Warning), "failure predicted"
	case c.PhysicalSecurity.IntrusionSensor == "HardwareIntrusion" && isFaulty(p):
		p.Detail = "intrusion"
	case isFaulty(p) && len(c.Status.Conditions) > 0:
		p.Detail = tidy(c.Status.Conditions[0].Message)
	case isFaulty(p) && !slices.Contains(c.DiskDriveStatusReasons, "None"):
		p.Detail = tidy(strings.Join(c.DiskDriveStatusReasons, ", "))
	}
	return p
}

// describeLocation turns HPE's "1I:3:2" into "Port 1I Box 3 Bay 2". It returns "" for other vendors.
func (c component) describeLocation() string {
	if c.LocationFormat == "" {
		return ""
	}

	labels := strings.Split(strings.TrimPrefix(c.LocationFormat, "Controller"), ":")
	values := strings.Split(c.Location, ":")
	if len(labels) == len(values) && len(labels) > 1 {
		for i, label := range labels {
			values[i] = label + " " + values[i]
		}
	}
	return tidy(strings.Join(values, " "))
}

// vendorFaults returns the subsystems that Dell's or HPE's own summary calls faulty. Some of them
// have no standard resource.
func vendorFaults(system json.RawMessage) (parts []Part) {
	var s struct {
		OEM struct {
			Dell struct{ DellSystem map[string]any }
			HPE  struct {
				AggregateHealthStatus map[string]struct{ Status statusOf }
			}
		}
	}
	if decode(system, &s) != nil {
		return nil
	}

	health := map[string]Health{}
	for key, value := range s.OEM.Dell.DellSystem {
		if name, isRollup := strings.CutSuffix(key, "RollupStatus"); isRollup && name != "SystemHealth" && name != "Licensing" {
			health[name] = map[string]Health{"Degraded": Warning, "Error": Critical}[fmt.Sprint(value)]
		}
	}
	for name, of := range s.OEM.HPE.AggregateHealthStatus {
		health[name] = healthOf(of.Status.Health)
	}

	for _, name := range slices.Sorted(maps.Keys(health)) {
		if health[name].Faulty() {
			parts = append(parts, Part{Kind: "subsystem", Name: tidy(name), Health: health[name]})
		}
	}
	return parts
}
