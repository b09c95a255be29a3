package simulation

import (
	"testing"

	"ringside/backends/lab/labtest"
)

// found holds sequences that once broke an invariant.
var found = map[string]string{
	"a sandbox takes a directory while another's creation is interrupted": `
		aoi$ ringside sandbox up bound --name trial --engine e2 # kill-after 8
		aoi$ ringside sandbox up bound --name other --engine e2
		wait 20s
		aoi$ ringside sandbox up bound --name trial --engine e2
		it says may overwrite the data of other`,
	"a resumed creation finds its directory taken": `
		aoi$ ringside sandbox up bound --name trial --engine e2 # kill-after 8
		ben$ ringside sandbox up bound --name other --engine e2
		wait 20s
		aoi$ ringside runs resume LAST
		it says may overwrite the data of other`,
	"a sandbox takes a directory while another's prompt is open": `
		aoi$ ringside sandbox up bound --name trial --engine e2 # hesitate
		ben$ ringside sandbox up bound --name other --engine e2
		confirm
		aoi$ ringside sandbox wake trial
		it says there is no sandbox named "trial"`,
	"the change of a sleeping sandbox's restart policy is lost": `
		aoi$ ringside sandbox up eval --name trial --engine e2
		slow e2
		aoi$ ringside sandbox sleep trial # disconnect 1`,
	"a killed container comes back at the next boot": `
		aoi$ ringside containers kill e1/cache
		it says starts again when the engine restarts`,
	"users arrive while a prompt to stop their colour is open": `
		aoi$ ringside containers stop e1/GREEN e2/GREEN # hesitate
		ben$ ringside swap web
		confirm`,
	"the rollback of a start stops the live colour": `
		aoi$ ringside containers stop e1/BLUE e2/BLUE
		aoi$ ringside containers start e1/BLUE e2/BLUE
		aoi$ ringside runs rollback LAST`,
	"a deploy is resumed on an engine on hold": `
		aoi$ ringside deploy web 3 # kill 9
		aoi$ ringside hold add e1
		aoi$ ringside runs resume LAST`,
	"the rollback of a recreate removes a container on hold": `
		aoi$ ringside containers recreate e1/db --image postgres:16.4
		ben$ ringside hold add e1/db
		aoi$ ringside runs rollback LAST`,
	"an engine is put on hold while a prompt to retire is open": `
		aoi$ ringside retire web # hesitate
		ben$ ringside hold add e1
		confirm`,
	"a storage node goes down while a prompt to switch off another is open": `
		add storage
		aoi$ ringside power off s1 # hesitate
		cut s2
		confirm`,
	"two accounts switch off a storage node each": `
		add storage
		aoi$ ringside power off s1 # meanwhile 3
		ben$ ringside power off s2`,
	"one account switches off two storage nodes from two terminals": `
		add storage
		aoi$ ringside power off s1 # meanwhile 1
		aoi$ ringside power restart s3`,
	"a container is changed while its recreate still watches it": `
		aoi$ ringside containers recreate e1/db --image postgres:16.4 # meanwhile 16
		aoi$ ringside containers limits e1/db --cpus 1
		crash e1/db`,
	"the disk is full when a sandbox is created": `
		aoi$ ringside sandbox up eval --name trial --engine e2
		aoi$ ringside runs rollback LAST
		ben$ ringside sandbox up eval --name trial --engine e2 # disk-full 2`,
	"a power run is rolled back after two BMC addresses changed places": `
		aoi$ ringside power on old
		wait 20s
		aoi$ ringside power force old
		swap-addresses
		aoi$ ringside runs rollback LAST`,
	"a tag is pushed while a prompt to overwrite it is open": `
		add registries
		aoi$ ringside registry copy near/team/app:v1 --to near/team/app:latest # hesitate
		push near/team/app:latest
		confirm`,
	"a sync overwrites a tag that another run has just copied": `
		add registries
		slow far
		ben$ ringside registry copy near/team/app:v1 --to far/team/app:latest # meanwhile 3
		aoi$ ringside sync run out # unanswered 2`,
	"a delete is killed while the tag points to its placeholder": `
		add registries
		aoi$ ringside registry delete far/team/app:v1 # kill-after 10
		aoi$ ringside runs resume LAST
		it succeeded`,
	"an unfinished install is rolled back, then resumed": `
		aoi$ ringside install run base n1 n2 --wave 1 --override sure # sigterm 4
		aoi$ ringside runs rollback LAST
		aoi$ ringside runs resume LAST`,
	"a killed sandbox is completed, and then its first run is rolled back": `
		aoi$ ringside sandbox up eval --name trial --engine e2 # kill-after 9
		aoi$ ringside sandbox up eval --name trial --engine e2
		aoi$ ringside runs rollback EARLIER`,
	"maintenance starts as another node returns": `
		add maintenance
		aoi$ ringside power off m4
		aoi$ ringside hosts maintain m1 m2 --timeout 20s --error-suppression 3s
		aoi$ ringside runs rollback EARLIER
		aoi$ ringside hosts maintain m1 m2 --timeout 20s --error-suppression 3s`,
	"ctrl-c comes just after a step has failed": `
		add canary
		aoi$ ringside deploy web bad-pages --swap # ctrl-c 51`,
	"the old colour is removed after a swap that was killed before its watch": `
		aoi$ ringside deploy web bad-pages
		aoi$ ringside swap web # kill-after 18
		wait 1m
		aoi$ ringside status
		it says a swap did not finish
		aoi$ ringside retire web --dry-run
		it says blue may be the last good release
		aoi$ ringside deploy web 3 --dry-run
		it says has the last good release`,
	"the colour that a killed swap has only saved is stopped": `
		aoi$ ringside swap web # kill 13
		ben$ ringside containers stop e1/GREEN e2/GREEN --dry-run
		it says outage when proxy haproxy reloads`,
	"a killed recreate is started anew": `
		aoi$ ringside containers recreate e1/cache --image redis:8 # kill-after 17
		ben$ ringside containers recreate e1/cache --image redis:8
		it says a recreate has not finished
		it says ringside containers remove e1/cache-new-bac8d8
		aoi$ ringside containers recreate e1/cache --image redis:8
		it says did not finish recreating it`,
	"a killed recreate is resumed after another has replaced the container": `
		aoi$ ringside containers recreate e1/cache --image redis:8 # kill-after 17
		aoi$ ringside containers remove e1/cache-new-bac8d8
		it succeeded
		ben$ ringside containers recreate e1/cache --image redis:8
		ben$ ringside containers start e1/cache
		wait 20s
		aoi$ ringside runs resume EARLIER
		it says cache is running; stop it`,
	"a delete is rolled back while the tag points to its placeholder": `
		add registries
		aoi$ ringside registry delete far/team/app:v1 # kill-after 10
		ben$ ringside registry copy far/team/app:v1 --to far/team/app:latest
		it says a placeholder that an interrupted delete has left
		aoi$ ringside runs rollback LAST
		it says team/app:v1 restored to`,
	"a prune names an image without tags by its short ID": `
		aoi$ ringside deploy web 4 --swap
		aoi$ ringside runs rollback LAST
		aoi$ ringside images prune --all`,
	"the ledger cannot record that a rollback has missed a proxy": `
		add canary
		silent haproxy-2
		aoi$ ringside rollback web # disk-full 7
		it says the switch is incomplete on haproxy-2`,
	"a resumed recreate finds its container stopped, and fails": `
		aoi$ ringside containers recreate e1/db --image postgres:16.4 # ctrl-c 9
		aoi$ ringside containers kill e1/db
		wait 20s
		aoi$ ringside ADVICE # disk-full 7`,
	"the stop of a worker is never answered": `
		add roles
		aoi$ ringside deploy web 3 --swap
		ben$ ringside swap web # unanswered 17
		it succeeded`,
	"a recreate is rolled back without a ledger": `
		aoi$ ringside containers recreate e1/db --image postgres:16.4
		aoi$ ringside runs rollback LAST # disk-full 1
		it succeeded`,
	"the engine never answers the requests that start a command": `
		aoi$ ringside containers exec e1/db --yes -- echo hello # unanswered 1
		aoi$ ringside containers exec e1/db --yes -- echo hello # unanswered 2`,
	"a recreate is rolled back while its new container is being recreated": `
		aoi$ ringside containers recreate e1/db --image postgres:16.4
		aoi$ ringside containers recreate e1/db --image redis:8 # meanwhile 4
		aoi$ ringside runs rollback EARLIER
		it says wait for that run`,
	"an install is resumed from a log whose clock is ahead": `
		clocks-jump
		aoi$ ringside install run base n1
		aoi$ ringside install run base n1 --erase n1 # ctrl-c 8
		cut n1
		aoi$ ringside runs resume LAST`,
	"maintenance waits for a node that stays off": `
		add storage
		aoi$ ringside power restart s3 s2 --wave 1
		aoi$ ringside ADVICE # meanwhile 1
		press s3`,
	"a project is restarted after a recreate was killed": `
		add project
		aoi$ ringside containers recreate e1/store --image redis:8 # kill-after 9
		aoi$ ringside containers restart --filter project:shop
		it says is left from an unfinished recreate`,
	"a project is started while the container kept for a rollback runs": `
		add project
		aoi$ ringside containers recreate e1/store --image redis:8
		aoi$ ringside containers stop --filter project:shop
		aoi$ ringside containers restart e1/KEPT
		aoi$ ringside containers start --filter project:shop
		it says cannot run beside store-old-`,
	"a restart is resumed after its container was recreated": `
		add project
		ben$ ringside containers restart --filter project:shop # disk-full 3
		aoi$ ringside containers recreate e1/store --image postgres:16.4
		ben$ ringside runs resume LAST
		it says is kept for a rollback`,
	"a stop is rolled back while the container kept for a rollback runs": `
		add project
		aoi$ ringside containers recreate e1/store --image redis:8
		ben$ ringside containers stop e1/store
		aoi$ ringside containers start e1/KEPT
		ben$ ringside runs rollback LAST
		it says is running on the same volumes; stop it first`,
	"an apply whose preview has ended cannot record its own end": `
		add storage
		aoi$ ringside power off s1 s2 # kill-after 4
		ben$ ringside apply timeouts s1 s2 # disk-full 7`,
	"a rollback is resumed after a contract migration": `
		add roles
		aoi$ ringside rollback web # disk-full 25
		ben$ ringside deploy web 5 --swap --contract-migration
		aoi$ ringside runs resume LAST
		it says included a contract migration`,
	"a node goes down while maintenance waits for a slow one to report": `
		add maintenance
		aoi$ ringside hosts maintain m1 m2 --timeout 20s --error-suppression 3s # hesitate
		press m2
		slow node:m4`,
	"two power actions are confirmed at the same moment": `
		add storage
		aoi$ ringside power off s3 # hesitate
		ben$ ringside power force s2 # hesitate
		confirm`,
	"a colleague on the same account puts a host on hold that maintenance holds": `
		add maintenance
		aoi$ ringside hosts maintain m1 m2 --timeout 20s --error-suppression 3s # kill-after 6
		ben$ ringside hold add m1`,
	"maintenance releases its own hold beside a colleague's": `
		add maintenance
		aoi$ ringside hosts maintain m1 m2 --timeout 20s --error-suppression 3s # kill-after 3
		aoi$ ringside hosts maintain m1 m2 --timeout 20s --error-suppression 3s # meanwhile 33
		ben$ ringside hold add m2`,
	"two people on one account hold a container, and one releases it": `
		aoi$ ringside hold add e1/db
		wait 1s
		ben$ ringside hold add e1/db
		ben$ ringside hold remove e1/db
		it says removed 1 hold
		it says e1/db is still on hold by
		ben$ ringside containers stop e1/db
		it says put on hold by`,
	"a resumed install misses the report of a host that is up": `
		dawdles n1
		aoi$ ringside install run base n1
		wait 3m
		rotate-log
		aoi$ ringside runs resume LAST
		press n1
		wait 3m
		aoi$ ringside install run base n1
		it says an operating system has been seen on it`,
	"an overridden rollback to a stopped colour is resumed without an override": `
		keep-old
		no-health-checks
		aoi$ ringside deploy web 3 --swap # ctrl-c 31
		aoi$ ringside rollback web --override sure # kill 10
		aoi$ ringside runs resume LAST
		it says is not ready for users`,
	"no engine can show that the live release has a contract migration": `
		aoi$ ringside deploy web 4 --contract-migration --swap
		silent e1
		silent e2
		aoi$ ringside rollback web
		it says included a contract migration`,
	"no engine can show another account's contract migration": `
		ben$ ringside deploy web 4 --contract-migration --swap
		silent e1
		silent e2
		aoi$ ringside rollback web
		it says may include a contract migration`,
	"a rollback is resumed after a contract migration that no engine can show": `
		add roles
		aoi$ ringside rollback web # disk-full 25
		aoi$ ringside deploy web 5 --swap --contract-migration
		silent e1
		silent e2
		aoi$ ringside runs resume EARLIER
		it says included a contract migration`,
	"the idle colour is deployed again while a swap waits for confirmation": `
		aoi$ ringside swap web # hesitate
		ben$ ringside deploy web 4
		confirm
		wait 20s`,
	"a swap is resumed after the idle colour was deployed again": `
		aoi$ ringside swap web # kill-after 7
		aoi$ ringside deploy web bad-pages --contract-migration
		aoi$ ringside runs resume EARLIER
		it says the service has been deployed again`,
	"a contract migration is rolled back while no proxy answers in time": `
		aoi$ ringside deploy web bad-pages --contract-migration --swap
		slow haproxy-2
		silent haproxy
		aoi$ ringside runs rollback LAST
		it says included a contract migration`,
	"a contract migration is rolled back while no engine answers": `
		aoi$ ringside deploy web bad-pages --contract-migration --swap
		silent e1
		silent e2
		aoi$ ringside runs rollback LAST
		it says included a contract migration`,
	"a swap is resumed while users are on a later contract migration in its colour": `
		add roles
		ben$ ringside swap web # disk-full 20
		aoi$ ringside deploy web 4 --swap --contract-migration
		ben$ ringside runs resume LAST
		it says included a contract migration
		ben$ ringside runs resume LAST --override tidy
		it says done      watch green`,
	"a deploy is cancelled while it takes its lock": `
		add canary
		aoi$ ringside deploy web 4 --swap
		aoi$ ringside deploy web bad-pages --swap # ctrl-c 1`,
	"a resumed recreate fails early, while another has left the container stopped": `
		ben$ ringside containers recreate e1/db --image redis:8 # sigterm 5
		ben$ ringside containers recreate e1/db --image postgres:16.4 # hesitate
		confirm
		silent e1`,
	"a killed recreate is resumed after its new container was replaced": `
		ben$ ringside containers recreate e1/db --image postgres:16.4 # kill-after 18
		ben$ ringside containers recreate e1/db --image redis:8
		it says did not finish recreating it
		ben$ ringside containers recreate e1/db --image redis:8 --override urgent
		aoi$ ringside containers rename e1/db spare
		ben$ ringside runs resume EARLIER
		it says spare is running; stop it, and resume or roll back this run
		aoi$ ringside containers stop e1/spare
		ben$ ringside runs resume EARLIER
		it succeeded`,
	"a recreate is rolled back while an older container runs": `
		aoi$ ringside containers recreate e1/db --image postgres:16.4
		aoi$ ringside containers rename e1/KEPT older
		aoi$ ringside containers recreate e1/db --image redis:8
		ben$ ringside containers stop e1/db
		ben$ ringside containers start e1/older
		it succeeded
		aoi$ ringside runs rollback LAST
		it says older is running; stop it`,
	"a restore gets no answer about its scratch container, while the service is down": `
		add data
		aoi$ ringside services backup web
		aoi$ ringside services restore web BACKUP # unanswered 19
		it says runs with its previous data`,
	"two runs create and rename containers on a slow engine": `
		add stock
		slow e1
		aoi$ ringside containers recreate e1/cache --image postgres:16.4
		aoi$ ringside sandbox up served --name trial --engine e2
		aoi$ ringside runs rollback EARLIER # meanwhile 1
		aoi$ ringside containers recreate e1/db --image postgres:18
		it says may not find its data`,
}

func TestFound(t *testing.T) {
	labtest.Slow(t)
	for name, events := range labtest.SampleOf(8, found) {
		t.Run(name, func(t *testing.T) {
			if o := play(t, lines(events)); len(o.broken) > 0 {
				show(t, o)
			}
		})
	}
}
