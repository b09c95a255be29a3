//go:build linux

package swap_test

import (
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/swap"
	"ringside/backends/fleet"
	"ringside/backends/traffic/traffictest"
)

// canarySites runs a test behind each proxy, set up as docs/reference/canary.md prints it.
func canarySites(t *testing.T, f func(*site)) {
	for _, kind := range traffictest.Kinds {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			f(newSite(t, traffictest.Setup{Kind: kind, Canary: true}, "127.0.0.1"))
		})
	}
}

// Promise (gate): Behind HAProxy, nginx, Caddy and Traefik, a canary that fails 30 % of its pages is rolled back in its first stage, within 200 of its responses.
func TestRealBadCanary(t *testing.T) {
	canarySites(t, func(s *site) {
		s.done(s.t, "service.deploy", actions.Args{"image": "bad"})
		s.fleet.Services[0].Gate.Interval = 50 * time.Millisecond // the default
		users := traffictest.Load{URL: s.proxy.Traffic.URL, Host: "web.example", Fast: 4, Pause: 10 * time.Millisecond}.Start(s.t)
		rec := s.act(s.t, "service.swap", actions.Args{"canary": "5,25,100"})
		res, green := users.Stop(), int64(0)
		failsWith(s.t, rec, "green failed: green had")
		for name, n := range res.By {
			if strings.Contains(name, "green") {
				green += n
			}
		}
		s.t.Logf("%d responses from green; %d of %d requests failed during the swap\n%s", green, res.Failed, res.Requests, steps(rec))
		if green > 200 || 100*res.Failed >= 3*res.Requests || slices.ContainsFunc(rec.Steps, func(x actions.StepRecord) bool { return x.Key == services.StepShare+"/25" && !x.Started.IsZero() }) {
			s.t.Error(res)
		}
		s.on(fleet.Blue, "1")
		s.only(s.t, fleet.Blue)
	})
}

// visitors returns which of the browsers get release 2.
func (s *site) visitors(browsers []*http.Client) (green []int) {
	for i, b := range browsers {
		req, _ := http.NewRequestWithContext(soon(s.t), http.MethodGet, s.proxy.Traffic.URL, nil)
		req.Host = "web.example"
		req.AddCookie(&http.Cookie{Name: "sid", Value: fmt.Sprint("user-", i)})
		res, err := b.Do(req)
		if err != nil || res.StatusCode != http.StatusOK {
			s.t.Fatal(res, err)
		}
		if res.Body.Close(); res.Header.Get("X-Version") == "2" {
			green = append(green, i)
		}
	}
	return green
}

func TestRealCanaryPinsUsers(t *testing.T) {
	canarySites(t, func(s *site) {
		s.done(s.t, "service.deploy", actions.Args{"image": "2"})
		browsers := make([]*http.Client, 100)
		for i := range browsers {
			jar, _ := cookiejar.New(nil)
			browsers[i] = &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}
		}
		s.leave(s.t, 40)
		first := s.visitors(browsers)
		if again := s.visitors(browsers); len(first) < 12 || len(first) > 70 || !slices.Equal(first, again) { // six standard deviations
			s.t.Errorf("at 40 %%, green had %v, then %v", first, again)
		}
		s.leave(s.t, 90)
		more := s.visitors(browsers)
		if slices.ContainsFunc(first, func(i int) bool { return !slices.Contains(more, i) }) {
			s.t.Errorf("green had %v, and at 90 %% %v", first, more)
		}
		s.anew()
		for range 5 { // nginx's test requests mostly reach the canary
			if st := s.look(s.t); st.Live != fleet.Blue || st.Share().Percent != 90 {
				s.t.Fatalf("%+v", st.Proxies[0].View)
			}
		}
		s.done(s.t, "service.rollback", nil)
		if left := s.visitors(browsers); left != nil {
			s.t.Errorf("after the rollback, green has %v", left)
		}
		s.only(s.t, fleet.Blue)
	})
}

func TestRealGoodCanary(t *testing.T) {
	if os.Getenv("RINGSIDE_TEST_ALL") != "1" {
		t.Skip("runs with RINGSIDE_TEST_ALL=1")
	}
	canarySites(t, func(s *site) {
		s.fleet.Services[0].Canary.Responses = 20
		s.unnoticed(12, func() {
			s.done(s.t, "service.deploy", actions.Args{"image": "2", "swap": "true", "canary": "25,50,100"})
			s.only(s.t, fleet.Green)
			s.fleet.Services[0].Canary.Responses = 1e6
			id := s.begin(s.t, actions.Args{"canary": "5"})
			s.done(s.t, swap.Abort, nil)
			failsWith(s.t, s.ended(s.t, id, nil), "ended by an abort")
			s.only(s.t, fleet.Green)
			id = s.begin(s.t, actions.Args{"canary": "5,25"})
			s.done(s.t, swap.Promote, nil)
			if rec := s.ended(s.t, id, nil); rec.Status != actions.Succeeded {
				s.t.Errorf("%s\n%s", rec.Status, steps(rec))
			}
		})
		s.proxy.Reload()
		s.on(fleet.Blue, "1")
		s.only(s.t, fleet.Blue)
	})
}
