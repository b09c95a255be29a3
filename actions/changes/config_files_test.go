package changes

import (
	"slices"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/ssh/change"
	"ringside/backends/ssh/survey"
)

func TestOnlyConfigurationThatNothingLoadsNeedsATest(t *testing.T) {
	listed := []fleet.Unit{{Name: "app", Files: []string{"/srv/conf/*"}}}
	written := []change.Effect{
		{Kind: change.File, Name: "/etc/php/8.2/fpm/pool.d/www.conf"},
		{Kind: change.File, Name: "/etc/redis/redis.conf"},
		{Kind: change.File, Name: "/srv/conf/main.ini"},
		{Kind: change.File, Name: "/srv/shop/index.html"},
		{Kind: change.File, Name: "/etc/shop", Bare: true},
	}

	for restarted, want := range map[string][]string{
		"nginx":        {"/etc/php/8.2/fpm/pool.d/www.conf", "/etc/redis/redis.conf", "/srv/conf/main.ini"},
		"php8.2-fpm":   {"/etc/redis/redis.conf", "/srv/conf/main.ini"},
		"redis-server": {"/etc/php/8.2/fpm/pool.d/www.conf", "/srv/conf/main.ini"},
		"app":          {"/etc/php/8.2/fpm/pool.d/www.conf", "/etc/redis/redis.conf"},
	} {
		effects := append(slices.Clone(written), change.Effect{Kind: change.Restart, Name: restarted})
		if got := listUnloadedFiles(effects, listed); !slices.Equal(got, want) {
			t.Errorf("with a restart of %s: got %q, want %q", restarted, got, want)
		}
	}
}

func TestADaemonOfThePreviewIsTestedToo(t *testing.T) {
	facts := &survey.Facts{}
	facts.Services.Items = []survey.Service{
		{Name: "haproxy", Active: "inactive"},
		{Name: "nginx", Active: "active", Sub: "running", Listed: "nginx"},
	}
	if got := withRunningDaemons(nil, facts); len(got) != 1 || !isConfigOf(got[0], "/etc/nginx/nginx.conf") {
		t.Errorf("got %+v, want nginx with its files", got)
	}
}
