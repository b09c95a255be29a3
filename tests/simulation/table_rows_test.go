package simulation

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// row says how the table plays an action.
type row struct {
	setup []string // events before the plan
	line  string   // a + is a space within a word

	firstWave string        // the key or the target of the steps after which the run waits, or is killed
	queues    bool          // it has no waves, but its hosts wait for their turns
	remaining string        // plans the work after those steps; default: line
	reverse   string        // plans the work of a rollback; default: the rollback itself
	settles   time.Duration // between the run and its rollback

	hold      string // the argument of "hold add"
	replace   string // a kind and a name; see replaceTarget
	neighbour string // an event
	rival     string // a command; default: line
	lateRival string // one that the old run's locks do not keep out; default: rival
	leftOut   string // matches the requests to a target that a new plan leaves out; see leavesOut

	recordsOnly bool // it changes only Ringside's records, so a step that starts counts as a change

	lacks    reasons // why a cell cannot exist
	harmless reasons // why a new plan shows no block; the cell is played to check that
}

// with returns a row that takes from r whatever more leaves open.
func (r row) with(more row) row {
	return row{
		setup:       slices.Concat(r.setup, more.setup),
		line:        cmp.Or(more.line, r.line),
		firstWave:   cmp.Or(more.firstWave, r.firstWave),
		queues:      more.queues || r.queues,
		leftOut:     cmp.Or(more.leftOut, r.leftOut),
		lateRival:   cmp.Or(more.lateRival, r.lateRival),
		remaining:   cmp.Or(more.remaining, r.remaining),
		reverse:     cmp.Or(more.reverse, r.reverse),
		settles:     cmp.Or(more.settles, r.settles),
		hold:        cmp.Or(more.hold, r.hold),
		replace:     cmp.Or(more.replace, r.replace),
		neighbour:   cmp.Or(more.neighbour, r.neighbour),
		rival:       cmp.Or(more.rival, r.rival),
		recordsOnly: more.recordsOnly || r.recordsOnly,
		lacks:       mergeReasons(r.lacks, more.lacks),
		harmless:    mergeReasons(r.harmless, more.harmless),
	}
}

func mergeReasons(one, other reasons) reasons {
	all := reasons{}
	maps.Copy(all, one)
	maps.Copy(all, other)
	return all
}

func (r row) after(events ...string) row { return r.with(row{setup: events}) }

func (r row) without(why string, cells ...string) row {
	for _, key := range cells {
		r = r.with(row{lacks: reasons{key: why}})
	}
	return r
}

func (r row) unblocked(why string, cells ...string) row {
	for _, key := range cells {
		r = r.with(row{harmless: reasons{key: why}})
	}
	return r
}

func (r row) final() row { return r.without(noUndo, atRollback) }
func (r row) gentle() row {
	return r.without(nothingDown, failedNeighbour).without(lockedOut, "waves/rival")
}

func (r row) inOneWave() row {
	r.firstWave, r.remaining = "", ""
	return r.without(oneWave, betweenWaves)
}

// Reasons that many rows share. checkReasons verifies the first two.
const (
	oneWave     = "its steps are all in one wave"
	noUndo      = "it cannot be undone"
	nothingDown = "it takes nothing down that a neighbour stands in for"
	onlyRecords = "the rollback of a finished run changes only Ringside's records"
	lockedOut   = "its locks keep other runs from its targets, and it depends on no others"
	leavesOut   = "a new plan leaves the target out, or waits for it, and the old one must too"
	onlyOnce    = "only the process that planned it runs the command"
	proxiesOnly = "it changes only proxies, and keeps users on the live colour"
	wayBack     = "nothing but a block may delay users' way back"
	anyMachine  = "it harms no machine, and has to work on a BMC that is in doubt"
	noApproval  = "no approval rule applies to it"
)

const sandboxUp = "sandbox up eval --name trial --engine e2"

// onNodes acts on the storage nodes s1 and then s2. Data is unreadable once three nodes are down.
func onNodes(command string) row {
	return row{setup: []string{"add storage"}, line: command + " s1 s2", firstWave: "s1", remaining: command + " s2",
		hold: "s2", replace: "system s2", neighbour: "lose-disks s5 s6", rival: "power identify s2", lateRival: "power off s5"}
}

