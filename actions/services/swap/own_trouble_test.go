package swap_test

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/running/verdict"
	"ringside/backends/fleet"
)

func TestACertificateThatThisMachineDistrustsFailsNoRelease(t *testing.T) {
	t.Parallel()
	front := httptest.NewUnstartedServer(http.NotFoundHandler())
	front.Config.ErrorLog = log.New(io.Discard, "", 0)
	front.StartTLS()
	t.Cleanup(front.Close)
	l, r := newLabOf(t, shape{proxies: 1, verify: 2 * time.Second}, func(f *fleet.Fleet) { f.Services[0].Traffic[0].URL = front.URL })

	if got, want := said(r.build(t, "service.deploy", argsOf("service.deploy")).Findings), "this machine cannot request the live site"; !strings.Contains(got, want) {
		t.Errorf("the plan says\n%s\nwant %q", got, want)
	}
	for _, action := range []struct {
		id, live string
		args     actions.Args
	}{{"service.deploy", "green", argsOf("service.deploy")}, {"service.rollback", "blue", nil}} {
		rec := r.done(t, action.id, action.args)
		if got, want := strings.Join(verdict.Lines(&rec), "\n"), "The watch went by the proxy's counts"; on(l) != action.live || !strings.Contains(got, want) {
			t.Errorf("%s: users are on %s, and the verdict is\n%s\nwant %s, and %q", action.id, on(l), got, action.live, want)
		}
	}
}
