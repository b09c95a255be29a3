package bmc

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

import lab "ringside/backends/lab/bmc"

func TestHealthBesideUnreadRedfish(t *testing.T) {
	t.Parallel()
	c, _ := one(t, fast, lab.Spec{Protocol: lab.IPMI})
	status(t, c)

	f := newServer(t)
	f.host.BMC.TLS = nil
	web := f.controller(t)
	web.stateDir = t.TempDir()
	c.host.BMC.Driver, c.redfish, c.stateDir = "auto", newRedfish(web), web.stateDir

	expect := func(when, want string) {
		t.Helper()
		facts, err := c.examine(soon(t))
		must(t, err)
		if got := fmt.Sprintf("%s %v %s", facts.Health, facts.Faults, facts.Parts.Gap); got != want {
			t.Errorf("%s: got %q, want %q", when, got, want)
		}
	}
	failWith := func(code int) {
		f.with(func() {
			f.first = func(w http.ResponseWriter, _ *http.Request) bool { w.WriteHeader(code); return true }
		})
	}

	expect("factory certificate", " [] certificate")
	must(t, web.Pin(strings.Repeat("0", 64)))
	expect("another pin", " [] certificate_changed")
	certificate, err := web.Certificate(soon(t))
	must(t, err)
	if sent := f.seen(""); sent != nil || certificate.Trusted {
		t.Errorf("before the pin: sent %q, got %+v; want nothing sent or trusted", sent, certificate)
	}

	must(t, web.Pin(certificate.Fingerprint))
	failWith(http.StatusNotFound)
	expect("only web pages", "ok [] ")

	f.with(func() { f.first, f.tree["/redfish/drive"] = nil, partWith("Bay 3", "Enabled", "Warning") })
	expect("pinned", "warning [drive Bay 3: warning] ")

	failWith(http.StatusServiceUnavailable)
	expect("unavailable", "warning [drive Bay 3: warning] redfish")

	f.with(func() {
		f.first = nil
		f.tree["/redfish/drive"] = partWith("Bay 3", "Enabled", "OK")
		f.tree["/redfish/dimm"] = "not JSON"
	})
	expect("replaced, with another part unread", " [] parts")
}
