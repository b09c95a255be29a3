package simulation

import (
	"testing"

	"ringside/backends/lab/labtest"
)

// stories are sequences that say what operators must be told, and what they must be spared.
var stories = map[string]string{
	"a rollback is remembered until users get the release again": `
		aoi$ ringside deploy web 3 --swap
		aoi$ ringside rollback web
		ben$ ringside services list
		it says rolled back
		ben$ ringside rollback web
		it omits ringside swap
		ben$ ringside swap web
		it says release 3 was rolled back by
		it says : simulation
		aoi$ ringside swap web --yes --accept none
		it succeeded
		aoi$ ringside swap web --yes --accept none
		it succeeded`,
	"a rolled back release is known after its containers": `
		aoi$ ringside deploy web 3 --swap
		aoi$ ringside runs rollback LAST
		ben$ ringside deploy web 3
		ben$ ringside swap web --dry-run
		it says was rolled back
		ben$ ringside retire web
		ben$ ringside deploy web 3 --swap --dry-run
		it says was rolled back
		set-variable FIXED
		ben$ ringside deploy web 3 --swap
		it omits was rolled back`,
	"only the settings are rolled back": `
		aoi$ ringside deploy web 3 --swap
		set-variable WRONG
		aoi$ ringside deploy web 3 --swap
		aoi$ ringside rollback web
		ben$ ringside deploy web 3 --swap --dry-run
		it says was rolled back
		aoi$ ringside runs rollback LAST
		it says was rolled back by
		ben$ ringside swap web
		it omits was rolled back
		ben$ ringside swap web
		it omits was rolled back`,
	"a stopped store is a problem": `
		add data
		ben$ ringside status
		it omits its store
		aoi$ ringside containers stop e1/web-store-1
		ben$ ringside status
		it says its store on e1 has stopped
		aoi$ ringside hold add e1/web-store-1
		ben$ ringside status
		it omits its store
		aoi$ ringside hold remove e1/web-store-1
		aoi$ ringside containers remove e1/web-store-1
		ben$ ringside status
		it says its store on e1 has no container
		ben$ ringside deploy web @live --swap --start-missing
		ben$ ringside status
		it omits its store`,
	"a daemon is restarted on all nodes": `
		add storage
		aoi$ ringside hosts run s[1-6] --dry-run -- systemctl restart swiftd
		it says warn  objects  partitions lose their quorum
		it omits block
		aoi$ ringside ADVICE
		it succeeded
		aoi$ ringside hosts run s[1-6] --dry-run --parallel 1 -- systemctl restart swiftd
		it omits quorum
		aoi$ ringside hosts run s[1-6] --dry-run -- systemctl restart cron swift-object-auditor
		it omits quorum`,
	"a job runs again on restored data": `
		add data
		aoi$ ringside services backup web
		aoi$ ringside deploy web 4 --swap
		aoi$ ringside services restore web BACKUP
		ben$ ringside deploy web 4 --swap
		it says has restored the data since
		ben$ ringside deploy web 4 --swap
		it says nothing to do
		ben$ ringside deploy web @live --swap
		it says does not run again`,
	"the life of a volume": `
		add data
		aoi$ ringside services backup web --verify
		it succeeded
		add-row now
		aoi$ ringside services restore web BACKUP
		it succeeded
		aoi$ ringside runs rollback LAST
		it succeeded
		aoi$ ringside services replace web store
		it succeeded
		aoi$ ringside services remove web --delete-data
		it succeeded`,
}

func TestStories(t *testing.T) {
	labtest.Slow(t)
	for name, events := range stories {
		t.Run(name, func(t *testing.T) {
			if o := play(t, lines(events)); len(o.broken) > 0 || *showCells {
				show(t, o)
			}
		})
	}
}
