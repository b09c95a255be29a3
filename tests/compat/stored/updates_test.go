//go:build linux

package stored

import (
	"strings"
	"time"

	"ringside/backends/lab"
)

// updatable has the project shop, and the image to which it is updated.
func updatable(w *world) {
	engines(w)
	for _, part := range []string{"db", "app"} {
		w.lab.Engine("e").Add(lab.ContainerSpec{Name: "shop-" + part + "-1", Image: "team/app:1", Project: "shop", Service: part,
			Labels: map[string]string{"com.docker.compose.config-hash": "1"}})
	}
	w.callEngine("POST", "/images/create?fromImage=team/app&tag=2", nil, nil)
}

const updateShop = "projects recreate shop --image team/app:2 --verify 10ms --keep 2d"

func countKept(w *world) (kept int) {
	for _, c := range w.readEngine().Containers {
		if strings.Contains(c.Name, "-old-") {
			kept++
		}
	}
	return kept
}

func rollsUpdateBack(w *world) {
	r := w.succeed("", "runs rollback "+w.rows("", "runs list")[0]["id"].(string))
	for _, name := range []string{"shop-app-1", "shop-db-1"} {
		if !container("name="+name, "tag=1", "state=running", "project=shop")(w) {
			w.t.Errorf("the rollback: %+v, want %s running on tag 1, and in its project", r, name)
		}
	}
}

// expiresKept checks that the old containers stay for the two days that the release gave them. Those of
// a release before 0.9 stay until somebody removes them, and the plan says so.
func expiresKept(w *world) {
	afterTwoDays := 0
	isOlder := !strings.Contains(w.t.Name(), "/"+newest+"/")
	if isOlder {
		afterTwoDays = 2
	}

	for day, want := range []int{2, afterTwoDays} {
		w.ageRuns(25 * time.Hour)
		r := w.succeed("", "projects recreate shop --verify 10ms")
		if got := countKept(w); got != want {
			w.t.Fatalf("%d old containers are left, want %d: %+v", got, want, r)
		}
		if isOlder && day == 1 && !strings.Contains(r.out+r.err, "ringside containers remove") {
			w.t.Errorf("got %+v, want the command that removes them", r)
		}
	}
}

func (w *world) ageRuns(by time.Duration) {
	db := w.openLedger()
	w.exec(db, "UPDATE runs SET created = created - ?1, ended = ended - ?1", by)
	w.must(db.Close())
}

func runUpdate(w *world) {
	w.succeed(*binary, updateShop)
	withSnapshot(w)
}

// withSnapshot records the engine as the killed run leaves it.
func withSnapshot(w *world) { w.beforeCapture = w.saveSnapshot }

func shopRuns(tag string) func(*world) bool {
	return func(w *world) bool {
		return container("name=shop-app-1", "tag="+tag, "state=running")(w) && container("name=shop-db-1", "tag="+tag, "state=running")(w)
	}
}