// onThisMachine is for the user's own commands, which the lab does not see.
var onThisMachine = row{recordsOnly: true}.inOneWave().final()

func onPower(command string) row {
	return onNodes("power " + command + " --wave 1").with(row{setup: []string{"list-machine s2"}, replace: "machine s2"})
}

func onUnits(verb string) row {
	return onNodes("").with(row{line: "units " + verb + " s1/swiftd s2/swiftd", remaining: "units " + verb + " s2/swiftd"}).final()
}

// onContainer acts on one of the two containers that have a production service's users.
func onContainer(verb, flags string) row {
	const target = "e1/web-blue-2"
	return row{setup: []string{"production"}, line: "containers " + verb + " " + target + " " + flags,
		hold: target, replace: "container " + target, neighbour: "crash e2/web-blue-2", rival: "containers limits " + target + " --cpus 3"}.inOneWave()
}

func onDatabase(line string) row {
	return row{line: line, hold: "e1/db", replace: "container e1/db", rival: "containers limits e1/db --cpus 3"}.gentle()
}

func onService(line, firstWave string) row {
	return row{line: line, firstWave: firstWave, hold: "e2", replace: "idle-colour", neighbour: "stop-engine e2", rival: "deploy web 4"}.
		unblocked(wayBack, "rollback/neighbour")
}

// onData acts on a service with a volume. The hold is on the container that has it, and not on the service.
func onData(command string) row {
	return row{setup: []string{"add data"}, line: "services " + command,
		hold: "e1/" + store, replace: "container e1/" + store, rival: "deploy web 4"}.gentle()
}

// inPlace acts on a service with that strategy. From closing the site to the end of the watch, nothing may pause it.
func inPlace(line string) row {
	return row{setup: []string{"add in-place"}, line: line, hold: "e2", replace: "release", rival: "deploy shop 3 --swap"}.gentle().
		without("its lock keeps other releases out", "waves/replaced")
}

const closedSite = "it has the site closed from its first step on"

func onCanary(verb string) row {
	return row{setup: []string{"add canary", "ben$ ringside swap web # meanwhile 1", "wait 4s"}, line: "services " + verb + " web",
		hold: "e2", neighbour: "stop-engine e2"}.
		without("its one change is in its first wave", betweenWaves).
		without("it only signals the running swap, which has the containers", replacedTarget)
}

func onStock(line, kind, target string) row {
	return row{line: line, hold: kind + ":" + target, replace: kind + " " + target}.final().gentle().inOneWave()
}

func onPull(line string) row {
	return row{setup: []string{"publish postgres:16.3"}, line: line, hold: "e1"}.final().gentle().inOneWave().
		without("it fetches whatever the tag names by then", replacedTarget)
}

func onInstance(verb, name, flags string) row {
	target := "private/" + name
	return row{setup: []string{"add cloud"}, line: "instances " + verb + " " + target + " " + flags,
		hold: "instance:" + target, replace: "instance " + name, rival: "instances tag " + target + " --set team=ops"}.gentle().inOneWave()
}

func onSandbox(command string) row {
	return row{setup: []string{"aoi$ ringside " + sandboxUp}, line: "sandbox " + command,
		hold: "sandbox:trial", replace: "sandbox", rival: "sandbox drop trial"}.gentle().inOneWave()
}

func onTags(line, tag string) row {
	return row{setup: []string{"add registries"}, line: line, replace: "tag " + tag, rival: "registry copy near/team/app:latest --to " + tag}.gentle().inOneWave().
		without("a tag or a sync cannot be put on hold", newHold)
}

func onInstall(command string) row {
	return row{line: "install " + command, hold: "n1", replace: "machine n1", rival: "power identify n1"}.gentle().inOneWave()
}

// onQueue installs n1, while n2 waits for its turn.
func onQueue(command string) row {
	return row{line: "install " + command + " n1 n2 --wave 1", queues: true, leftOut: `^n2 `, remaining: "install " + command + " n2",
		hold: "n2", replace: "machine n2", rival: "power identify n2"}.gentle().final().unblocked(leavesOut, "waves/hold")
}

