package bmc

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/bmc/bmcstate"
	lab "ringside/backends/lab/bmc"
)

func TestAPlanLogsInOnceOverEachProtocol(t *testing.T) {
	t.Parallel()
	c, _, b := both(t)
	c.BeginPlan(PlanNeeds{IsHurried: true})

	_, startErr := c.Start(soon(t))
	_, identityErr := c.Identity(soon(t))
	c.StartingSince(soon(t))
	c.AskIfUpdating(soon(t))
	if got := b.Counters().Opened; got != 2 || startErr != nil || identityErr != nil {
		t.Errorf("got %d logins, %v and %v; want 2 logins", got, startErr, identityErr)
	}
	if n := c.Notes(); n.IsUpdating || n.Unanswered != nil || n.WorkedAround != nil {
		t.Errorf("got %+v of a healthy BMC, want no notes", n)
	}

	c.changeVisit(func(v *visit) { v.began = v.began.Add(-visitLasts) })
	c.releaseRedfish(soon(t), c.endOldVisit())
	if got := b.Counters().Open; got != 1 {
		t.Errorf("got %d sessions after the plan, want only IPMI's", got)
	}
}

func TestAHurriedPlansQuestionsShareOneLimit(t *testing.T) {
	t.Parallel()
	c, _, b := both(t)
	c.BeginPlan(PlanNeeds{IsHurried: true})
	status(t, c)
	countRedfishRequests := func() (n int) {
		for name, times := range b.Counters().Commands {
			if strings.Contains(name, "/redfish") {
				n += times
			}
		}
		return n
	}
	before := countRedfishRequests()
	c.changeVisit(func(v *visit) {
		v.spent = time.Hour
		v.lastConsult = time.Now().Add(time.Hour)
	})

	c.StartingSince(soon(t))
	c.AskIfUpdating(soon(t))
	n := c.Notes()
	if want := []string{"the self-test", "a firmware update"}; !slices.Equal(n.Unanswered, want) || n.Gap != bmcstate.GapTime {
		t.Errorf("got %+v, want %q unanswered for lack of time", n, want)
	}
	if got := countRedfishRequests() - before; got != 0 {
		t.Errorf("got %d requests to Redfish after the limit, want none", got)
	}
}

func TestAnErrorThatIsWorkedAroundIsNoted(t *testing.T) {
	t.Parallel()
	c, fillIPMI, _ := both(t)
	fillIPMI()

	for _, plan := range []string{"first", "second"} { // the second finds Redfish standing in
		c.BeginPlan(PlanNeeds{})
		status(t, c)
		if got := c.Notes().WorkedAround; len(got) != 1 || !strings.Contains(got[0], "since IPMI fails: all BMC sessions") {
			t.Errorf("the %s plan: got %q, want IPMI's error", plan, got)
		}
	}
}

func TestAnUpdateIsNotWorkedAround(t *testing.T) {
	t.Parallel()
	c, _, _ := both(t)
	for ctx, want := range map[context.Context]int{soon(t): 1, DespiteUpdate(soon(t)): 2} {
		calls := 0
		_ = c.sendOnce(ctx, "test", patience, func(context.Context, driver) error {
			calls++
			return unsentError{errUpdating}
		})
		if calls != want {
			t.Errorf("got %d calls, want %d", calls, want)
		}
	}
}

func (f *fake) addManager(state string) {
	f.with(func() {
		f.tree["/redfish/v1/"].(object)["Managers"] = object{"@odata.id": "/m"}
		f.tree["/m"] = object{"Members": []any{object{"@odata.id": "/m/1"}}}
		f.tree["/m/1"] = object{"Status": object{"State": state}, "Actions": object{"#Manager.Reset": object{"target": "/m/1/Reset"}}}
	})
}

func TestIPMISaysThatItIsUpdating(t *testing.T) {
	t.Parallel()
	c, _, b := both(t)
	must(t, b.Set(lab.Updating, true))
	c.BeginPlan(PlanNeeds{})

	c.AskIfUpdating(soon(t))
	if err := c.RestartBMC(soon(t)); !c.Notes().IsUpdating || !SaysUpdating(err) {
		t.Errorf("got %+v and %v; want an update, and no reset", c.Notes(), err)
	}
	must(t, c.RestartBMC(DespiteUpdate(soon(t))))
}

func TestAnUpdateThatBeginsAfterThePlanStopsTheCut(t *testing.T) {
	t.Parallel()
	c, _, b := both(t)
	c.BeginPlan(PlanNeeds{})
	c.AskIfUpdating(soon(t))
	must(t, b.Set(lab.Updating, true))
	c.askedOfUpdate = c.askedOfUpdate.Add(-time.Minute)

	if err := c.Switch(soon(t), bmcstate.ForceOff); !SaysUpdating(err) || b.Counters().Cuts != 0 {
		t.Errorf("got %v and %d cuts; want an update, and no cut", err, b.Counters().Cuts)
	}
}

func TestAResumedRunAsksAboutAnUpdate(t *testing.T) {
	t.Parallel()
	c, _, b := both(t)
	must(t, b.Set(lab.Updating, true))
	c.BeginPlan(PlanNeeds{MayOwePower: true})

	if err := c.Switch(soon(t), bmcstate.ForceOff); !SaysUpdating(err) || b.Counters().Cuts != 0 {
		t.Errorf("got %v and %d cuts; want an update, and no cut", err, b.Counters().Cuts)
	}
}

