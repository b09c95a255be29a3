//go:build linux

package stored

import (
	"fmt"
	"os"
	"strings"
	"time"

	"ringside/backends/ssh/sshtest"
)

// killed is a run that a release starts, and in which it is killed or pauses.
type killed struct {
	kind, variant string
	shape         func(*world)
	setup         []string     // commands that run to their end first
	history       func(*world) // what the release does first; a new lab gets it from the snapshot
	learn         string       // a listing whose IDs the run records
	line          string
	at            string            // the step in which it is killed, by a word of its name; default the first
	killWhen      func(*world) bool // how far that step must get first
	afterStop     func(*world)      // happens before the state is recorded
	pausedBy      func(*world)      // sets up the trouble at which it pauses, instead of being killed
	left          func(*world)      // does to a new lab what the release did, and a resume must not repeat
	meanwhile     func(*world)      // happens before the resume

	done   func(*world) bool // whether the lab shows the run's effect; nil if it leaves none
	undone func(*world) bool // whether all works as before the run; may be nil
	final  bool              // a rollback leaves the effect in place
	// unsure is set if nothing shows whether the step took place, so a resume must not repeat it.
	unsure bool
	// completion is what a rollback advises, with exit code 3, while a daemon runs the undone configuration.
	completion string

	// older has the releases before the newest whose samples are kept. Their runs are only rolled back.
	older     []string
	isRetired bool // the newest release no longer leaves such a run
}

func (k killed) name() string { return strings.TrimSuffix(k.kind+"-"+k.variant, "-") }

// lists reports whether a listing has a row with all the given values, such as "name=app".
func lists(line string, values ...string) func(*world) bool {
	return func(w *world) bool {
	rows:
		for _, row := range w.rows("", line) {
			for _, v := range values {
				if key, want, _ := strings.Cut(v, "="); fmt.Sprint(row[key]) != want {
					continue rows
				}
			}
			return true
		}
		return false
	}
}

func not(f func(*world) bool) func(*world) bool { return func(w *world) bool { return !f(w) } }

func says(line, text string) func(*world) bool {
	return func(w *world) bool { return strings.Contains(w.run("", line).out, text) }
}

func container(values ...string) func(*world) bool { return lists("containers list", values...) }
func instance(values ...string) func(*world) bool  { return lists("instances list", values...) }
func sandbox(values ...string) func(*world) bool   { return lists("sandbox list", values...) }

func green(services ...string) func(*world) bool {
	return func(w *world) bool {
		for _, s := range services {
			if w.lab.Proxies(s)[0].Live(s+".example") != "be_"+s+"_green" {
				return false
			}
		}
		return true
	}
}

// usersOnGreen reports whether web's green colour has any users.
func usersOnGreen(w *world) bool {
	_, percent := w.lab.Proxies("web")[0].Canary("web.example")
	return percent > 0 || green("web")(w)
}

// workOnGreen reports whether release 2 has the users, a worker and one scheduler.
func workOnGreen(w *world) bool {
	running := map[string]int{}
	for _, start := range w.lab.RoleStarts() {
		if start.Version == "2" && start.To.IsZero() {
			running[start.Role]++
		}
	}
	return green("web")(w) && running["worker"] == 1 && running["cron"] == 1
}

// rebooted reports whether a host has rebooted exactly once.
func rebooted(host string) func(*world) bool {
	return func(w *world) bool {
		sshtest.Until(w.t, host+" to run", w.lab.BMC(host).Running)
		_, boots := w.lab.BMC(host).Booted()
		return boots == 1
	}
}

// maintained reports whether each host has rebooted once, and none is still on hold.
func maintained(w *world) bool {
	for _, h := range w.fleet.Hosts {
		if _, boots := w.lab.BMC(h.Name).Booted(); boots != 1 {
			return false
		}
	}
	return len(w.rows("", "hold list")) == 0
}

// installed reports whether the record of sw121 is complete. A new lab has no installer that a
// resume could wait for.
func installed(w *world) bool {
	record, _ := os.ReadFile(w.stateDir() + "/installs/sw121.json") // it may not exist yet
	return strings.Contains(string(record), `"stage":"done"`)
}

