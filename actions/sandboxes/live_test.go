package sandboxes_test

import (
	"errors"
	"strings"
	"testing"

	"ringside/actions"
	plans "ringside/actions/sandboxes"
)

func TestAServicesOutsideDatabaseIsStopped(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	b := w.bastion()
	w.startStranger("shop-blue", `"Labels": {"ringside.service": "shop"}, "Env": ["URL=postgres://u:p@pg.test/shop", "CACHE=redis://db"]`)
	w.startStranger("other", `"Env": ["URL=postgres://pg.test/ci"]`)

	for variables, blocked := range map[string]bool{
		"URL: 'postgres://u:p@pg.test:5432/shop'": true,
		"DB_HOST: pg.test, DB_NAME: shop":         true,
		"URL: 'postgres://pg.test/ci'":            false,
		"CACHE: 'redis://db'":                     false,
	} {
		w.useService("environment: {" + variables + "}")
		p := b.planned(plans.UpID, "job", "7", "engine", "a")
		if got := said(p.Findings); p.Blocked() != blocked || strings.Contains(got, "the data of shop") != blocked {
			t.Errorf("%s: got %s, want blocked %v", variables, got, blocked)
		}
	}
}

func TestASandboxDoesNotWakeOnAServicesDatabase(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	b := w.bastion()
	w.useService("environment: {URL: 'postgres://pg.test/shop'}")
	b.do(plans.UpID, "name", "one", "engine", "a")
	b.do(plans.SleepID)

	w.startStranger("blog-blue", `"Labels": {"ringside.service": "blog"}, "Env": ["URL=postgres://pg.test/blog"]`)
	if got := said(b.planned(plans.WakeID).Findings); strings.Contains(got, "database") {
		t.Errorf("beside another database: got %s, want no word of it", got)
	}

	w.startStranger("shop-blue", `"Labels": {"ringside.service": "shop"}, "Env": ["URL=postgres://pg.test/shop"]`)
	if p := b.planned(plans.WakeID); !p.Blocked() || !strings.Contains(said(p.Findings), "the data of shop") {
		t.Errorf("got %s, want it blocked for shop", said(p.Findings))
	}
}

func TestTheNameOfAComposeProjectIsRefused(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	b := w.bastion()
	w.startStranger("shop-db", `"Labels": {"com.docker.compose.project": "shop"}`)

	if _, err := b.plan(plans.UpID, "name", "shop", "engine", "a"); !errors.Is(err, actions.ErrNoWay) {
		t.Errorf("got %v, want it refused", err)
	}
}
