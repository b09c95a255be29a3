package bmc

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
)

func TestARefusedPasswordIsSentOnceForEachAttempt(t *testing.T) {
	t.Parallel()
	for _, method := range []string{bySession, byBasic} {
		f, dir := newFake(t, true), t.TempDir()
		f.with(func() {
			if f.basic = true; method == byBasic {
				f.on["POST /redfish/v1/Sessions"] = answers(http.StatusUnauthorized, "ResourceAtUriUnauthorized")
			}
		})
		status(t, f.command(t, dir))

		for i, step := range []struct {
			password string
			retry    bool
			wantSent int
		}{{"outdated", false, 1}, {"outdated", false, 0}, {"outdated", true, 1}, {"outdated", false, 0}, {"mistyped", false, 1}} {
			f.with(func() { f.requests = nil })
			c := f.command(t, dir)
			*c.cred = account(t, "admin", step.password)
			if step.retry {
				c.RetryLogin()
			}
			for range 2 {
				if _, err := c.Status(soon(t)); troubleOf(err) != bmcstate.WrongPassword {
					t.Errorf("%s, step %d: got %v, want a refusal", method, i, err)
				}
			}

			if sent := len(f.seen("")) - len(f.seen("GET /redfish/v1/ ")); sent != step.wantSent {
				t.Errorf("%s, step %d: sent %q, want %d with the password", method, i, f.seen(""), step.wantSent)
			}
			if text, err := os.ReadFile(c.redfish.logins.file()); err != nil || strings.Contains(string(text), step.password) {
				t.Errorf("stored %s, %v; want a record without the password", text, err)
			}
		}
		status(t, f.command(t, dir))
	}
}

func TestRefusedLoginsRestEverLonger(t *testing.T) {
	gate := loginGate{c: &Controller{host: &fleet.Host{Name: "sw001"}}}
	var attempts []int
	for minute := range 12 * 60 {
		if now := time.Unix(int64(minute)*60, 0); gate.admit("same", now) == nil {
			attempts = append(attempts, minute)
			_ = gate.noteFailure(refusal(nil), now)
		}
	}
	if want := []int{0, 30, 90, 210, 450, 690}; !slices.Equal(attempts, want) {
		t.Errorf("tried in the minutes %v, want %v", attempts, want)
	}
}

func TestAPasswordThatHasWorkedGetsOneMoreTry(t *testing.T) {
	t.Parallel()
	for _, refusals := range []int32{1, 99} {
		t.Run(fmt.Sprint(refusals), func(t *testing.T) {
			t.Parallel()
			f, dir := newFake(t, true), t.TempDir()
			status(t, f.command(t, dir))

			var refused atomic.Int32
			f.with(func() {
				f.first = func(w http.ResponseWriter, r *http.Request) bool {
					if r.Method != http.MethodPost || refused.Load() == refusals {
						return false
					}
					refused.Add(1)
					w.WriteHeader(http.StatusUnauthorized)
					return true
				}
			})

			for i := range 3 {
				if _, err := f.command(t, dir).Status(soon(t)); (err == nil) != (refusals == 1) {
					t.Errorf("command %d: got %v", i, err)
				}
			}
			if got, want := refused.Load(), min(refusals, 2); got != want {
				t.Errorf("got %d failed logins, want %d", got, want)
			}
		})
	}
}