// rows has a row for each action. A key such as "stop:hosts.run" is one more for that action.
var rows = map[string]row{
	"power.on": onPower("on").after("cut s1", "cut s2").with(row{reverse: "power off s1 s2", settles: 15 * time.Second}).
		without(nothingDown, "prompt/neighbour", "approval/neighbour", "waves/neighbour", "resume/neighbour").without(lockedOut, "waves/rival"),
	"power.off":            onPower("off").with(row{reverse: "power on s1 s2"}).without(nothingDown, "rollback/neighbour"),
	"power.force":          onPower("force").with(row{reverse: "power on s1 s2"}).without(nothingDown, "rollback/neighbour"),
	"power.cycle":          onPower("cycle").final(),
	"power.reset":          onPower("reset").final(),
	"power.restart":        onPower("restart").final(),
	"power.media":          onPower("media --image http://192.0.2.1/a.iso").gentle(),
	"power.boot":           onPower("boot --device pxe").gentle(),
	"power.identify":       onPower("identify").gentle().with(row{rival: "power reset-bmc s2"}).without(anyMachine, replacedTarget),
	"power.pin":            row{}.without("it changes only a local file, and the simulated BMCs need no pin", gaps...),
	"power.clear-sel":      onPower("clear-sel").gentle().final(),
	"power.restore-policy": onPower("restore-policy --policy on").gentle(),
	"power.reset-bmc":      onPower("reset-bmc").gentle().final().without(anyMachine, replacedTarget),

	"hosts.run":      onNodes("hosts run --parallel 1 --command touch").gentle().final(),
	"stop:hosts.run": onNodes("hosts run --parallel 1 --command systemctl+stop+swiftd").final(),
	"hosts.copy":     onNodes("hosts copy --parallel 1 --from record_test.go --to /etc/motd").gentle(),
	"hosts.reboot":   onNodes("hosts reboot --wave 1").final(),
	"hosts.recover": row{setup: []string{"add storage", "list-machine s2", "cut s2"}, line: "hosts recover s2 --wait 0",
		hold: "s2", replace: "machine s2", rival: "power identify s2"}.gentle().inOneWave(),
	"hosts.stamp": onNodes("hosts stamp").after("unstamp s1", "unstamp s2").gentle().inOneWave(),
	"hosts.maintain": row{setup: []string{"add maintenance"}, line: maintain, firstWave: "m1", remaining: "hosts maintain m2",
		hold: "m2", replace: "system m2", neighbour: "cut m4", rival: "power identify m2", leftOut: `^m2 ssh reboot`}.
		unblocked(leavesOut, newHold, failedNeighbour, anotherRun).without(onlyRecords, atRollback),

	"hosts.custom":     onNodes("do ticket").with(onThisMachine).gentle().without("the command gets only the host's name and addresses", replacedTarget),
	"container.custom": onDatabase("do dump e1/db").with(onThisMachine),
	"service.custom":   row{line: "do purge web", hold: "e2", rival: "deploy web 4"}.with(onThisMachine).gentle().without("a service is only its name", replacedTarget),

	"changes.preview": row{}.without("it changes nothing: it is the dry run of changes.apply, and that row plays it", gaps...),
	"changes.apply":   onNodes("apply timeouts").with(row{leftOut: `^s2 `}).unblocked(leavesOut, newHold).without("its rollback restores files, and restarts nothing", "rollback/neighbour"),
	"units.start":     onUnits("start").after("stop-daemon s1", "stop-daemon s2").gentle(),
	"units.stop":      onUnits("stop"),
	"units.restart":   onUnits("restart"),
	"units.reload":    onUnits("reload").gentle(),

	"rings.add":    withoutBuilders,
	"rings.drain":  withoutBuilders,
	"rings.remove": withoutBuilders,

	"swift.probe": row{setup: []string{"add storage"}, line: "swift probe objects"}.gentle().
		without("its steps are one all-or-nothing group", betweenWaves).
		without("it writes a new object of its own", newHold, replacedTarget).without(onlyRecords, atRollback),
	"swift.replace": row{setup: []string{"add storage"}, line: "swift replace s4/d1", recordsOnly: true,
		hold: "s4", neighbour: "lose-disks s5 s6"}.inOneWave().without(onlyRecords, atRollback).
		without("a replaced disk is what it waits for", replacedTarget),

	"install.run":   onQueue("run base"),
	"install.retry": onQueue("retry").after("hangs n1", "hangs n2", "aoi$ ringside install run base n1 n2", "cut n1", "cut n2"),
	"install.skip":  onInstall("skip n1").final().after("dawdles n1", "aoi$ ringside install run base n1", "wait 1m").with(row{recordsOnly: true}),
	"install.aside": onInstall("aside n1").after("hangs n1", "aoi$ ringside install run base n1").with(row{recordsOnly: true}).
		without("an install is known only to the account that ran it, and this locks only its record", anotherRun),

	"instance.start":  onInstance("start", "vm2", ""),
	"instance.stop":   onInstance("stop", "vm1", ""),
	"instance.reboot": onInstance("reboot", "vm1", "").final(),
	"instance.force":  onInstance("force", "vm1", ""),
	"instance.reset":  onInstance("reset", "vm1", "").final(),
	"instance.delete": onInstance("delete", "vm1", "").final(),
	"instance.assign": onInstance("assign", "vm1", "--owner aoi"),
	"instance.extend": onInstance("extend", "vm1", "--until 2041-01-01"),
	"instance.tag":    onInstance("tag", "vm1", "--set project=shop"),

	"container.start": onContainer("start", "").after("aoi$ ringside containers stop e1/web-blue-2").with(row{reverse: "containers stop e1/web-blue-2", settles: 3 * time.Second}).
		without(nothingDown, "prompt/neighbour", "approval/neighbour", "resume/neighbour"),
	"container.unpause": onContainer("unpause", "").after("aoi$ ringside containers pause e1/web-blue-2").with(row{reverse: "containers pause e1/web-blue-2", settles: 3 * time.Second}).
		without(nothingDown, "prompt/neighbour", "approval/neighbour", "resume/neighbour"),
	"container.stop":     onContainer("stop", "").without(nothingDown, "rollback/neighbour"),
	"container.pause":    onContainer("pause", "").without(nothingDown, "rollback/neighbour"),
	"container.restart":  onContainer("restart", "").final().unblocked("the outage of a restart is brief, so it only warns", failedNeighbour),
	"container.kill":     onContainer("kill", "").final(),
	"container.remove":   onContainer("remove", "--force").final(),
	"container.rename":   onDatabase("containers rename e1/db spare").inOneWave().with(row{hold: "e1", rival: "containers limits --filter image:postgres --cpus 3"}),
	"container.limits":   onDatabase("containers limits e1/db --cpus 1").inOneWave(),
	"container.recreate": onDatabase("containers recreate e1/db --image redis:8").with(row{firstWave: "pull"}),
	"container.rollback": onDatabase("containers rollback e1/db").after("aoi$ ringside containers recreate e1/db --image redis:8").inOneWave().
		without("its last step removes the container that an undo would start", atRollback),
	"container.exec": onDatabase("containers exec e1/db -- echo hello").inOneWave().final().without(onlyOnce, atApproval, atResume),
	"container.pull": onPull("containers pull e1/db"),
	"image.pull":     onPull("engines pull e1 --image postgres:16.3"),

	"engines.prune-cache": row{line: "engines prune-cache e1", hold: "e1"}.final().gentle().inOneWave().
		without("the ID of a cache entry is never used again", replacedTarget),

	"image.remove":  onStock("images remove e1/debian:12", "image", "e1/debian:12"),
	"image.prune":   onStock("images prune --all", "image", "e1/debian:12").with(row{hold: "e1", leftOut: `^e1 `}).unblocked(leavesOut, newHold),
	"volume.remove": onStock("volumes remove e1/backup", "volume", "e1/backup"),
	"volume.prune":  onStock("volumes prune --all --named", "volume", "e1/backup").with(row{leftOut: `/backup`}).unblocked(leavesOut, newHold),

	"sandbox.up": row{line: sandboxUp, hold: "e2", replace: "sandbox"}.gentle().inOneWave().
		without("it is meant to complete its owner's sandbox of that name, whichever run made it", "prompt/replaced", "resume/replaced"),
	"sandbox.extend": onSandbox("extend trial --for 5h"),
	"sandbox.done":   onSandbox("done trial"),
	"sandbox.sleep":  onSandbox("sleep trial"),
	"sandbox.wake":   onSandbox("wake trial").after("aoi$ ringside sandbox sleep trial"),
	"sandbox.drop":   onSandbox("drop trial").final(),
	"sandbox.reap": onSandbox("reap --yes").after("wait 4h").final().with(row{leftOut: `^e2 `}).unblocked(leavesOut, newHold, anotherRun).
		without("it never asks: without --yes it is a dry run", atPrompt),

	"sync.run": onTags("sync run out", "far/team/app:v1").with(row{rival: "sync run out"}).
		without("a sync is meant to overwrite whatever its tags name", "prompt/replaced", "approval/replaced", "resume/replaced").
		without("a second sync has nothing to do", "rollback/rival"),
	"tag.copy":   onTags("registry copy near/team/app:v2 --to far/team/app:v1", "far/team/app:v1"),
	"tag.delete": onTags("registry delete far/team/app:v1", "far/team/app:v1"),

	"service.deploy": onService("deploy web 3 --swap", "gate").with(row{remaining: "swap web"}),
	"service.swap":   onService("swap web", "gate"),
	"service.rollback": onService("rollback web", "").unblocked(wayBack, failedNeighbour).
		without(noApproval, atApproval).without("users are on their way back; see TestDebts", betweenWaves),
	"service.retire": onService("retire web", "still-live").without("its containers are gone for good", atRollback),
	"service.settle": onService("services settle web", "").after("save-green haproxy").without(noApproval, atApproval).inOneWave().final().
		unblocked(proxiesOnly, newHold, failedNeighbour),
	"service.promote": onCanary("promote").final().unblocked("the running swap judges the release, not the promotion", failedNeighbour),
	"service.abort":   onCanary("abort").unblocked(wayBack, newHold, failedNeighbour).without(onlyRecords, atRollback).without(noApproval, atApproval),
	"service.exec":    onContainer("", "").with(row{line: "services exec web -- echo hello"}).gentle().final().without(onlyOnce, atApproval, atResume),

	"in-place:service.deploy":   inPlace("deploy shop 4 --swap").with(row{firstWave: "store-release"}),
	"in-place:service.swap":     inPlace("swap shop").after("aoi$ ringside deploy shop 4").without(closedSite, betweenWaves),
	"in-place:service.rollback": inPlace("rollback shop").after("aoi$ ringside deploy shop 4 --swap").without(closedSite, betweenWaves).without(noApproval, atApproval),

	"service.backup": onData("backup web").inOneWave().without(onlyRecords, atRollback).with(row{rival: "services backup web"}).
		unblocked("it only uses the data, which no hold forbids", newHold),
	"service.restore": onData("restore web BACKUP").after("aoi$ ringside services backup web").inOneWave(),
	"service.replace": onData("replace web store").inOneWave().with(row{rival: "containers restart e1/" + store}),
	"service.remove":  onData("remove web --delete-data").with(row{firstWave: "stop"}).without("its containers are gone for good", atRollback),

	"build.run": row{setup: []string{"builds"}, line: "build web --image-tag 9", firstWave: "build", hold: "e1"}.gentle().
		unblocked("a hold on an engine does not cover the builds that run there", newHold).
		without("it makes a new image", replacedTarget).without(onlyRecords, atRollback),
	"build.rebuild": onService("build rebuild web --image-tag 9", "push").after("builds"),

	"serve.install": row{}.without("it changes the machine that runs it; TestRealUnattendedInstallSurvivesKillsAndEdits has one", gaps...),
}

var withoutBuilders = row{}.without("the simulated Swift has no swift-ring-builder; actions/swift/rings simulates the rounds", gaps...)
