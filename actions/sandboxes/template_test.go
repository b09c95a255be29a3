package sandboxes_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/network"

	"ringside/actions"
	plans "ringside/actions/sandboxes"
)

func (w *world) writeTemplate(settings string) {
	w.must(os.WriteFile(filepath.Join(w.dir, "eval.yaml"), []byte("{services: {db: {image: 'team/app:1', "+settings+"}}}"), 0o600))
}

func TestUpNamesVariablesWithAMovedPort(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	b := w.bastion()
	for value, want := range map[string]bool{"A://db:1,B://localhost:9092": true, "http://127.0.0.1/wiki": true, "localhost:90920": false, "db:9092": false, "localhost": false} {
		w.writeTemplate("ports: ['9092:9092', '80:8000'], environment: {URL: '" + value + "'}")
		if got := said(b.planned(plans.UpID).Findings); strings.Contains(got, "URL still refers to host port") != want {
			t.Errorf("%s: want a note: %t, got:\n%s", value, want, got)
		}
	}
}

func TestASecondUpNoticesNewSettings(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.writeTemplate("environment: {A: 1, B: 2}")
	b := w.bastion()
	b.do(plans.UpID)

	for settings, want := range map[string]bool{"environment: [B=2, A=1]": false, "environment: {A: 1, B: 3}": true} {
		w.writeTemplate(settings)
		if got := b.planned(plans.UpID).Findings; actions.HasFinding(got, "sandbox/updated") != want {
			t.Errorf("%s: want a note: %t, got:\n%s", settings, want, said(got))
		}
	}
}

// An update that fails between the old container and the new one is completed by the next up.
func TestAnUpdateIsInterrupted(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.writeTemplate("ports: ['80'], environment: {A: '${A:-1}'}, volumes: [/data]")
	b := w.bastion()
	b.do(plans.UpID, "name", "one", "engine", "a")
	before := b.only()

	end := w.Engine("a").Refuse("POST /volumes/create", 500, "no space left on device", -1)
	update := []string{"name", "one", "set", "A=2", "keep", "5d"}
	contains(t, story(b.start(b.planned(plans.UpID, update...))()), "failed get the new images", "no space left")
	end()
	b.do(plans.UpID, update...)

	after := b.only()
	if !slices.Equal(after.Addresses(), before.Addresses()) || !after.Ends.After(before.Ends) || after.Set != "A=2" || after.Missing() != nil {
		t.Errorf("got %+v, want the address of %+v, a later end and the new value", after, before)
	}
	if got := b.planned(plans.UpID, update...).Findings; actions.HasFinding(got, "sandbox/updated") {
		t.Errorf("a third time: got %s, want no change", said(got))
	}
}

func TestUpFindsAnUnreadableMountInThePlan(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	data := filepath.Join(w.dir, "app", "data")
	w.must(os.Mkdir(filepath.Dir(data), 0o700))
	w.must(os.Mkdir(data, 0))
	if _, err := os.ReadDir(data); err == nil {
		t.Skip("this account can read every directory")
	}
	w.writeTemplate("volumes: ['./app:/app', './app/data:/data']")

	b := w.bastion()
	_, err := b.plan(plans.UpID)
	contains(t, fmt.Sprint(err), "permission denied", "--start-empty")
	contains(t, b.do(plans.UpID, "start-empty", "true"), "/data starts empty")
}

func TestACrashLoopEndsTheWaitForHealth(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.writeTemplate("restart: always")
	b := w.bastion()
	b.do(plans.UpID, "name", "one", "engine", "a")
	steps := b.planned(plans.UpID, "name", "one", "wait-healthy", "true").Steps

	w.Engine("a").CrashLoop("one-db-1", true)
	var err error
	for err == nil { // between two crashes, it counts as running
		err = steps[len(steps)-1].Do(t.Context(), nil)
	}
	contains(t, err.Error(), "db exited with code 1")
}

func TestUpFailsForAContainerThatHasFailed(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.writeTemplate("restart: 'no'")
	b := w.bastion()
	b.do(plans.UpID, "name", "one", "engine", "a")
	steps := b.planned(plans.UpID, "name", "one").Steps

	w.Engine("a").Crash("one-db-1")
	contains(t, fmt.Sprint(steps[len(steps)-1].Do(t.Context(), nil)), "db exited with code 1")
}

func TestUpPassesAContainerThatRecovers(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.writeTemplate("restart: always")
	b := w.bastion()
	b.do(plans.UpID, "name", "one", "engine", "a")
	steps := b.planned(plans.UpID, "name", "one").Steps

	w.Engine("a").Crash("one-db-1")
	w.must(steps[len(steps)-1].Do(t.Context(), nil))
}

func TestABuildWithPrivateFilesNeedsItsKey(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	files := map[string]string{"eval.yaml": "services: {web: {build: .}}", "Dockerfile": "FROM scratch\nCOPY . /www/\n", ".env": "SECRET_KEY=planted1key\n"}
	b := w.bastion()
	for ignored, want := range map[string]bool{"": true, ".env": false} {
		files[".dockerignore"] = ignored
		w.write(files)
		if p := b.planned(plans.UpID); slices.ContainsFunc(p.Findings, p.NeedsKey) != want {
			t.Errorf("ignoring %q: want a warning that needs its key: %t, got:\n%s", ignored, want, said(p.Findings))
		}
	}
}

// Promise (secrets): A sandbox publishes a database only on loopback, unless its template names an address.
func TestADatabaseIsPublishedOnLoopback(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	b := w.bastion()
	for i, c := range []struct{ port, inside, want string }{
		{"6379:6379", "6379/tcp", "127.0.0.1"},
		{"0.0.0.0::6379", "6379/tcp", "0.0.0.0"},
		{"8080", "8080/tcp", "0.0.0.0"},
	} {
		name := fmt.Sprint("box", i)
		w.writeTemplate("ports: ['" + c.port + "']")
		notes := b.do(plans.UpID, "name", name, "engine", "a")

		bindings := inspect(t, w.Engine("a").Address(), name+"-db-1").HostConfig.PortBindings[network.MustParsePort(c.inside)]
		if len(bindings) != 1 || bindings[0].HostIP.String() != c.want {
			t.Errorf("%s: got %v, want the address %s", c.port, bindings, c.want)
		}
		if isNamed := strings.Contains(notes, "only on 127.0.0.1"); isNamed != (c.want == "127.0.0.1") {
			t.Errorf("%s: the plan says:\n%s", c.port, notes)
		}
	}
}
