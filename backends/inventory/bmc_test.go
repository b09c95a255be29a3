package inventory

import (
	"testing"

	"ringside/backends/fleet"
)

func TestBMCVariables(t *testing.T) {
	for want, v := range map[BMC]vars{
		{BMC: fleet.BMC{Address: "10.9.0.1"}, User: "oncall"}:         {"oob_ip": "10.9.0.1/24", "ipmi_user": "oncall", "ipmi_password": "x"},
		{BMC: fleet.BMC{Address: "web1-ilo", Port: 6230}}:             {"ilo_host": "{{ inventory_hostname }}-ilo", "inventory_hostname": "web1", "ipmi_port": 6230.0},
		{BMC: fleet.BMC{Address: "2001:db8::1"}}:                      {"bmc_ip": "2001:db8::1"},
		{BMC: fleet.BMC{Address: "b", Port: 8443, Driver: "redfish"}}: {"redfish_address": "https://u:p@b:8443/redfish/v1"},
		{Unreadable: "bmc_address is a template"}:                     {"bmc_address": "{{ net | ipaddr(5) }}"},
		{}: {"ansible_host": "10.0.0.1"},
	} {
		if got := describeBMC(v); got != want {
			t.Errorf("%v: got %+v, want %+v", v, got, want)
		}
	}
}
