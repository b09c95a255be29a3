//go:build unix

package swap_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/lab"
)

// liveTwo is a service with roles and a database, on which release 2 has replaced "good".
type liveTwo struct {
	*rig
	t    *testing.T
	lab  *lab.Lab
	args actions.Args // of the next deploy
}

const mountsAndSecrets = `    depends_on: [db]
    volumes: ["./app.conf:/opt:ro"]
    env_file: app.env
`

func startLiveTwo(t *testing.T) *liveTwo {
	o := roleOptions(shape{proxies: 1, verify: 50 * time.Millisecond, compose: mountsAndSecrets}, fleet.Role{Name: "db", Kind: fleet.LongLived, Engine: "tokyo-2"})
	o.Engines[1].Images = []string{"postgres:16.4"}
	l, _, r := roleLab(t, o, nil)
	x := &liveTwo{rig: r, t: t, lab: l, args: release("2", "start-missing")}
	x.write("app.conf", "workers 4")
	x.write("app.env", "API_TOKEN=first-value")

	r.done(t, "service.deploy", release("good", "start-missing"))
	r.done(t, "service.deploy", x.args)
	return x
}

func (x *liveTwo) path(name string) string {
	return filepath.Join(filepath.Dir(x.s.Compose.File), name)
}

func (x *liveTwo) write(name, text string) {
	x.must(os.WriteFile(x.path(name), []byte(text), 0o644))
}

func (x *liveTwo) must(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

func (x *liveTwo) plan() (*actions.Plan, error) {
	return x.reg.Build(x.t.Context(), x.env, "service.deploy", []fleet.Target{x.s.Target()}, x.args)
}

func (x *liveTwo) expectNothingToDo() {
	x.t.Helper()
	p, err := x.plan()
	if err == nil {
		x.t.Fatalf("got a plan, want nothing to do:\n%s", said(p.Findings))
	}
	if !errors.Is(err, actions.ErrNothingToDo) || !strings.Contains(err.Error(), "containers restart web") {
		x.t.Fatalf("got %v, want nothing to do, and how to restart", err)
	}
}

// nameOf returns a container of the live release on tokyo-2. The web role is "web".
func (x *liveTwo) nameOf(role string) string {
	st := x.look(x.t)
	for _, c := range st.LiveContainers(role) {
		if c.Engine == "tokyo-2" {
			return c.Name
		}
	}
	x.t.Fatalf("tokyo-2 has no %s", role)
	return ""
}

// Promise (way back): A deploy of the release that is already live changes nothing, so a rollback still returns to the previous release.
func TestDeployingTheLiveReleaseChangesNothing(t *testing.T) {
	t.Parallel()
	x := startLiveTwo(t)
	x.expectNothingToDo()

	x.rig = x.withNewLedger(t)
	x.expectNothingToDo()
	work(t, x.lab, "good 2", all("2"))

	x.done(t, "service.rollback", nil)
	x.expectReleases(t, "good", "2")
}

func TestTheLockOfAnEndedRunIsNoReasonToDeploy(t *testing.T) {
	t.Parallel()
	x := startLiveTwo(t)
	st := x.look(t)
	ended := st.Colour(st.Live).Record().Run
	x.lab.Engine("tokyo-1").Add(lab.ContainerSpec{Name: "ringside-lock-web", Labels: map[string]string{fleet.LabelLock: "web", fleet.LabelRun: ended}})
	x.expectNothingToDo()
}

func TestReasonsToDeployTheLiveReleaseAgain(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(x *liveTwo)
		says   string // "" if the release is another one
	}{
		"@live":                {func(x *liveTwo) { x.args = release("@live") }, "you asked for that"},
		"no swap":              {func(x *liveTwo) { x.args = actions.Args{"image": "2"} }, "a later swap"},
		"a contract migration": {func(x *liveTwo) { x.args = release("2", "contract-migration") }, "without its contract migration"},
		"a secret's value":     {func(x *liveTwo) { x.write("app.env", "API_TOKEN=second-value") }, ""},
		"a mounted file":       {func(x *liveTwo) { x.write("app.conf", "workers 8") }, ""},
		"a file's mode":        {func(x *liveTwo) { x.must(os.Chmod(x.path("app.conf"), 0o600)) }, ""},
		"a log limit":          {func(x *liveTwo) { x.fleet.Services[0].LogLimit = 30 }, ""},
		"a moved tag":          {func(x *liveTwo) { x.lab.Push("team/web:2") }, ""},
		"a due job": {func(x *liveTwo) {
			x.done(x.t, "service.deploy", release("3", "skip-jobs"))
			x.args = release("3", "skip-jobs")
			x.expectNothingToDo()
			x.args = release("3")
		}, "the job migrate is due"},
		"a missing worker":       {func(x *liveTwo) { x.lab.Engine("tokyo-2").Remove(x.nameOf("worker")) }, "worker has no container on tokyo-2"},
		"a stopped worker":       {func(x *liveTwo) { x.lab.Engine("tokyo-2").SetRunning(x.nameOf("worker"), false) }, "exited"},
		"a missing container":    {func(x *liveTwo) { x.lab.Engine("tokyo-2").Remove(x.nameOf("web")) }, "tokyo-2 does not have it"},
		"a stopped database":     {func(x *liveTwo) { x.lab.Engine("tokyo-2").SetRunning("web-db-1", false) }, "db does not run"},
		"an unhealthy database":  {func(x *liveTwo) { x.lab.Engine("tokyo-2").SetHealth("web-db-1", "unhealthy") }, "web-db-1 is unhealthy"},
		"an unhealthy container": {func(x *liveTwo) { x.lab.Engine("tokyo-2").SetHealth(x.nameOf("web"), "unhealthy") }, "is unhealthy"},
		"a failing page":         {func(x *liveTwo) { x.fleet.Services[0].Gate.Status = 204 }, "does not answer at"},
		"a silent server":        {func(x *liveTwo) { x.lab.Engine("tokyo-1").Stop() }, ""},
		"a drained server": {func(x *liveTwo) {
			st := x.look(x.t)
			x.must(x.world.Proxies("web")[0].Drain(x.t.Context(), st.Live, st.Proxies[0].View.Side(st.Live).Servers[0].Name))
		}, "in the proxy"},
		"another run's lock": {func(x *liveTwo) {
			x.lab.Engine("tokyo-1").Add(lab.ContainerSpec{Name: "ringside-lock-web", Labels: map[string]string{fleet.LabelLock: "web", fleet.LabelRun: "other"}})
		}, "another run has locked"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := startLiveTwo(t)
			x.expectNothingToDo()

			c.change(x)
			p, err := x.plan()
			if err != nil {
				t.Fatalf("got %v, want a plan", err)
			}
			givesReason := func(f actions.Finding) bool { return f.ID() == "rollback/same" && strings.Contains(f.Text, c.says) }
			if c.says != "" && !slices.ContainsFunc(p.Findings, givesReason) {
				t.Errorf("got\n%s\nwant rollback/same with %q", said(p.Findings), c.says)
			}
		})
	}
}

