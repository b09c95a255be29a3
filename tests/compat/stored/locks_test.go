//go:build linux

package stored

import (
	"os"
	"slices"
	"strings"
	"time"

	"ringside/backends/lab"
	"ringside/backends/ssh/sshtest"
	"ringside/views/cli"
)

const (
	claimPrefix = "ringside-claim-"
	webLock     = "ringside-lock-web"
	lockImage   = "ringside-lock:1"
)

// deployInWatch has moved the users to release 2. It is killed at once, in a watch that lasts.
var deployInWatch = killed{
	kind:      "service.deploy",
	variant:   "in-watch",
	older:     []string{"0.8"},
	shape:     func(w *world) { lockableServices(w); w.fleet.Services[0].Verify = 10 * time.Second },
	history:   withSnapshot,
	line:      "deploy web 2 --swap",
	at:        "watch",
	left:      sendUsersToGreen,
	meanwhile: protectsLastGoodRelease,
	done:      green("web"),
	undone:    lists("services show web", "colour=blue", "version=1", "state=running"),
}

func lockableServices(w *world) {
	pulled(services)(w)
	w.lab.Engine("e").AddImage(lab.ImageSpec{Ref: lockImage})
}

func (w *world) listClaims() []engineObject {
	var s snapshot
	w.callEngine("GET", "/volumes", nil, &s)
	return slices.DeleteFunc(s.Volumes, func(v engineObject) bool { return !strings.HasPrefix(v.Name, claimPrefix) })
}

func sendUsersToGreen(w *world) {
	sshtest.Until(w.t, "a healthy release 2", func() bool { return lists("services show web", "colour=green", "health=healthy")(w) })

	proxy := w.lab.Proxies("web")[0]
	w.must(os.WriteFile(proxy.MapFile(), []byte("web.example be_web_green\n"), 0o600))
	w.must(proxy.Reload())
}

func protectsLastGoodRelease(w *world) {
	if r := w.run("", "retire web --dry-run --output json"); !strings.Contains(r.out, "hold/unproven") {
		w.t.Errorf("retiring blue: %+v, want the finding hold/unproven", r)
	}
}

// leaveClaim kills a deploy that has run for long enough to store a claim.
func leaveClaim(w *world) {
	deploy := deployInWatch
	deploy.killWhen = func(w *world) bool { return len(w.listClaims()) > 0 }
	deploy.killInStep(w)
	w.saveSnapshot()
}

// ageLock makes web's lock ten minutes old, since a new one needs no claim.
func (w *world) ageLock() {
	var lock struct {
		Config struct{ Labels map[string]string }
	}
	w.callEngine("GET", "/containers/"+webLock+"/json", nil, &lock)

	e := w.lab.Engine("e")
	e.Remove(webLock)
	e.Add(lab.ContainerSpec{Name: webLock, Image: lockImage, State: "created", Labels: lock.Config.Labels, Age: 10 * time.Minute})
}

// renewClaim does what the release does while it is alive, and returns the new claim's volume.
func (w *world) renewClaim() string {
	claim := w.listClaims()[0]
	claim.Name += "-renewed"
	claim.Labels[recordLabel] = timestamp.ReplaceAllString(claim.Labels[recordLabel], time.Now().UTC().Format(time.RFC3339))
	w.callEngine("POST", "/volumes/create", claim, nil)
	return claim.Name
}

// obeysClaim checks that the release's run keeps another machine out for just as long as it renews its claim.
func obeysClaim(w *world) {
	sendUsersToGreen(w)
	w.ageLock()

	w.elsewhere(func() {
		renewed := w.renewClaim()
		if r := w.run("", yes+"deploy web 3 --swap"); r.code != cli.ExitBlocked || !strings.Contains(r.out+r.err, "locked by") {
			w.t.Fatalf("a deploy beside the live run: %+v, want it blocked by the lock", r)
		}

		w.callEngine("DELETE", "/volumes/"+renewed, nil, nil)
		if r := w.succeed("", "rollback web"); green("web")(w) {
			w.t.Errorf("a rollback after the run's death: %+v, want the users on blue", r)
		}
	})

	if slices.ContainsFunc(w.readEngine().Containers, func(c savedContainer) bool { return c.Name == webLock }) {
		w.t.Errorf("%s is still there, want it removed", webLock)
	}
}

// obeysHolds checks that the holds on a service and on its engine each block a deploy until they are removed.
func obeysHolds(w *world) {
	for _, held := range []string{"web", "e"} {
		if r := w.run("", "deploy web 2 --swap --dry-run --output json"); r.code != cli.ExitBlocked || !strings.Contains(r.out, "repairing-"+held) {
			w.t.Errorf("a deploy: %+v, want it blocked by the hold on %s", r, held)
		}
		w.succeed("", "hold remove "+held)
	}

	if r := w.succeed("", "deploy web 2 --swap"); !green("web")(w) {
		w.t.Errorf("a deploy without holds: %+v, want the users on green", r)
	}
}
