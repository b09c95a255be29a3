package impact

import (
	"errors"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/reading/readingtest"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

func TestHostLoss(t *testing.T) {
	running := &docker.Facts{Containers: []*docker.Container{{Name: "a", State: docker.Running}, {Name: "d", State: docker.Paused}, {Name: "c", State: docker.Restarting}, {Name: "b", State: docker.Running}, {Name: "x", State: docker.Exited}}}
	for name, tt := range map[string]struct {
		readings []fleet.Reading
		want     string
	}{
		"runs":            {[]fleet.Reading{{At: readingtest.Noon, Facts: running}}, "runs 4 containers on engine e1: a, b, c and 1 more"},
		"one":             {[]fleet.Reading{{At: readingtest.Noon, Facts: &docker.Facts{Containers: running.Containers[:1]}}}, "runs 1 container on engine e1: a"},
		"idle":            {[]fleet.Reading{{At: readingtest.Noon, Facts: &docker.Facts{}}}, ""},
		"silent":          {nil, "runs engine e1, which does not answer: its containers are unknown"},
		"silent since":    {[]fleet.Reading{{At: readingtest.Ago(time.Minute), Facts: running}, {At: readingtest.Noon, Err: errors.New("EOF")}}, "ran 4 containers on engine e1 when last seen; the engine does not answer now: a, b, c and 1 more"},
		"idle and silent": {[]fleet.Reading{{At: readingtest.Ago(time.Minute), Facts: &docker.Facts{}}, {At: readingtest.Noon, Err: errors.New("EOF")}}, "runs engine e1, which does not answer; it had no running containers when last seen"},
	} {
		store := watch.NewStore()
		for _, r := range tt.readings {
			r.Source = "docker/e1"
			store.Put(r)
		}
		f := &fleet.Fleet{Engines: []fleet.Engine{{Name: "e1", Host: "sw001"}, {Name: "e2", Host: "sw009"}, {Name: "e3", Address: "ssh://sw010"}}, Hosts: []fleet.Host{{Name: "sw010"}}}
		got := ""
		for _, l := range HostLoss(f, store.State(), []string{"sw001", "sw002"}, readingtest.Noon) {
			got += l.Text
			if l.Level != "warn" || !strings.HasPrefix(l.ID, "containers/") || l.Subject != "sw001" {
				t.Errorf("%s: %+v", name, l)
			}
		}
		if got != tt.want {
			t.Errorf("%s: %q, want %q", name, got, tt.want)
		}
	}
}

func TestJobsThatComeAndGoAreNoNews(t *testing.T) {
	f := &fleet.Fleet{Engines: []fleet.Engine{{Name: "e1", Host: "h1"}}}
	findings := func(containers ...*docker.Container) []actions.Finding {
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: "docker/e1", At: time.Now(), Facts: &docker.Facts{Containers: containers}})
		return GuardAnswer(HostLoss(f, store.State(), []string{"h1"}, time.Now()), nil).Findings
	}
	web, db := &docker.Container{Name: "web", State: docker.Running}, &docker.Container{Name: "db", State: docker.Running}
	job := &docker.Container{Name: "backup", State: docker.Running, Fleeting: true}

	for name, c := range map[string]struct {
		shown, now []actions.Finding
		news       int
	}{
		"a job beside a server":  {findings(web), findings(web, job), 0},
		"a job on an empty host": {findings(), findings(job), 0},
		"a server beside a job":  {findings(job), findings(job, db), 1},
		"a second server":        {findings(web), findings(web, db), 1},
	} {
		if news := (&actions.Plan{Findings: c.shown}).Consent(time.Now()).Beyond(c.now); len(news) != c.news {
			t.Errorf("%s: got %v, want %d findings", name, news, c.news)
		}
	}
}

func TestAScratchContainerIsNoNewLoss(t *testing.T) {
	for name, want := range map[string]bool{"ringside-scratch-blog-files": true, "blog-web-1": false} {
		if got := isJob(&docker.Container{Name: name}); got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
