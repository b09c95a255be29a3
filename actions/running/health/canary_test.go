package health

import (
	"slices"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/sitecheck"
	"ringside/backends/webserver"
)

func TestOnlyACanaryWaitsForItsBusyPages(t *testing.T) {
	for name, c := range map[string]struct {
		want    expectation
		every   int // seconds between two checkouts
		fails   bool
		outcome string
	}{
		"a good canary":      {expectation{isCanary: true}, 17, false, "works at 18"},
		"a bad canary":       {expectation{isCanary: true}, 17, true, "failed at 68"},
		"no checkout":        {expectation{isCanary: true}, 99, false, "works at 30"},
		"a later host":       {expectation{}, 17, false, "works at 10"},
		"a later look":       {expectation{isCanary: true, isRecheck: true}, 17, false, "works at 10"},
		"back from a drain":  {expectation{isCanary: true, isRecheck: true, Awaiting: actions.Awaiting{IsBackInPool: true}}, 17, false, "works at 18"},
		"frequent checkouts": {expectation{isCanary: true}, 3, true, "failed at 40"},
	} {
		q := &inquiry{}
		got := inquire(q, func(second int) {
			from := int(q.current.Evidence.From.Size)
			checkouts := second/c.every - from/c.every
			r := webserver.Requests{Earlier: 180, Total: 3 * (second - from), UnseenPages: 1 - min(1, checkouts)}
			if c.fails {
				r.Errors, r.OnDeadNoticeablePage = checkouts, checkouts
			}
			newPlaceWatch(&c.want, nil).logs.judgeTraffic(q, webserver.LogReading{End: webserver.Mark{Inode: 1, Size: int64(second)}, Requests: r})
		})
		if got != c.outcome {
			t.Errorf("%s: got %q, want %q", name, got, c.outcome)
		}
	}
}

func TestACanarysNewRedirectIsSaidAndPausesNothing(t *testing.T) {
	for isCanary, want := range map[bool][]string{
		true:  {"the new redirect of 1 busy page, since the access log does not say where it leads"},
		false: nil,
	} {
		q := &inquiry{}
		w := newPlaceWatch(&expectation{isCanary: isCanary}, nil)
		outcome := inquire(q, func(int) {
			r := webserver.Requests{Earlier: 180, Total: 30, MovedPages: 1}
			w.logs.judgeTraffic(q, webserver.LogReading{End: webserver.Mark{Inode: 1, Size: 1}, Requests: r})
		})
		if outcome != "works at 10" || !slices.Equal(w.logs.unknown, want) {
			t.Errorf("canary %t: got %q and %q, want it to work at 10, and %q", isCanary, outcome, w.logs.unknown, want)
		}
	}
}

func TestWhatWasAcceptedIsNotWatchedAgain(t *testing.T) {
	log := component{Kind: kindTraffic, Name: "access.log", Altered: true}
	consent := actions.Consent{}.Accept([]actions.Finding{(&expectation{isCanary: true}).findingOf(log)})

	for errorsPerSecond, want := range map[int]string{0: "failed at 10", 1: "failed at 40"} {
		q := &inquiry{current: log}
		got := inquire(q, func(second int) {
			seconds := second - int(q.current.Evidence.From.Size)
			r := webserver.Requests{Earlier: 480, Total: 5 * seconds, Refused: 3 * seconds, Errors: errorsPerSecond * seconds}
			newPlaceWatch(&expectation{consent: consent}, nil).logs.judgeTraffic(q, webserver.LogReading{End: webserver.Mark{Inode: 1, Size: int64(second)}, Requests: r})
		})
		if got != want {
			t.Errorf("with %d errors a second: got %q, want %q", errorsPerSecond, got, want)
		}
	}
}

func TestEarlierAnswersSaveThePauseButNoCheck(t *testing.T) {
	at := func(second, status int) datedAnswer {
		return datedAnswer{Response: sitecheck.Response{Status: status}, at: started.Add(time.Duration(second) * time.Second)}
	}
	for name, c := range map[string]struct {
		recent []datedAnswer
		want   bool
	}{
		"a pause apart":  {[]datedAnswer{at(0, 200), at(9, 200), at(10, 200)}, true},
		"too close":      {[]datedAnswer{at(9, 200), at(10, 200)}, false},
		"none is fresh":  {[]datedAnswer{at(0, 200), at(5, 200)}, false},
		"they disagree":  {[]datedAnswer{at(0, 404), at(10, 200)}, false},
		"nothing recent": {nil, false},
	} {
		if _, got := findSteadyPair(c.recent, sitecheck.MinInterval, started.Add(11*time.Second)); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestAGatesAnswersCountWhileNoContainerChanges(t *testing.T) {
	site := component{Kind: kindSite, Site: sitecheck.Site{Port: 8080}, Answer: sitecheck.Response{Status: 200}}
	answer := func(status int, lives string) datedAnswer {
		return datedAnswer{Response: sitecheck.Response{Status: status}, lives: lives}
	}
	for name, c := range map[string]struct {
		answers []datedAnswer
		want    bool
	}{
		"two good ones":     {[]datedAnswer{answer(200, "web 2"), answer(200, "web 2")}, true},
		"a restart between": {[]datedAnswer{answer(200, "web 1"), answer(200, "web 2")}, false},
		"a worse one":       {[]datedAnswer{answer(404, "web 2"), answer(200, "web 2")}, false},
	} {
		p := &newPlaceWatch(&expectation{followsGates: true}, &requestBudget{memory: &Memory{}}).prober
		p.at, p.lives = time.Now(), "web 2"
		for _, a := range c.answers {
			p.budget.remember(site.Site, false, a)
		}
		if got := p.takeGateAnswers(site, nil); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}

		web := component{Kind: kindContainer, Name: "web", Life: "2"}
		now := snapshot{At: time.Now().Add(sitecheck.MinInterval), Components: map[string]component{web.key(): web}}
		p.ageContainers(&now)
		if age := now.Components[web.key()].Age; (age >= sitecheck.MinInterval) != c.want {
			t.Errorf("%s: got the age %v, want the gate's time counted: %v", name, age, c.want)
		}
	}
}
