//go:build linux

package terminal

import (
	"fmt"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/bmc"
	"ringside/backends/lab/swift"
)

// The key on the Swift screen opens a plan, the run writes and deletes an object, and the
// result appears on screen.
func TestATestObjectFromTheScreen(t *testing.T) {
	t.Parallel()
	o := &swift.Options{Name: "objects", Environment: "development", Disks: 2, PartPower: 6, Calm: true}
	for i := range 8 {
		o.Nodes = append(o.Nodes, fmt.Sprintf("sw%03d", i+1))
	}
	l, err := lab.Start(lab.Options{Hosts: bmc.Many(8), Engines: []lab.EngineOptions{}, Swift: o, Seed: 1, Speed: 20})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	s := open(t, write(t, t.TempDir(), string(fleet.Starter(l.Fleet()))), state(t))
	s.See("Attention")
	s.Press("4")
	s.See("every primary disk is up")
	s.Press("H")
	s.See("Policy for the test object", "archive")
	s.Press("down", "enter")
	s.See("write ringside-health-archive/check-", "read it back", "press enter to run")
	confirm(s, "succeeded", "enter close")
	s.Press("esc")
	s.Unsee("enter close")
	s.See("test object", "policy archive: written in")
	if left := l.Swift().Objects("ringside-health-archive"); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
}
