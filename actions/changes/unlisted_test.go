package changes

import (
	"fmt"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/ssh/change"
)

func TestPreviewSuppliesTheFilesOfUnlistedUnits(t *testing.T) {
	effects := []change.Effect{
		{Kind: change.File, Name: "/etc/redis/redis.conf"}, {Kind: change.File, Name: "/etc/nginx/site"}, {Kind: change.File, Name: "/srv", Bare: true},
		{Kind: change.Restart, Name: "redis-server.service"}, {Kind: change.Stop, Name: "worker"},
		{Kind: change.Restart, Name: "listed.service"}, {Kind: change.Start, Name: "backup.timer"}, {Kind: change.Restart, Name: "haproxy", Host: "lb1"},
	}

	const want = "map[nginx:[/etc/nginx/site] redis-server:[/etc/redis/redis.conf] worker:[/etc/redis/redis.conf /etc/nginx/site]]"
	if got := fmt.Sprint(findUnlisted(effects, []fleet.Unit{{Name: "listed"}})); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestARollbackKnowsTheFilesOfListedUnits(t *testing.T) {
	effects := []change.Effect{{Kind: change.File, Name: "/etc/app.conf"}, {Kind: change.Restart, Name: "app.service"}}
	for want, unit := range map[string]fleet.Unit{
		"[/etc/app.conf]":          {Name: "shop", Systemd: "app"},
		"[/opt/app /etc/app.conf]": {Name: "app", Files: []string{"/opt/app"}},
		"[/etc/*.conf]":            {Name: "app", Files: []string{"/etc/*.conf"}},
		"[]":                       {Name: "queue"},
	} {
		if got := fmt.Sprint(withFilesOf(effects, []fleet.Unit{unit})[0].Files); got != want {
			t.Errorf("%+v: got %s, want %s", unit, got, want)
		}
	}
}

func TestOnlyAUnitThatWasNewCountsAsAdded(t *testing.T) {
	x := hostStep{effects: []change.Effect{
		{Kind: change.Start, Name: "exporter.service", New: true},
		{Kind: change.Restart, Name: "exporter", New: true},
		{Kind: change.Restart, Name: "nginx"},
	}}
	if got := fmt.Sprint(x.listAddedUnits()); got != "[exporter]" {
		t.Errorf("got %s, want [exporter]", got)
	}
}
