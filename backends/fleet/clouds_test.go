package fleet

import (
	"fmt"
	"strings"
	"testing"
)

func TestCloudsAndPricesAreChecked(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`clouds: [{name: a, aws: p}]` + "\n" + `prices: [{size: "t3.*", cloud: a, per_hour: 0.5 USD}]`: "<nil>",

		`clouds: [{name: a}]`:                                     "exactly one of",
		`clouds: [{name: a, openstack: p, socket: /s}]`:           "does not apply",
		`clouds: [{name: a, aws: p, endpoint: "ec2.example"}]`:    "plain URL",
		`clouds: [{name: a, libvirt: "qemu+ssh://h/system"}]`:     "local URI",
		`clouds: [{name: a, libvirt: "qemu:///system", host: h}]`: "no host",
		`prices: [{size: a, per_hour: $3}]`:                       "must be a number",
		`prices: [{size: a, per_hour: 3 USD, cloud: b}]`:          "no cloud",
	} {
		if _, err := Parse("ringside.yaml", []byte(text)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
}
