package bmc

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/bougou/go-ipmi/pkg/types"
)

func TestSensorsNameTheirPart(t *testing.T) {
	cache := &sdrCache{names: map[sensorKey]string{}}
	for _, record := range []*types.SDRCompact{
		{IDStringBytes: []byte("Drive "), SensorNumber: 10, ShareCount: 3, IDStringInstanceModifierOffset: 15},
		{IDStringBytes: []byte("Cable"), SensorNumber: 12},
		{IDStringBytes: []byte("DIMM"), SensorNumber: 254, ShareCount: 9, IDStringInstanceModifierType: 1, IDStringInstanceModifierOffset: 25},
		{IDStringBytes: []byte("Status"), SensorNumber: 1, SensorEntityID: 3, SensorEntityInstance: 1},
		{IDStringBytes: []byte("Status"), SensorNumber: 2, SensorEntityID: 10, SensorEntityInstance: 2},
	} {
		cache.add(&types.SDR{Compact: record})
	}
	cache.dropCovered()
	cache.addPlaces()

	got := ""
	for _, r := range cache.sensors {
		got += fmt.Sprintf("%d %s; ", r.key.number, cache.names[r.key])
	}
	if want := "10 Drive 15; 11 Drive 16; 12 Cable; 254 DIMM Z; 255 DIMM AA; 1 Status (processor 1); 2 Status (power supply 2); "; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSmartStorageAndTheFirmwareList(t *testing.T) {
	t.Parallel()
	f := newServer(t)
	f.system(object{"Oem": object{"Hpe": object{"Links": object{"SmartStorage": linkTo("/redfish/smart")}}}})
	f.with(func() {
		f.tree["/redfish/v1/"].(object)["UpdateService"] = linkTo("/redfish/update")
		maps.Copy(f.tree, object{
			"/redfish/smart": `{"Links": {"ArrayControllers": {"Members": [{"Links": {"PhysicalDrives": {"@odata.id": "/redfish/disks"}}}]}}}`,
			"/redfish/disks": `{"Members": [{"Name": "Drive", "Location": "1I:3:2", "LocationFormat": "ControllerPort:Box:Bay", "SerialNumber": "S9",
				"FirmwareVersion": {"Current": {"VersionString": "HPD1"}}, "Status": {"Health": "Critical"}}]}`,
			"/redfish/update": `{"FirmwareInventory": {"Members": [{"Id": "Previous-1", "Name": "NIC", "Version": "1"},
				{"Id": "2", "Name": "NIC - 00:00:5E:00:53:01", "Version": "2"}, {"Id": "3", "Name": "NIC - 00:00:5E:00:53:02", "Version": "2"}]}}`,
		})
	})
	parts, err := f.controller(t).Inventory(soon(t))
	must(t, err)

	got := ""
	for _, p := range parts {
		if isFaulty(p) || p.Kind == kindFirmware {
			got += fmt.Sprintf("%s/%s/%s; ", p.Label(), p.Serial, p.Firmware)
		}
	}
	if want := "drive Port 1I Box 3 Bay 2/S9/HPD1; firmware NIC//2; "; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestMediaByVendor(t *testing.T) {
	t.Parallel()
	importAction := object{"Oem": object{"#OemManager.ImportSystemConfiguration": object{"target": "/redfish/import"}}}
	for _, c := range []struct {
		vendor, slots      string
		attributes         object
		wantSlot, wantBoot string
	}{
		{"HPE", "1 2", nil, "1", `"Cd"`},
		{"Supermicro", "CD1", nil, "CD1", `"UsbCd"`},
		{"Lenovo", "RDOC1 EXT1", nil, "EXT1", `"Cd"`},
		{"Dell Inc.", "2 1", object{dellFirstDevice: "Normal"}, "1", `FirstBootDevice":"VCD-DVD"`},
		{"Dell Inc.", "CD", nil, "CD", "ServerBoot.1#FirstBootDevice"},
	} {
		f := newFake(t, true)
		f.system(object{"Manufacturer": c.vendor, "Links": object{"ManagedBy": []any{linkTo("/redfish/bmc")}},
			"Boot": object{"BootSourceOverrideTarget": "None", "BootSourceOverrideTarget@Redfish.AllowableValues": []string{"Cd", "UsbCd"}}})
		f.with(func() {
			var slots []any
			for name := range strings.FieldsSeq(c.slots) {
				slots = append(slots, linkTo("/redfish/media/"+name))
				f.tree["/redfish/media/"+name] = object{"MediaTypes": []string{"CD"}}
			}
			f.tree["/redfish/media"] = object{"Members": slots}
			f.tree["/redfish/bmc"] = object{"VirtualMedia": linkTo("/redfish/media"), "Actions": importAction}
			f.tree["/redfish/bmc/Attributes"] = object{"Attributes": c.attributes}
		})

		controller := f.controller(t)
		must(t, controller.SetMedia(soon(t), "http://192.0.2.1/a.iso"))
		_, err := controller.SetImageBoot(soon(t), Boot{Device: CDROM})
		must(t, err)
		if sent := fmt.Sprint(f.seen("P")); !strings.Contains(sent, "/media/"+c.wantSlot) || !strings.Contains(sent, c.wantBoot) {
			t.Errorf("%s: sent %s, want slot %s and %s", c.vendor, sent, c.wantSlot, c.wantBoot)
		}
	}
}
