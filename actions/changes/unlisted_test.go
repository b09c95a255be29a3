package changes

import (
	"fmt"
	"testing"

	"ringside/backends/ssh/change"
	"ringside/backends/ssh/survey"
)

func TestRollbackLooksAtUnlistedDaemons(t *testing.T) {
	facts := &survey.Facts{Units: []survey.Unit{{Name: "listed"}}}
	facts.Services = survey.Listing[survey.Service]{Known: true, Items: []survey.Service{
		{Name: "always-broken", Active: "failed"}, {Name: "bystander", Active: "active", Sub: "running"},
		{Name: "crashed", Active: "failed"}, {Name: "restarted", Active: "active", Sub: "running"}}}
	ranBefore := []string{"listed", "crashed", "restarted", "stopped", "bystander", "stopped-by-hand"}
	made := []change.Effect{{Kind: change.Restart, Name: "restarted.service"}, {Kind: change.Stop, Name: "stopped"}, {Kind: change.Restart, Name: "listed"}}

	for want, restored := range map[string][]string{"[crashed stopped] [restarted]": {"/etc/app.conf"}, "[crashed stopped] []": nil} {
		o := outcome{facts: facts}
		o.addUnlisted(ranBefore, made, restored)
		if got := fmt.Sprint(o.down, o.stale); got != want {
			t.Errorf("with %q restored, down and owed a restart are %s, want %s", restored, got, want)
		}
	}
}
