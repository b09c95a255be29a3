package simulation

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"ringside/backends/lab/cloud"
)

const anyInstance = "{private/vm1|private/vm1|private/vm2|private/vm1 private/vm2|twin}"

func init() {
	addAnnex("cloud", startCloud, map[string]string{
		"instance.start":  "instances start " + anyInstance,
		"instance.stop":   "instances stop " + anyInstance,
		"instance.reboot": "instances reboot " + anyInstance,
		"instance.force":  "instances force " + anyInstance,
		"instance.reset":  "instances reset " + anyInstance,
		"instance.delete": "instances delete " + anyInstance,
		"instance.assign": "instances assign private/vm1 --owner aoi",
		"instance.extend": "instances extend private/vm1 --until 2041-01-01",
		"instance.tag":    "instances tag private/vm2 --set project=shop",
	}, theme{[]string{"instance.", "instance.delete", "instance.delete", "instance.stop"}, "instance:private/vm1", "", []int{4},
		[]string{"{silent|slow} private", "heal", "cut-list", "replace vm1", "clocks-jump", "wait {2s|20s}"}})
}

// openStack is a cloud. Two of its instances are called twin, and a list that is cut short has one.
type openStack struct {
	w     *world
	cloud *cloud.Cloud
}

func startCloud(w *world) annex {
	c, err := cloud.Start(cloud.Options{Name: "private", Kind: cloud.OpenStack, Dir: w.root, Takes: 3 * time.Second, Page: 2, Machines: []cloud.Machine{
		{Name: "twin", Age: time.Hour, Cell: true}, {Name: "vm1", Age: time.Hour, Volumes: []string{"data"}}, {Name: "vm2", Age: time.Hour, Off: time.Minute}, {Name: "twin", Age: time.Hour}}})
	must(err)
	login, err := os.ReadFile(c.Spec().File)
	must(err)
	found := regexp.MustCompile(`http://([^/]+)/.* password: (\w+)`).FindStringSubmatch(string(login))
	w.servers[found[1]], w.secrets = [2]string{"private", found[1]}, append(w.secrets, found[2])
	return &openStack{w: w, cloud: c}
}

func (o *openStack) settings() settings {
	return settings{sections: "clouds:\n  - {name: private, openstack: private, file: cloud-private}\n"}
}

func (o *openStack) repair() { o.cloud.Set(cloud.Faults{}) }
func (o *openStack) close()  { o.cloud.Close() }
func (o *openStack) look()   {}

func (o *openStack) accident(verb, object string) bool {
	switch verb {
	case "cut-list":
		o.cloud.Set(cloud.Faults{CellDown: true})
	case "replace":
		o.cloud.Replace(object)
		delete(o.w.holds, "private/"+object) // a hold is on the instance, not on its name
		delete(o.w.touches, "private/"+object)
	default:
		return false
	}
	return true
}

func (o *openStack) requested(p *process, server, request string) bool {
	if server != "private" {
		return false
	}
	for _, s := range o.cloud.Servers() {
		if !strings.Contains(request, s.ID) || s.State == "deleted" {
			continue
		}
		if o.w.changes(p, "private/"+s.Name); p.run == nil {
			continue
		}
		if s.Created.After(p.run.first.started) && !strings.Contains(p.run.plans, s.ID) {
			o.w.fail("destroyed", "%v changed a %s that was created after its plan", p, s.Name)
		}
		if s.Name == "twin" && strings.HasPrefix(request, "DELETE") && !p.overrides() && !p.run.first.overrides() && o.twins() > 1 {
			o.w.fail("destroyed", "%v deleted one of two instances with that name", p)
		}
	}
	return true
}

func (o *openStack) twins() int {
	return len(slices.DeleteFunc(o.cloud.Servers(), func(s cloud.Server) bool { return s.Name != "twin" || s.State == "deleted" }))
}

func (o *openStack) succeeded(p *process, claim func(bool, string, ...any)) bool {
	want := map[string]string{"instance.start": "running", "instance.stop": "stopped", "instance.delete": "deleted"}[p.run.kind]
	for _, s := range o.cloud.Servers() {
		if want != "" && s.State != "deleted" && p.has(fmt.Sprint("private/", s.Name)) {
			claim(s.State == want, "%s is %s", s.Name, s.State)
		}
	}
	return p.family() == "instance"
}
