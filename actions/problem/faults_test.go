package problem

import "testing"

func TestWhichFaultIncludesWhich(t *testing.T) {
	for _, c := range []struct {
		known, now string
		want       bool
	}{
		{"ssh///unit/app/failed/h1", "ssh///unit/app/crashing/h1", true},
		{"ssh///unit/app/failed/h1", "ssh///unit/app/failed/h2", false},
		{"ssh///unit/app/failed/h1", "ssh///unit/db/failed/h1", false},
		{"ssh///disk/full//h1", "ssh///disk/nearly-full//h1", true},
		{"ssh///disk/full/srv/h1", "ssh///disk/full/srv/data/h1", false},
		{"ssh///disk/nearly-full/srv/h1", "ssh///disk/read-only/srv/h1", false},
		{"ssh///ssh//h1", "bmc/hung/h1", true},
		{"docker/loop/abc", "docker/oom/abc", true},
		{"docker/insecure/e", "docker/unreachable/e", false},
		{"service/up/web", "service/unserved/web", true},
		{"endpoint/web/edge/down", "endpoint/web/edge/status/192.0.2.1:443", true},
		{"endpoint/web/edge/down", "endpoint/web/down", false},
		{"endpoint/web/expiring", "endpoint/web/down", false},
		{"endpoint/web/dead-address", "endpoint/web/down", false},
	} {
		if got := FaultOf(c.known, true).Includes(FaultOf(c.now, true)); got != c.want {
			t.Errorf("%s includes %s: %t, want %t", c.known, c.now, got, c.want)
		}
	}
}

func TestAReleaseThatLeftItsSiteClosedIsAFailureOfTheService(t *testing.T) {
	for severity, want := range map[Severity]bool{Critical: true, Warning: false} {
		if got := (Problem{ID: "service/in-place/shop", Severity: severity}).IsServiceFailure(); got != want {
			t.Errorf("%s: got %t, want %t", severity, got, want)
		}
	}
}
