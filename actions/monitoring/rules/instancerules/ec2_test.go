package instancerules

import (
	"testing"

	"ringside/backends/cloud"
	"ringside/backends/fleet"
)

func TestOnlyAmazonsOwnStopIsAProblem(t *testing.T) {
	found := findEC2Trouble(fleet.Cloud{Name: "aws", AWS: "default"}, []cloud.Instance{
		{Name: "db", State: cloud.Stopped, Fault: "Server.InternalError"},
		{Name: "spare", State: cloud.Stopped},
		{Name: "batch", State: cloud.Stopped, Fault: "Server.SpotInstanceShutdown: no capacity"},
		{Name: "mended", State: cloud.Running, Fault: "Server.InternalError"},
	}, "")
	if len(found) != 1 || found[0].Subject.Name != "db" || found[0].Text != "stopped by Amazon: Server.InternalError" {
		t.Errorf("got %+v, want only db, with its cause", found)
	}
}
