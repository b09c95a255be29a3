package lab

import (
	"cmp"
	"fmt"
	"maps"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab/cloud"
)

// vms is a series of the demo's instances. If there are several, their names are numbered.
type vms struct {
	n                          int
	name, size, owner, project string
	age, off, left             time.Duration // left is the time until the end date; 0 for none
}

var demoClouds = []struct {
	name, kind, site, environment string
	vms                           []vms
}{
	{"private", cloud.OpenStack, "tokyo", "verification", []vms{
		{6, "ci-runner", "m1.large", "ci", "build", 90 * day, 0, 0},
		{4, "search-eval", "m1.medium", "tanaka", "search", 12 * day, 0, 9 * day},
		{3, "billing-stage", "m1.medium", "mika", "billing", 70 * day, 0, 0},
		{1, "tax-report", "m1.small", "wang", "billing", 40 * day, 3 * day, 2 * day},
		{2, "test", "m1.large", "", "", 210 * day, 0, 0},
	}},
	{"aws-tokyo", cloud.EC2, "tokyo", "production", []vms{
		{6, "edge", "t3.medium", "mika", "shop", 140 * day, 0, 0},
		{4, "thumbnails", "c6i.xlarge", "sato", "shop", 65 * day, 0, 0},
		{1, "bastion", "t3.small", "sato", "", 300 * day, 0, 0},
		{1, "sale-replay", "c6i.xlarge", "tanaka", "shop", 20 * day, 6 * day, 20 * day},
		{4, "loadtest", "m6i.4xlarge", "", "", 34 * day, 0, 0},
	}},
	{"kvm-sha", cloud.KVM, "shanghai", "development", []vms{
		{4, "win-build", "4c-16g", "wang", "build", 180 * day, 0, 0},
		{2, "dns", "1c-2g", "li", "", 400 * day, 0, 0},
		{2, "training", "2c-4g", "li", "", 25 * day, day, 5 * day},
	}},
}

var demoPrices = []fleet.Price{
	{Size: "m6i.4xlarge", PerHour: "0.992 USD"}, {Size: "c6i.xlarge", PerHour: "0.214 USD"}, {Size: "t3.medium", PerHour: "0.0544 USD"}, {Size: "t3.small", PerHour: "0.0272 USD"},
	{Size: "m1.large", PerHour: "0.08 USD"}, {Size: "m1.medium", PerHour: "0.04 USD"}, {Size: "m1.small", PerHour: "0.02 USD"}, {Size: "*", Cloud: "kvm-sha", PerHour: "0.03 USD"},
}

// AddClouds adds two clouds and a hypervisor with forty instances, six of which have no
// owner. The first call starts the simulations.
func (l *Lab) AddClouds(f *fleet.Fleet) error {
	for i, d := range demoClouds[len(l.clouds):] {
		o := cloud.Options{Name: d.name, Kind: d.kind, Site: d.site, Environment: d.environment, Dir: l.opts.Dir, Operator: true}
		if l.opts.Speed > 0 {
			o.Takes = time.Duration(float64(3*time.Second) / l.opts.Speed)
		}
		for _, v := range d.vms {
			if l.opts.Healthy {
				v.owner = cmp.Or(v.owner, "ci")
			}
			for n := range v.n {
				m := cloud.Machine{Name: v.name, Size: v.size, Age: v.age, Off: v.off, Address: fmt.Sprintf("10.%d.0.%d", 64+i, 11+len(o.Machines)),
					Tags: map[string]string{"owner": v.owner, "project": v.project}}
				if v.n > 1 {
					m.Name += fmt.Sprint("-", n+1)
				}
				if v.left > 0 {
					m.Tags["ringside.until"] = time.Now().UTC().Add(v.left).Format(time.DateOnly)
				}
				if v.name == "edge" {
					m.Public = fmt.Sprint("203.0.113.", 20+n)
				}
				maps.DeleteFunc(m.Tags, func(_, value string) bool { return value == "" })
				o.Machines = append(o.Machines, m)
			}
		}
		c, err := cloud.Start(o)
		if err != nil {
			return fmt.Errorf("lab: cloud %s: %w", d.name, err)
		}
		l.clouds = append(l.clouds, c)
		l.faults = append(l.faults, l.toggle("hang/"+d.name, "hang cloud "+d.name, func(on bool) error { c.Set(cloud.Faults{Hang: on}); return nil }))
		if d.kind == cloud.EC2 {
			l.faults = append(l.faults, l.toggle("logout/"+d.name, "end the login to "+d.name, func(on bool) error { c.Set(cloud.Faults{LoggedOut: on}); return nil }))
		}
	}
	var specs []fleet.Cloud
	for _, c := range l.clouds {
		specs = append(specs, c.Spec())
	}
	fleet.Clouds.Set(f, specs...)
	fleet.Prices.Set(f, demoPrices...)
	return nil
}
