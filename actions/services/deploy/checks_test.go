package deploy

import (
	"io"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// newFacts describes a deploy to green on the engine "a", while blue has release 2.
func newFacts(flags []string, more ...*docker.Container) *facts {
	s := fleet.Service{Name: "shop", Engines: []string{"a"}, Traffic: []fleet.Traffic{{Name: "edge"}}, Roles: []fleet.Role{migrate}}
	s.Compose.Service = "web"
	web := &docker.Container{State: docker.Running, Digest: "sha256:2", Labels: map[string]string{fleet.LabelService: s.Name, fleet.LabelColour: "blue", fleet.LabelRun: "2"}}
	reading := deployed.Reading[record.Holdings]{At: time.Now(), Facts: record.Holdings{Containers: append(more, web)}}

	f := &facts{request: request{service: s, whole: s, args: actions.Args{}}, env: &actions.Env{}, colour: fleet.Green, engines: s.Engines}
	f.onEngines = make([]engineFacts, 1)
	f.state = deployed.ServiceOf(s, map[string]deployed.Reading[record.Holdings]{"a": reading}, nil)
	f.state.Live = fleet.Blue
	f.live = deployed.ReleaseOf(web)
	f.release = deployed.Release{Run: "4", Digest: "sha256:3"}
	for _, flag := range flags {
		f.args[flag] = "true"
	}
	return f
}

var migrate = fleet.Role{Name: "migrate", Kind: fleet.Job}

// expectFindings takes them as in "block disk/full, note disk/unknown".
func expectFindings(t *testing.T, name string, findings services.Findings, want string) {
	t.Helper()
	levels := map[actions.Level]string{actions.Note: "note", actions.Warn: "warn", actions.Block: "block"}
	var got []string
	for _, f := range findings {
		got = append(got, levels[f.Level]+" "+f.ID())
	}
	if strings.Join(got, ", ") != want {
		t.Errorf("%s: got %q, want %q", name, got, want)
	}
}

func TestCheckEngines(t *testing.T) {
	for name, c := range map[string]struct {
		engine engineFacts
		want   string
	}{
		"ready":            {},
		"silent":           {engineFacts{err: io.EOF}, "block engine/unread"},
		"external network": {engineFacts{missingNetworks: []string{"proxy"}}, "block network/missing"},
		"external volume":  {engineFacts{missingVolumes: []string{"uploads"}}, "block volume/missing"},
	} {
		f := newFacts(nil)
		c.engine.hasImage = true
		f.onEngines[0] = c.engine
		findings, err := checkEngines(f)
		if err != nil {
			t.Fatal(err)
		}
		expectFindings(t, name, findings, c.want)
	}
}

func TestCheckMigrations(t *testing.T) {
	for name, c := range map[string]struct {
		flags                    []string
		liveHasContract, isOlder bool
		want                     string
	}{
		"ordinary":                {flags: []string{"swap"}},
		"a contract":              {flags: []string{"swap", "contract-migration"}, want: "warn migration/new"},
		"forward from a contract": {flags: []string{"swap"}, liveHasContract: true},
		"back from a contract":    {flags: []string{"swap"}, liveHasContract: true, isOlder: true, want: "block migration/live"},
		"users stay":              {liveHasContract: true, isOlder: true},
	} {
		f := newFacts(c.flags)
		if c.liveHasContract {
			f.state.Blue.Engines[0].Container.Labels[fleet.LabelMigration] = fleet.MigrationContract
		}
		expectFindings(t, name, checkMigrations(f, rolePlan{isOlder: c.isOlder}), c.want)
	}
}

func TestWhetherAJobRuns(t *testing.T) {
	for name, c := range map[string]struct {
		flags []string
		last  docker.Container
		runs  bool
		want  string
	}{
		"never started": {last: docker.Container{State: docker.Created, Digest: "sha256:3"}, runs: true},
		"another image": {last: docker.Container{State: docker.Exited, Digest: "sha256:2"}, runs: true},
		"failed":        {last: docker.Container{State: docker.Exited, ExitCode: 1, Digest: "sha256:3"}, runs: true, want: "warn job/again"},
		"still running": {last: docker.Container{State: docker.Running, Digest: "sha256:3"}, runs: true, want: "block job/running"},
		"skipped":       {flags: []string{"skip-jobs"}, want: "warn job/skipped"},
	} {
		c.last.Labels = map[string]string{fleet.LabelService: "shop", fleet.LabelRun: "3", fleet.LabelRole: "migrate", fleet.LabelRoleKind: string(fleet.Job), fleet.LabelRoleColour: "green"}
		ck := roleCheck{facts: newFacts(c.flags, &c.last)}
		if runs := ck.judgeJob(t.Context(), part{role: migrate}, 0, ""); runs != c.runs {
			t.Errorf("%s: got runs %v, want %v", name, runs, c.runs)
		}
		expectFindings(t, name, ck.Findings, c.want)
	}
}

func TestCheckSiblings(t *testing.T) {
	for host, want := range map[string]string{"web": "warn compose/unreachable", "migrate": "warn compose/unreachable", "db": "", "mail": ""} {
		f := newFacts(nil)
		f.service.Roles = append(f.service.Roles, fleet.Role{Name: "db", Kind: fleet.LongLived})
		f.onEngines[0].web.Addresses = []string{host}
		expectFindings(t, host, checkSiblings(f), want)
	}
}

func TestCheckChangedParts(t *testing.T) {
	for name, c := range map[string]struct {
		live []string
		want string
	}{
		"first release":    {},
		"the same":         {[]string{"", "mailer"}, ""},
		"a new worker":     {[]string{""}, "note differs/parts"},
		"a renamed worker": {[]string{"", "sender"}, "note differs/parts, note differs/parts"},
	} {
		f := newFacts(nil)
		f.service.Roles = []fleet.Role{{Name: "mailer", Kind: fleet.Worker}}
		expectFindings(t, name, checkChangedParts(f, c.live), c.want)
	}
}
