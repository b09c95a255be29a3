package problem

import (
	"strings"
	"testing"
)

// The spellings are those that releases have stored.
func TestAnIDIsReadAsItWasMade(t *testing.T) {
	for want, parts := range map[ID]ParsedID{
		"docker/loop/3f2a":                   {Docker, CrashLoop, "3f2a", ""},
		"bmc/hung/together/sw001":            {BMC, HostHung, "together/sw001", ""},
		"service/proxy/shop/edge":            {Services, ProxySilent, "shop/edge", ""},
		"ssh///ssh//web1":                    {SSH, HostSilent, "web1", ""},
		"ssh///unit/nginx/failed/web1":       {SSH, HostUnit, "web1", "nginx/failed"},
		"ssh///disk/full/var/lib/web1":       {SSH, HostDisk, "web1", "full/var/lib"},
		"ssh/jump/ops@gate":                  {SSH, JumpFails, "ops@gate", ""},
		"swift/objects/quorum":               {Swift, BelowQuorum, "objects", ""},
		"swift/objects/disk/d1/10.0.0.1":     {Swift, SwiftDiskFailed, "objects", "d1/10.0.0.1"},
		"endpoint/shop.example/api/unread":   {Endpoints, SiteUnprobed, "shop.example/api", ""},
		"endpoint/shop:8443/down/[::1]:8443": {Endpoints, "endpoint/down", "shop:8443", "[::1]:8443"},
		"changes/ntp/failed":                 {Changes, ChangeFailed, "ntp", ""},
		"instances/node-down/kvm1":           {Instances, ComputeNodeDown, "kvm1", ""},
		"instances/aws/impaired/i-1":         {Instances, "instances/impaired", "aws", "i-1"},
		"builds/base":                        {Builds, BuildTrouble, "base", ""},
	} {
		if got := parts.Symptom.Of(parts.Subject, strings.Fields(parts.Detail)...); got != want {
			t.Errorf("%+v is spelled %q, want %q", parts, got, want)
		}
		if got := want.Parse(); got != parts {
			t.Errorf("%s is read as %+v, want %+v", want, got, parts)
		}
	}
}

func TestANameIsNeverTakenForASymptom(t *testing.T) {
	for id, symptom := range map[ID]Symptom{
		"swift/silent/clock/10.0.0.1": NodeSilent,
		"endpoint/shop/unread/down":   SiteUnprobed,
		"ssh///disk/full/unit/x/web1": HostUnit,
		"bmc/unasked-on/sw001":        UnexpectedlyOff,
		"":                            HostSilent,
	} {
		if id.Has(symptom) {
			t.Errorf("%q is taken for %s", id, symptom)
		}
	}
}
