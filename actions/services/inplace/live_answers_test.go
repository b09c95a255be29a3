package inplace

import (
	"testing"

	"ringside/actions/services/gate"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

func TestWhenTheHomePageMustWork(t *testing.T) {
	for live, want := range map[int][2]bool{200: {true, true}, 401: {true, true}, 500: {false, false}, 0: {true, false}} {
		if got := [2]bool{mustFrontPageWork(live, false), mustFrontPageWork(live, true)}; got != want {
			t.Errorf("live %d: got %v for a deploy and a rollback, want %v", live, got, want)
		}
	}
}

func TestWhichLoginsFailARelease(t *testing.T) {
	tested := []gate.Way{{Engine: "e"}}
	for name, c := range map[string]struct {
		plan   params
		status int
		passes bool
	}{
		"the live proxy has one":              {params{Logins: logins{AtOwnProxy: true}}, 403, true},
		"the live web part has one":           {params{Logins: logins{AtWeb: true}}, 401, true},
		"a new password":                      {params{Ways: tested}, 401, true},
		"a new password, with nothing tested": {params{}, 401, false},
		"a new refusal":                       {params{Ways: tested}, 403, false},
		"an error in place of a login":        {params{Logins: logins{AtOwnProxy: true}}, 500, false},
	} {
		c.plan.Was.Run = "1"
		v := newRun(server{service: fleet.Service{Gate: fleet.Gate{Path: "/", Status: 200}}}, c.plan).launcher.visitor

		var seen traffic.Visited
		seen.First = c.status
		seen.Status = c.status
		if err := v.judgeOwnProxy(seen, nil); (err == nil) != c.passes {
			t.Errorf("%s: got %v, want it to pass: %v", name, err, c.passes)
		}
		if v.service.Gate.ToleratesLogin && !c.plan.Logins.AtWeb {
			t.Errorf("%s: the proxy's login excuses the web part too", name)
		}
	}
}
