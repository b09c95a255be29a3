//go:build linux

package stored

import (
	"encoding/json"
	"os"

	"ringside/backends/fleet"
	"ringside/backends/lab/cloud"
)

const (
	upInCloud   = "sandbox up small --name box --owner qa --purpose trial --keep 2d"
	machineFile = "state/ringside/machine.json"
)

func cloudSandboxes(w *world) {
	clouds(w)
	w.names["instance"] = w.cloud.Servers()[0].ID
	fleet.Templates.Set(w.fleet, fleet.Template{Name: "small", Cloud: "private", Image: "debian-13", Size: "m1.small", Price: 1})
}

// saveMachine adds the sandbox's instance to the state. Its tags hold the lease.
func saveMachine(w *world) {
	servers := w.cloud.Servers()
	box := servers[len(servers)-1]
	w.names["instance"] = box.ID

	w.cloud.Edit(box.Name, func(m *cloud.Machine) {
		text, err := json.Marshal(map[string]any{"Name": m.Name, "Tags": m.Tags})
		w.must(err)
		w.write(machineFile, string(text))
	})
}

// managesCloudSandbox turns the instance vm into the saved one, and follows its lease to the end.
func managesCloudSandbox(w *world) {
	text, err := os.ReadFile(w.path(machineFile))
	w.must(err)
	w.cloud.Edit("vm", func(m *cloud.Machine) {
		m.Tags = nil
		w.must(json.Unmarshal(text, m))
	})

	w.succeed("", "sandbox reap")
	if !sandbox("name=box", "owner=qa", "purpose=trial", "state=running")(w) {
		w.t.Fatalf("got %v, want qa's sandbox box, running", w.rows("", "sandbox list"))
	}

	for _, line := range []string{"sandbox extend box --for 1d", "sandbox done box", "sandbox reap"} {
		w.succeed("", line)
	}
	if left := w.rows("", "instances list"); len(left) != 1 || left[0]["name"] != "off" {
		w.t.Errorf("the instances are %v, want only off", left)
	}
}
