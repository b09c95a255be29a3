package deploy

import (
	"os/exec"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/fleet"
)

// After a squash merge, no pull brings the live commit back.
func TestALiveCommitThatTheRepositoryLacksNamesTheWayOn(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	commitIn(t, dir)

	st := deployed.Service{Service: fleet.Service{Name: "shop", Environment: "production", Compose: fleet.Compose{File: dir}}, Live: fleet.Blue}
	st.Blue.Engines = []deployed.EngineColour{{Record: &record.Release{Run: "1", Origin: record.Origin{Commit: strings.Repeat("a", 40)}}}}
	var found services.Findings
	JudgeCheckout(t.Context(), &found, st, deployed.Release{}, nil)

	if len(found) != 1 || found[0].Level != actions.Warn {
		t.Fatalf("got %v, want one warning", found)
	}
	for _, want := range []string{"commit aaaaaaa is not in this repository", "--accept differs/older-commit"} {
		if got := found[0].Text; !strings.Contains(got, want) {
			t.Errorf("got %q, want %q in it", got, want)
		}
	}
}

// commitIn makes the directory a checkout, and returns a new commit.
func commitIn(t *testing.T, dir string) string {
	t.Helper()
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git is not installed")
	}

	var out []byte
	for _, line := range []string{"init -q", "-c user.name=test -c user.email=test@example.org -c commit.gpgsign=false commit -q --allow-empty -m work", "rev-parse HEAD"} {
		var err error
		if out, err = exec.Command("git", append([]string{"-C", dir}, strings.Fields(line)...)...).CombinedOutput(); err != nil {
			t.Fatalf("git %s: %v: %s", line, err, out)
		}
	}
	return strings.TrimSpace(string(out))
}

func TestOnlyARebuildInProductionWarnsOfOtherCommits(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	live := commitIn(t, dir)
	commitIn(t, dir)

	for c, want := range map[struct{ environment, rebuilds string }]actions.Level{
		{"production", "true"}: actions.Warn,
		{"production", ""}:     actions.Note,
		{"staging", "true"}:    actions.Note,
	} {
		st := deployed.Service{Service: fleet.Service{Name: "shop", Environment: c.environment, Compose: fleet.Compose{File: dir}}, Live: fleet.Blue}
		st.Blue.Engines = []deployed.EngineColour{{Record: &record.Release{Run: "1", Origin: record.Origin{Commit: live}}}}
		var found services.Findings
		JudgeCheckout(t.Context(), &found, st, deployed.Release{}, actions.Args{services.ArgRebuild: c.rebuilds})
		if len(found) != 1 || found[0].Level != want {
			t.Errorf("%+v: got %v, want one finding of the level %v", c, found, want)
		}
	}
}

func TestDroppingALiveCommitWarnsWhetherOrNotItWasFetched(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	base := commitIn(t, dir)
	hotfix := commitIn(t, dir)
	for _, line := range []string{"checkout -q --detach " + base, "-c user.name=test -c user.email=test@example.org -c commit.gpgsign=false commit -q --allow-empty -m other"} {
		if out, err := exec.Command("git", append([]string{"-C", dir}, strings.Fields(line)...)...).CombinedOutput(); err != nil {
			t.Fatalf("git %s: %v: %s", line, err, out)
		}
	}

	for environment, want := range map[string]string{"production": "warn differs/older-commit", "staging": "note differs/commit"} {
		for name, live := range map[string]string{"fetched": hotfix, "not fetched": strings.Repeat("a", 40)} {
			st := deployed.Service{Service: fleet.Service{Name: "shop", Environment: environment, Compose: fleet.Compose{File: dir}}, Live: fleet.Blue}
			st.Blue.Engines = []deployed.EngineColour{{Record: &record.Release{Run: "1", Origin: record.Origin{Commit: live}}}}
			var found services.Findings
			JudgeCheckout(t.Context(), &found, st, deployed.Release{}, nil)
			expectFindings(t, environment+", "+name, found, want)
		}
	}
}

func TestAPlanNamesTheCommitsThatItAddsOrDrops(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	older := commitIn(t, dir)
	newer := commitIn(t, dir)

	st := deployed.Service{Service: fleet.Service{Name: "shop", Compose: fleet.Compose{File: dir}}, Live: fleet.Blue}
	st.History.Releases = []record.Release{
		{Run: "2", Version: "b", Origin: record.Origin{Commit: newer}},
		{Run: "1", Version: "a", Origin: record.Origin{Commit: older}},
	}
	for _, c := range []struct {
		live        int
		image, want string
	}{
		{1, deployed.ComposeImage, "adds 1 commit"},
		{1, "b", "adds 1 commit"},
		{0, "a", "drops 1 live commit"},
	} {
		st.Blue.Engines = []deployed.EngineColour{{Record: &st.History.Releases[c.live]}}
		asked := request{service: st.Service, args: actions.Args{"image": c.image}}
		_, found := checkCommit(t.Context(), &facts{request: asked, state: st, release: deployed.Release{Version: c.image}})

		want := c.want + " (" + newer[:7] + ` "work")`
		if len(found) != 1 || found[0].Level != actions.Note || !strings.HasSuffix(found[0].Text, want) {
			t.Errorf("%s: got %v, want a note that ends with %s", c.image, found, want)
		}
	}
}
