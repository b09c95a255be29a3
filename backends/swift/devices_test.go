package swift

import "testing"

func TestExpectedComparesPeers(t *testing.T) {
	o := &Overview{}
	add := func(count int, used int64, in ...Member) *DeviceView {
		for range count {
			o.Devices = append(o.Devices, &DeviceView{State: DeviceOK, In: in, Usage: &Usage{Mounted: true, Size: 10000, Used: used}})
		}
		return o.Devices[len(o.Devices)-1]
	}
	objects, accounts := Member{Ring: "object", Kind: Object, Weight: 10}, Member{Ring: "account", Kind: Account, Weight: 100}
	hdd, ssd, fresh := add(8, 7000, objects), add(4, 2000, accounts), add(1, 100, accounts, objects)
	alone := add(1, 5, Member{Ring: "object-1", Kind: Object, Weight: 10})
	o.expect()
	if hdd.Expected != 7000 || ssd.Expected != 2000 || fresh.Expected != 7000 || alone.Expected != 0 || ssd.Filling() || !fresh.Filling() {
		t.Error(hdd.Expected, ssd.Expected, fresh.Expected, alone.Expected)
	}
}
