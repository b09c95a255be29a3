package lab

import (
	"strings"
	"time"

	"ringside/backends/fleet"
)

// The demo's base images.
const (
	flawedBase = "debian:12.5"
	fixedBase  = "debian:12.9"
)

// demoBases maps the team's images to their bases, by tag or by repository. Images not
// listed are built on fixedBase.
var demoBases = map[string]string{"team/web:1.9.1": flawedBase, "team/web:1.9.0": flawedBase, "team/web:1.8.0": flawedBase, "team/jobs": flawedBase, "team/billing": "eclipse-temurin:21"}

// demoLeftovers are images that no container uses.
var demoLeftovers = map[string][]ImageSpec{
	"tokyo-1":      {{Ref: tokyo + "team/web:1.9.0", Size: 1_900e6, Age: 38 * day}, {Ref: tokyo + "team/web:1.8.0", Size: 1_800e6, Age: 62 * day}},
	"tokyo-2":      {{Ref: tokyo + "team/jobs:2.0.3", Size: 3_100e6, Age: 94 * day}, {Ref: tokyo + "team/billing:5.0.1", Size: 2_600e6, Age: 71 * day}, {Ref: "postgres:15.7", Size: 430e6, Age: 210 * day}},
	"tokyo-test":   {{Ref: "node:22", Size: 820e6, Age: 20 * day}},
	"shanghai-dev": {{Ref: china + "team/api:3.1.7", Size: 900e6, Age: 12 * day, Dangling: true}, {Ref: china + "team/web:1.9.0", Size: 750e6, Age: 30 * day, Dangling: true}},
}

var demoVolumes = map[string][]VolumeSpec{
	"tokyo-1":      {{Name: "db-data", Size: 48_200e6}, {Name: "queue-data", Size: 310e6}, {Name: "cache-data", Size: 90e6}},
	"tokyo-2":      {{Name: "db-data", Size: 21_700e6}, {Name: "billing-db-15", Size: 17_400e6, Age: 210 * day, Labels: map[string]string{"com.docker.compose.project": "billing"}}},
	"tokyo-test":   {{Name: "db-data", Size: 1_200e6}, {Name: digestOf("volume", "ci 1")[7:], Size: 2_300e6, Age: 33 * day}, {Name: digestOf("volume", "ci 2")[7:], Size: 640e6, Age: 9 * day}},
	"shanghai-1":   {{Name: "db-data", Size: 30_500e6}},
	"shanghai-dev": {{Name: digestOf("volume", "dev")[7:], Size: 1_100e6, Age: 15 * day}},
}

// AddStock assigns bases to the demo's images, adds unused images and volumes, and marks
// one base as flawed.
func (l *Lab) AddStock(f *fleet.Fleet) {
	for _, e := range l.engines {
		specs := append([]ImageSpec{}, demoLeftovers[e.opts.Name]...)
		for i := range e.opts.Containers {
			c := &e.opts.Containers[i]
			specs = append(specs, ImageSpec{Ref: c.image(), Age: c.Age + time.Hour})
		}
		for _, spec := range specs {
			if spec.Base = demoBase(spec.Ref); spec.Base != "" {
				e.AddImage(ImageSpec{Ref: spec.Base, Size: 117e6, Age: 240 * day})
			}
			e.AddImage(spec)
		}
		for _, v := range demoVolumes[e.opts.Name] {
			e.AddVolume(v)
		}
	}
	if !l.opts.Healthy {
		fleet.FlawedBases.Set(f, fleet.Base{Name: "CVE-2024-6387", Image: flawedBase, Why: "remote code execution in sshd"})
	}
}

// demoBase returns the base of one of the team's images, or "" for any other image.
func demoBase(ref string) string {
	_, name, ours := strings.Cut(ref, "/team/")
	repository, _, _ := strings.Cut(name, ":")
	for _, key := range []string{name, repository} {
		if base := demoBases["team/"+key]; base != "" {
			return base
		}
	}
	if ours {
		return fixedBase
	}
	return ""
}