func power(host, want string) func(*world) bool {
	return func(w *world) bool { return strings.EqualFold(w.lab.BMC(host).Power(), want) }
}

func file(host, name, text string) func(*world) bool {
	return func(w *world) bool { return strings.Contains(w.farm.Read(host, name), text) }
}

const (
	yes        = "--yes --reason test "
	containers = "containers list"
)

var (
	up    = []string{"sandbox up ci --name box --owner ops"}
	stuck = []string{"install run storage sw121"}
)

// kinds has every kind of run that a release can start from its command line, except for siteKinds
// and ringChange. The console alone starts image.pull, which has the parameters and steps of
// container.pull. service.promote needs a second run that is alive, and has the parameters of service.abort.
var kinds = []killed{
	{kind: "container.start", shape: engines, learn: containers, line: "containers start off", done: container("name=off", "state=running")},
	{kind: "container.stop", shape: engines, learn: containers, line: "containers stop app", done: container("name=app", "state=exited")},
	{kind: "container.restart", shape: engines, learn: containers, line: "containers restart app", final: true,
		done: func(w *world) bool { return strings.Contains(fmt.Sprint(w.lab.Engine("e").Calls()), "/restart") }},
	{kind: "container.kill", shape: engines, learn: containers, line: "containers kill app", done: container("name=app", "state=exited"), final: true},
	{kind: "container.pause", shape: engines, learn: containers, line: "containers pause app", done: container("name=app", "state=paused")},
	{kind: "container.unpause", shape: engines, learn: containers, line: "containers unpause frozen", done: container("name=frozen", "state=running")},
	{kind: "container.remove", shape: engines, learn: containers, line: "containers remove off", done: not(container("name=off")), final: true},
	{kind: "container.rename", shape: engines, learn: containers, line: "containers rename app other", done: container("name=other")},
	{kind: "container.limits", shape: engines, learn: containers, line: "containers limits app --memory 512m", done: says("containers show app --output json", "536870912")},
	{kind: "container.pull", shape: engines, learn: containers, line: "containers pull app --image team/app:2", done: says("images list --output json", "team/app:2"), final: true},
	{kind: "container.recreate", older: []string{"0.2"}, shape: engines, learn: containers, line: "containers recreate app --image team/app:2 --verify 10ms", at: "rename the new", done: container("name=app", "tag=2")},
	{kind: "container.exec", shape: engines, learn: containers, line: "containers exec app -- true", unsure: true, final: true},
	{kind: "container.custom", shape: withCommand(engines, "container"), learn: containers, line: "do note e/app", unsure: true, final: true},
	{kind: "container.restart", variant: "project", shape: project("running"), learn: containers, line: "projects restart shop", at: "db", done: container("name=shop-app-1", "state=running"), final: true},
	{kind: "container.recreate", variant: "project", shape: project("running"), learn: containers, line: "projects recreate shop --image team/app:2 --verify 10ms", at: "start", done: container("name=shop-app-1", "tag=2")},
	{kind: "container.recreate", variant: "halfway", older: []string{"0.6", "0.8"}, shape: updatable, history: withSnapshot, line: updateShop, at: "start", done: shopRuns("2"), undone: shopRuns("1")},
	{kind: "container.recreate", variant: "files", older: []string{"0.7"}, isRetired: true, shape: wikiWithFiles, history: withSnapshot, line: updateWiki, at: "stop the old", done: isWikiUpdated, undone: isWikiAsBefore},
	{kind: "container.recreate", variant: "uploads", older: []string{"0.8"}, shape: wikiWithFiles, history: withSnapshot, line: updateWiki, at: "stop the old", done: wikiRuns("2", wikiUpload), undone: isWikiAsBefore},
	{kind: "container.rollback", shape: updatable, history: runUpdate, line: "projects rollback shop", done: shopRuns("1"), final: true},
	{kind: "container.start", variant: "paused", shape: project("exited"), learn: containers, line: "projects start shop", pausedBy: crashBystander, afterStop: mendBystander, done: container("name=shop-app-1", "state=running")},
	{kind: "engines.prune-cache", shape: engines, line: "engines prune-cache e", final: true,
		done: func(w *world) bool { return strings.Contains(fmt.Sprint(w.lab.Engine("e").Calls()), "/build/prune") }},
	{kind: "image.remove", shape: engines, line: "images remove team/unused:1", done: not(says("images list --output json", "team/unused")), final: true},
	{kind: "image.prune", shape: engines, line: "images prune --all", done: not(says("images list --output json", "team/unused")), final: true},
	{kind: "volume.remove", shape: engines, line: "volumes remove spare", done: not(says("volumes list --output json", "spare")), final: true},
	{kind: "volume.prune", shape: engines, line: "volumes prune --all --named", done: not(says("volumes list --output json", "spare")), final: true},

	{kind: "power.on", shape: bmcs, line: "power on sw003", done: power("sw003", "on")},
	{kind: "power.off", shape: bmcs, line: "power off sw[001-002] --wave 1", at: "sw002", done: power("sw002", "off")},
	{kind: "power.force", shape: bmcs, line: "power force sw001", done: power("sw001", "off")},
	{kind: "power.cycle", shape: bmcs, line: "power cycle sw001", unsure: true, final: true},
	{kind: "power.reset", shape: bmcs, line: "power reset sw001", unsure: true, final: true},
	{kind: "power.restart", shape: bmcs, line: "power restart sw001", unsure: true, final: true},
	{kind: "power.boot", shape: bmcs, line: "power boot sw001 --device pxe --always", done: says("power info sw001 --output json", "pxe")},
	{kind: "power.identify", shape: bmcs, line: "power identify sw001"},
	{kind: "power.clear-sel", shape: eventLog, line: "power clear-sel sw001", final: true, done: func(w *world) bool { return len(w.rows("", "power sel sw001")) <= 1 }},
	{kind: "power.restore-policy", shape: bmcs, line: "power restore-policy sw001 --policy off", done: lists("power info sw001", "restore_policy=off")},
	{kind: "power.media", shape: redfish, line: "power media sw001 --image http://192.0.2.1/a.iso --boot", final: true,
		done: func(w *world) bool {
			sshtest.Until(w.t, "sw001 to run", w.lab.BMC("sw001").Running)
			from, _ := w.lab.BMC("sw001").Booted()
			return from == "cdrom"
		}},
	{kind: "power.pin", shape: factoryCertificate, line: "power pin sw001", done: isTrusted},
	{kind: "power.reset-bmc", shape: bmcs, line: "power reset-bmc sw001", unsure: true, final: true},

	{kind: "service.deploy", shape: services, learn: containers, line: "deploy web 2", at: "stop", done: lists("services show web", "colour=green", "version=2", "state=running")},
	{kind: "service.deploy", variant: "swap", older: []string{"0.8"}, shape: services, learn: containers, line: "deploy web 2 --swap", at: "keep", done: green("web")},
	deployInWatch,
	{kind: "service.swap", older: []string{"0.1", "0.8"}, shape: services, learn: containers, line: "swap web", at: "watch", done: green("web")},
	{kind: "service.swap", variant: "canary", shape: visited, learn: containers, line: "swap web --canary 25,50,100", at: "compare", left: startCanary, done: usersOnGreen},
	{kind: "service.abort", shape: abandonedCanary, line: "services abort web", left: startCanary, done: not(usersOnGreen), final: true},
	{kind: "service.deploy", variant: "job", shape: roles, learn: containers, line: "deploy web 2 --swap", at: "run the job", unsure: true, done: workOnGreen},
	{kind: "service.deploy", variant: "roles", shape: roles, learn: containers, line: "deploy web 2 --swap --skip-jobs", at: "start the singletons", done: workOnGreen},
	{kind: "service.deploy", variant: "adoption", shape: composed, learn: containers, line: "deploy web 2 --swap", at: "switch", done: green("web")},
	{kind: "service.deploy", variant: "compose", shape: releasedByCompose, learn: containers, line: "deploy web --swap", at: "switch", done: green("web")},
	{kind: "service.custom", shape: withCommand(services, "service"), line: "do note web", unsure: true, final: true},
	{kind: "service.exec", shape: services, learn: containers, line: "services exec web -- true", unsure: true, final: true},
	{kind: "service.rollback", shape: services, learn: containers, line: "rollback web", at: "switch", done: green("web")},
	{kind: "service.retire", shape: services, learn: containers, line: "retire web", at: "stop", done: not(container("name=web-green")), final: true},
	{kind: "service.settle", shape: unsaved, line: "services settle web", done: lists("services list", "service=web", "settled=true"), final: true},
	{kind: "build.run", shape: builds, line: "build web --image-tag 7", done: lists("builds list", "build=web", "state=built")},
	{kind: "build.rebuild", shape: builds, learn: containers, line: "build rebuild web api --image-tag 7", done: green("web", "api")},

	{kind: "sync.run", shape: registries, line: "sync run tyo-sha --repository team/worker", done: says("registry tags shanghai/team/worker", "0.9.0")},
	{kind: "tag.copy", shape: registries, line: "registry copy tokyo/team/web:1.8.0 stable", done: says("registry tags tokyo/team/web", "stable")},
	{kind: "tag.delete", shape: registries, line: "registry delete shanghai/team/web:1.7.4", done: not(says("registry tags shanghai/team/web", "1.7.4"))},

	{kind: "swift.probe", shape: cluster, line: "swift probe objects", at: "read"},
	{kind: "swift.replace", shape: brokenDisk, line: "swift replace sw001/d1 --every 50ms", at: "new disk", meanwhile: newDisk},

	{kind: "hosts.run", shape: shells, line: "hosts run h1 -- echo ran >>out", done: file("h1", "out", "ran"), final: true},
	{kind: "hosts.copy", older: []string{"0.2"}, shape: shells, line: "hosts copy h1 motd FARM/h1/motd", done: file("h1", "motd", "hello")},
	{kind: "hosts.stamp", shape: shells, line: "hosts stamp h1", done: file("h1", "etc/ringside/marker", "host=h1")},
	{kind: "changes.preview", shape: shells, line: "apply c --dry-run"},
	{kind: "changes.apply", older: []string{"0.2", "0.8"}, shape: shells, setup: []string{"apply c --dry-run"}, line: "apply c h1", completion: "units restart h1/d", done: file("h1", "etc/d.conf", "8")},
	{kind: "changes.apply", variant: "playbook", older: []string{"0.4", "0.8"}, shape: playbook, setup: []string{"apply c --dry-run"}, line: "apply c h1",
		killWhen: attemptHas("pid"), afterStop: saveHost, left: loadHost, done: file("h1", "etc/d.conf", "8")},
	{kind: "hosts.maintain", shape: rebooting, line: "hosts maintain sw[001-002]", at: "reboot", done: maintained, final: true},
	{kind: "hosts.maintain", variant: "depooled", older: []string{"0.7", "0.8"}, shape: rebooting, line: maintainInPool, at: "reboot", left: depoolFirstHost, done: isMaintainedInPool, undone: isPoolWhole, final: true},
	{kind: "hosts.reboot", shape: rebooting, line: "hosts reboot sw001", left: rebootFirstHost, done: rebooted("sw001"), final: true},
	{kind: "hosts.reboot", variant: "paused", shape: rebooting, line: "hosts reboot sw[001-002] --wave 1", pausedBy: holdSecondHost, left: rebootFirstHost, meanwhile: releaseSecondHost, done: maintained, final: true},
	{kind: "hosts.recover", shape: bmcs, line: "hosts recover sw001 --wait 0", done: rebooted("sw001"), final: true},
	{kind: "hosts.custom", shape: withCommand(bmcs, "host"), line: "do note sw001", unsure: true, final: true},
	{kind: "units.start", shape: shells, setup: []string{"units stop h1/d"}, line: "units start h1/d", done: lists("units list h1", "unit=d", "state=running"), final: true},
	{kind: "units.reload", shape: shells, line: "units reload h1/d", done: file("h1", "d.log", "reload"), final: true},
	{kind: "units.restart", shape: shells, line: "units restart h1/d", done: file("h1", "d.log", "restart"), final: true},
	{kind: "units.stop", shape: shells, line: "units stop h1/d", done: file("h1", "d.log", "stop"), final: true},

	{kind: "install.run", shape: installs, line: "install run storage sw121", killWhen: installed, done: lists("install show sw121", "state=tested"), final: true},
	{kind: "install.run", variant: "reinstall", shape: twoInstalls, setup: []string{installBoth}, line: reinstallBoth,
		pausedBy: holdSecondInstall, meanwhile: releaseSecondInstall, done: hasReinstalledOnlySecond, undone: isSecondUntouched, final: true},
	{kind: "install.retry", shape: failingTests, setup: stuck, line: "install retry sw121", meanwhile: passingTests, done: lists("install show sw121", "state=tested"), final: true},
	{kind: "install.skip", shape: failingTests, setup: stuck, line: "install skip sw121", final: true},
	{kind: "install.aside", shape: failingTests, setup: stuck, line: "install aside sw121", done: lists("install show sw121", "state=set aside")},

	{kind: "instance.start", shape: clouds, learn: "instances list", line: "instances start off", done: instance("name=off", "state=running")},
	{kind: "instance.stop", shape: clouds, learn: "instances list", line: "instances stop vm", done: instance("name=vm", "state=stopped")},
	{kind: "instance.reboot", shape: clouds, learn: "instances list", line: "instances reboot vm", unsure: true, final: true},
	{kind: "instance.force", shape: clouds, learn: "instances list", line: "instances force vm", done: instance("name=vm", "state=stopped")},
	{kind: "instance.reset", shape: clouds, learn: "instances list", line: "instances reset vm", unsure: true, final: true},
	{kind: "instance.delete", shape: clouds, learn: "instances list", line: "instances delete off", done: not(instance("name=off")), final: true},
	{kind: "instance.assign", shape: clouds, learn: "instances list", line: "instances assign vm --owner qa", done: instance("name=vm", "owner=qa")},
	{kind: "instance.extend", shape: clouds, learn: "instances list", line: "instances extend vm --until 2099-12-31", done: says("instances list --output json", "2099-12-31")},
	{kind: "instance.tag", shape: clouds, learn: "instances list", line: "instances tag vm --set project=shop", done: instance("name=vm", "project=shop")},

	{kind: "sandbox.up", shape: sandboxes, line: up[0], at: "create", done: sandbox("name=box", "state=running")},
	{kind: "sandbox.up", variant: "cloud", shape: cloudSandboxes, line: upInCloud, at: "create", done: sandbox("name=box", "state=running")},
	{kind: "sandbox.extend", shape: sandboxes, setup: up, learn: "sandbox list", line: "sandbox extend box --for 3d", done: func(w *world) bool {
		ends, _ := time.Parse(time.RFC3339, fmt.Sprint(w.rows("", "sandbox list")[0]["ends"]))
		return time.Until(ends) > 48*time.Hour
	}},
	{kind: "sandbox.done", shape: sandboxes, setup: up, learn: "sandbox list", line: "sandbox done box", done: sandbox("state=done")},
	{kind: "sandbox.sleep", shape: sandboxes, setup: up, learn: "sandbox list", line: "sandbox sleep box", done: sandbox("state=asleep")},
	{kind: "sandbox.wake", shape: sandboxes, setup: append(up[:1:1], "sandbox sleep box"), learn: "sandbox list", line: "sandbox wake box", done: sandbox("state=running")},
	{kind: "sandbox.drop", shape: sandboxes, setup: up, learn: "sandbox list", line: "sandbox drop box", done: not(sandbox("name=box")), final: true},
	{kind: "sandbox.reap", shape: sandboxes, setup: append(up[:1:1], "sandbox done box"), learn: "sandbox list", line: "sandbox reap", done: not(sandbox("name=box")), final: true},
}
