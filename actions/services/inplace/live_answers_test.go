package inplace

import (
	"testing"

	"ringside/actions"
	"ringside/actions/services/gate"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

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

		var seen sitecheck.Response
		seen.FirstStatus = c.status
		seen.Status = c.status
		if err := v.judgeOwnProxy(seen, nil); (err == nil) != c.passes {
			t.Errorf("%s: got %v, want it to pass: %v", name, err, c.passes)
		}
		if v.service.Gate.ToleratesLogin && !c.plan.Logins.AtWeb {
			t.Errorf("%s: the proxy's login excuses the web part too", name)
		}
	}
}

func TestAnUnwatchedReleaseExcusesNoBrokenHomePage(t *testing.T) {
	for name, c := range map[string]struct {
		ends     *unfinished
		workedAt string
		noProbes bool
		mustWork bool
	}{
		"killed in its watch":    {ends: &unfinished{Accepts: true}, workedAt: "proxy", mustWork: true},
		"killed while closed":    {ends: &unfinished{}, workedAt: "proxy", mustWork: true},
		"broken before that":     {ends: &unfinished{Accepts: true}},
		"broken after its watch": {workedAt: "proxy"},
		"with no_probes":         {ends: &unfinished{Accepts: true}, workedAt: "proxy", noProbes: true},
	} {
		p := planner{env: &actions.Env{Fleet: &fleet.Fleet{}}}
		p.env.Fleet.NoProbes = c.noProbes
		p.now.Change.FrontPageAt = c.workedAt
		p.plan.Unfinished = c.ends
		p.service.Ports.Blue = 7001

		p.inheritFrontPage()
		if isWatched := p.plan.FrontAt != ""; isWatched != c.mustWork || p.plan.AsksFront != c.mustWork {
			t.Errorf("%s: the page is tested: %t, and watched: %t; want %t", name, p.plan.AsksFront, isWatched, c.mustWork)
		}
	}
}