func TestALiveReleaseReachesTheServerThatWasLeftOut(t *testing.T) {
	t.Parallel()
	l, _, r := roleLab(t, shape{proxies: 1, verify: 50 * time.Millisecond}.options(), nil)
	x := &liveTwo{rig: r, t: t, lab: l, args: actions.Args{"image": "2", "swap": "true", "without": "tokyo-2"}}
	r.done(t, "service.deploy", x.args)

	x.args = release("2")
	r.done(t, "service.deploy", x.args)
	x.nameOf("web")
	x.expectNothingToDo()
}

func TestAnUnprovenReleaseIsDeployedAgainIfItsFilesHaveChanged(t *testing.T) {
	t.Parallel()
	o := roleOptions(shape{proxies: 1, verify: 50 * time.Millisecond, compose: "    volumes: [\"./app.conf:/opt:ro\"]\n"})
	l, dir, r := roleLab(t, o, nil)
	x := &liveTwo{rig: r, t: t, lab: l}
	x.write("app.conf", "workers 4")
	r.done(t, "service.deploy", release("good"))
	killBefore(t, dir, r, "service.deploy", "watch")

	next := r.withNewLedger(t)
	creates := func() bool {
		return slices.ContainsFunc(next.build(t, "service.deploy", release("2")).Steps, func(s actions.Step) bool { return s.Key == "create" })
	}
	if creates() {
		t.Error("the same release gets new containers, want only its watch")
	}
	x.write("app.conf", "workers 8")
	if !creates() {
		t.Error("a release with another file only ends the swap, want new containers")
	}
}
