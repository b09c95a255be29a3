package impact

import (
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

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
