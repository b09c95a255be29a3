package simulation

import (
	"testing"
)

// found holds sequences that once broke an invariant.
var found = map[string]string{
	"users arrive while a prompt to stop their colour is open": `
		aoi$ ringside containers stop e1/GREEN e2/GREEN # hesitate
		ben$ ringside swap web
		confirm`,
	"the rollback of a start stops the live colour": `
		aoi$ ringside containers stop e1/BLUE e2/BLUE
		aoi$ ringside containers start e1/BLUE e2/BLUE
		aoi$ ringside runs rollback LAST`,
	"a deploy is resumed on an engine on hold": `
		aoi$ ringside deploy web 3 # kill 8
		aoi$ ringside hold add e1
		aoi$ ringside runs resume LAST`,
	"an engine is put on hold while a prompt to retire is open": `
		aoi$ ringside retire web # hesitate
		ben$ ringside hold add e1
		confirm`,
}

func TestFound(t *testing.T) {
	for name, events := range found {
		t.Run(name, func(t *testing.T) {
			if o := play(t, lines(events)); len(o.broken) > 0 {
				show(t, o)
			}
		})
	}
}