func TestAFailingUpdateServiceIsUnanswered(t *testing.T) {
	t.Parallel()
	for status, want := range map[int]int{http.StatusInternalServerError: 1, http.StatusForbidden: 0} {
		f := newFake(t, true)
		f.addManager("Enabled")
		f.with(func() {
			f.tree["/redfish/v1/"].(object)["UpdateService"] = linkTo("/redfish/update")
			f.on["GET /redfish/update"] = answers(status, "GeneralError")
		})
		c := f.controller(t)
		c.BeginPlan(PlanNeeds{})
		if c.AskIfUpdating(soon(t)); len(c.Notes().Unanswered) != want {
			t.Errorf("%d: got %+v, want %d unanswered", status, c.Notes(), want)
		}
	}
}

func TestTheUpdateServiceSaysThatItIsUpdating(t *testing.T) {
	t.Parallel()
	for service, want := range map[string]bool{
		`{"Status": {"State": "Updating"}}`:                                       true,
		`{"Status": {"State": "Enabled"}, "Oem": {"Hpe": {"State": "Writing"}}}`:  true,
		`{"Status": {"State": "Enabled"}, "Oem": {"Hpe": {"State": "Complete"}}}`: false,
	} {
		f := newFake(t, true)
		f.addManager("Enabled")
		f.with(func() {
			f.tree["/redfish/v1/"].(object)["UpdateService"] = linkTo("/redfish/update")
			f.tree["/redfish/update"] = json.RawMessage(service)
		})
		c := f.controller(t)
		c.BeginPlan(PlanNeeds{})
		if c.AskIfUpdating(soon(t)); c.Notes().IsUpdating != want {
			t.Errorf("%s: got %+v, want an update: %t", service, c.Notes(), want)
		}
	}
}

func TestRedfishSaysThatItIsUpdating(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(*fake){
		"manager": func(f *fake) { f.addManager(stateUpdating) },
		"message": func(f *fake) {
			f.addManager("Enabled")
			f.with(func() { f.on["GET /m/1"] = answers(http.StatusServiceUnavailable, "UpdateInProgress") })
		},
	} {
		f := newFake(t, true)
		spoil(f)
		c := f.controller(t)
		c.BeginPlan(PlanNeeds{})
		c.AskIfUpdating(soon(t))
		if err := c.RestartBMC(soon(t)); !c.Notes().IsUpdating || !SaysUpdating(err) || f.seen("POST /m/1/Reset") != nil {
			t.Errorf("%s: got %+v, %v and %q; want an update, and no reset", name, c.Notes(), err, f.seen("POST"))
		}
	}
}

func TestAManagersErrorIsKept(t *testing.T) {
	t.Parallel()
	f := newFake(t, true)
	f.addManager("Enabled")
	f.with(func() { f.on["GET /m/1"] = answers(http.StatusInternalServerError, "InternalError") })
	if err := f.controller(t).RestartBMC(soon(t)); err == nil || !strings.Contains(err.Error(), "InternalError") {
		t.Errorf("got %v, want the BMC's error", err)
	}
}

func TestASystemMeansRedfish(t *testing.T) {
	t.Parallel()
	c, _, b := both(t)
	c.host.BMC.System = "2"
	if err := c.Switch(soon(t), bmcstate.ForceOff); err == nil || b.Counters().Datagrams != 0 {
		t.Errorf("got %v after %d datagrams, want an error, since there is no such system, and none", err, b.Counters().Datagrams)
	}
}

func TestTheSetupAndTheStateStartingCountAsAStart(t *testing.T) {
	t.Parallel()
	for _, system := range []object{{"BootProgress": object{"LastState": "SetupEntered"}}, {"Status": object{"State": "Starting"}}} {
		f := newFake(t, true)
		f.system(system)
		if status(t, f.controller(t)).StartingSince.IsZero() {
			t.Errorf("%v: got no start, want one", system)
		}
	}
}

// refuse records a refusal as if a protocol had just met it twice.
func refuse(t *testing.T, g *loginGate) {
	t.Helper()
	g.prepare()
	password, err := g.c.secrets.get(soon(t), *g.c.cred)
	must(t, err)
	g.account = markLogin(g.c.cred.Username, password)
	g.mark = g.account
	for range 2 {
		_ = g.noteFailure(refusal(nil), time.Now())
	}
}

func TestRefusalsCountForBothProtocols(t *testing.T) {
	t.Parallel()
	c, _, _ := both(t)
	_, err := c.Identity(soon(t))
	must(t, err)
	i, r := c.drivers()
	must(t, c.logOut(soon(t), i, r))

	c.lastLogin = login{} // it was long ago
	refuse(t, &r.logins)
	if _, err := c.Status(soon(t)); troubleOf(err) != bmcstate.WrongPassword {
		t.Errorf("got %v, want Redfish's refusal for IPMI too", err)
	}

	c.RetryLogin()
	status(t, c)
	if got := c.loadLogins("redfish"); got.Refused != "" {
		t.Errorf("got %+v after a good login, want no refusal", got)
	}
}

func TestAnAccountForIPMIIsNotTriedOnRedfishAgain(t *testing.T) {
	t.Parallel()
	c, _, _ := both(t)
	status(t, c)
	c.lastLogin.at = time.Now()
	i, r := c.drivers()
	refuse(t, &r.logins)
	must(t, c.logOut(soon(t), i, nil))

	c.BeginPlan(PlanNeeds{MayOwePower: true})
	status(t, c)
	if later := time.Now().AddDate(0, 1, 0); r.logins.admit(r.logins.mark, later) == nil || !c.hasRedfishRefused(soon(t)) {
		t.Error("Redfish gets the password again, want that only if the user asks")
	}
	c.BeginPlan(PlanNeeds{RetriesLogin: true})
	must(t, r.logins.admit(r.logins.mark, time.Now()))
}
