package bmc

import (
	"compress/gzip"
	"crypto/tls"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	lab "ringside/backends/lab/bmc"
)

// answers returns a handler that responds with a status and a message ID.
func answers(status int, id string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		answerJSON(w, object{"error": object{"@Message.ExtendedInfo": []any{object{"MessageId": "Base.1.8." + id, "Message": id}}}})
	}
}

// moved redirects to the location that path returns.
func moved(status int, path func(string) string) func(http.ResponseWriter, *http.Request) bool {
	return func(w http.ResponseWriter, r *http.Request) bool {
		to := path(r.URL.Path)
		if to != r.URL.Path {
			http.Redirect(w, r, to, status)
		}
		return to != r.URL.Path
	}
}

// takes returns a PATCH handler that responds 412 unless ok accepts the If-Match value, and
// otherwise stores the boot override.
func (f *fake) takes(ok func(match string) bool) func(http.ResponseWriter, *http.Request) bool {
	return func(w http.ResponseWriter, r *http.Request) bool {
		w.Header().Set("ETag", `W/"7"`)
		if r.Method != http.MethodPatch {
			return false
		}
		if !ok(r.Header.Get("If-Match")) {
			w.WriteHeader(http.StatusPreconditionFailed)
			return true
		}
		f.system(object{"Boot": object{"BootSourceOverrideTarget": "Pxe", "BootSourceOverrideEnabled": "Once"}})
		w.WriteHeader(http.StatusNoContent)
		return true
	}
}

// Real vendors' BMCs deviate from the standard in these ways, and all of them must work.
func TestHabits(t *testing.T) {
	sessions := "POST /redfish/v1/Sessions"
	offered := func(types ...string) func(*fake) {
		return func(f *fake) {
			f.system(object{"Actions": object{"#ComputerSystem.Reset": object{"target": fakeSystem + "/Reset", "ResetType@Redfish.AllowableValues": types}}})
		}
	}
	power := func(c *Controller) (any, error) {
		f, err := c.Status(t.Context())
		return f != nil && f.Power == bmcstate.On, err
	}
	cycle := func(c *Controller) (any, error) { return c.Ways(t.Context(), bmcstate.Cycle) }
	boot := func(d Device) func(*Controller) (any, error) {
		return func(c *Controller) (any, error) {
			b, err := c.SetBoot(t.Context(), Boot{Device: d})
			return b.Device, err
		}
	}
	sensors := func(c *Controller) (any, error) {
		list, err := c.Sensors(t.Context())
		var names []string
		for _, s := range list {
			names = append(names, s.Name)
		}
		return strings.Join(names, " "), err
	}
	events := func(c *Controller) (any, error) { list, err := c.Events(t.Context(), 5); return len(list), err }
	for _, h := range []struct {
		name string
		is   func(*fake)
		do   func(*Controller) (any, error)
		want any // the expected result or error text
		sent string
	}{
		{"sessions are refused, passwords taken", func(f *fake) { f.basic, f.on[sessions] = true, answers(401, "ResourceAtUriUnauthorized") }, power, true, ""},
		{"all sessions are taken, passwords too", func(f *fake) { f.basic, f.on[sessions] = true, answers(503, "SessionLimitExceeded") }, power, true, ""},
		{"a session without a token", func(f *fake) { f.basic, f.on[sessions] = true, answers(201, "Created") }, power, true, ""},
		{"all sessions are taken, and no passwords", func(f *fake) { f.on[sessions] = answers(400, "Oem.MaximumSessionsReached") }, power, "all BMC sessions are in use", ""},
		{"paths end with a slash", func(f *fake) {
			f.first = moved(308, func(p string) string { return strings.TrimSuffix(p, "/") + "/" })
			for path, v := range f.tree {
				f.tree[strings.TrimSuffix(path, "/")+"/"] = v
			}
			f.on[sessions+"/"] = func(w http.ResponseWriter, r *http.Request) { f.session(w, `"secret"`) }
		}, power, true, ""},
		{"paths end without one", func(f *fake) {
			f.first = moved(301, func(p string) string { return cut(p) })
			f.tree["/redfish/v1"] = f.tree["/redfish/v1/"]
			f.on["GET /redfish/v1"] = func(w http.ResponseWriter, _ *http.Request) { answerJSON(w, f.tree["/redfish/v1"]) }
		}, power, true, ""},
		{"another host is named", func(f *fake) {
			f.first = func(w http.ResponseWriter, r *http.Request) bool {
				http.Redirect(w, r, "https://192.0.2.1"+r.URL.Path, http.StatusPermanentRedirect)
				return true
			}
		}, power, "which is not the configured address", ""},
		{"a field of another kind", func(f *fake) { f.system(object{"MemorySummary": "32 GB", "Status": []any{}}) }, power, true, ""},

		{"only without the slash", func(f *fake) {
			f.tree["/redfish/v1"] = f.tree["/redfish/v1/"]
			delete(f.tree, "/redfish/v1/")
			f.on["GET /redfish/v1"] = func(w http.ResponseWriter, _ *http.Request) { answerJSON(w, f.tree["/redfish/v1"]) }
			f.on["GET /redfish/v1/"] = answers(404, "ResourceMissingAtURI")
		}, power, true, ""},
		{"compressed answers", func(f *fake) {
			f.on["GET "+fakeSystem] = func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Encoding", "gzip")
				z := gzip.NewWriter(w)
				_, _ = z.Write([]byte(`{"PowerState": "On"}`))
				_ = z.Close()
			}
		}, power, true, ""},

		{"no power cycle", offered("On", "ForceOff", "ForceRestart"), cycle, []Way{{bmcstate.ForceOff, bmcstate.TurnOn}}, ""},
		{"neither cycle nor reset", offered("On", "ForceOff", "GracefulShutdown"), cycle, []Way{{bmcstate.ForceOff, bmcstate.TurnOn}}, ""},
		{"a maker's own power cycle", offered("On", "ForcePowerCycle"), cycle, []Way{{bmcstate.Cycle}}, ""},
		{"nothing to restart with", offered("On", "Nmi"), cycle, "cannot cycle its host", ""},
		{"the list of resets is not there", func(f *fake) {
			f.system(object{"Actions": object{"#ComputerSystem.Reset": object{"target": fakeSystem + "/Reset", "@Redfish.ActionInfo": "/nowhere"}}})
		}, cycle, []Way{{bmcstate.Cycle}, {bmcstate.ForceOff, bmcstate.TurnOn}, {bmcstate.Reset}}, ""},

		{"boot flag under another name", func(f *fake) {
			f.system(object{"Boot": object{"BootSourceOverrideTarget": "None", "BootSourceOverrideEnabled": "Disabled", "BootSourceOverrideTarget@Redfish.AllowableValues": []string{"None", "CD/DVD"}}})
		}, boot(CDROM), NoDevice, `"BootSourceOverrideTarget":"CD/DVD"`},
		{"legacy mode", func(f *fake) {
			f.system(object{"Boot": object{"BootSourceOverrideTarget": "None", "BootSourceOverrideEnabled": "Disabled", "BootSourceOverrideMode": "Legacy"}})
		}, boot(PXE), NoDevice, `"BootSourceOverrideMode":"Legacy"`},
		{"a mode each time", func(f *fake) {
			f.system(object{"Boot": object{"BootSourceOverrideTarget": "None", "BootSourceOverrideMode": "UEFI"}})
			f.first = func(w http.ResponseWriter, r *http.Request) bool {
				last := f.seen("PATCH")
				refused := r.Method == http.MethodPatch && !strings.Contains(last[len(last)-1], `"BootSourceOverrideMode":"UEFI"`)
				if refused {
					answers(400, "PropertyMissing")(w, r)
				}
				return refused
			}
		}, boot(PXE), NoDevice, `"BootSourceOverrideMode":"UEFI"`},
		{"no such boot device", func(f *fake) {
			f.system(object{"Boot": object{"BootSourceOverrideTarget": "None", "BootSourceOverrideTarget@Redfish.AllowableValues": []string{"Hdd"}}})
		}, boot(PXE), "cannot boot its host from pxe", ""},
		{"boot flags of the next start", func(f *fake) {
			f.system(object{"@Redfish.Settings": object{"SettingsObject": object{"@odata.id": fakeSystem + "/SD"}}})
			f.tree[fakeSystem+"/SD"] = object{"Boot": object{"BootSourceOverrideTarget": "Pxe", "BootSourceOverrideEnabled": "Once"}}
		}, boot(PXE), PXE, "PATCH " + fakeSystem + "/SD"},
		{"only strong ETags", func(f *fake) { f.first = f.takes(func(m string) bool { return m == `"7"` }) }, boot(PXE), PXE, ""},
		{"no ETag", func(f *fake) { f.first = f.takes(func(m string) bool { return m == "" }) }, boot(PXE), PXE, ""},

		{"many chassis, some not there", func(f *fake) {
			f.system(object{"Links": object{"Chassis": []any{object{"@odata.id": "/c/1"}}}})
			f.tree["/redfish/v1/"].(object)["Chassis"] = object{"@odata.id": "/c"}
			f.tree["/c"] = object{"Members": []any{object{"@odata.id": "/c/1"}, object{"@odata.id": "/c/2"}, object{"@odata.id": "/c/3"}, object{"@odata.id": "/c/4"}}}
			f.tree["/c/1"] = object{"Thermal": object{"@odata.id": "/t"}, "Power": object{"@odata.id": "/nowhere"}}
			f.tree["/t"] = object{"Temperatures": []any{object{"Name": "CPU", "ReadingCelsius": 40}}}
			f.tree["/c/2"] = object{"Sensors": object{"@odata.id": "/s"}}
			f.tree["/s"] = object{"Members": []any{object{"@odata.id": "/s/1"}, object{"@odata.id": "/s/2"}}}
			f.tree["/s/2"] = object{"Name": "GPU", "ReadingType": "Temperature", "Reading": 50}
			f.tree["/c/3"] = object{"Thermal": object{"@odata.id": "/t"}, "Links": object{"ComputerSystems": []any{object{"@odata.id": "/another"}}}}
		}, sensors, "CPU GPU", ""},
		{"sensors that are only listed", func(f *fake) {
			f.system(object{"Links": object{"Chassis": []any{object{"@odata.id": "/c/1"}}}})
			f.tree["/c/1"] = object{"Sensors": object{"@odata.id": "/nowhere"}}
		}, sensors, "lists sensors but returns none", ""},
		{"the best log is not there", func(f *fake) {
			f.system(object{"LogServices": object{"@odata.id": "/l"}})
			f.tree["/l"] = object{"Members": []any{object{"@odata.id": "/l/SEL"}, object{"@odata.id": "/l/AuditLog"}, object{"@odata.id": "/l/Log1"}}}
			f.tree["/l/Log1"] = object{"Entries": object{"@odata.id": "/e"}}
			f.tree["/e"] = object{"Members": []any{object{"Id": 1, "Message": "m"}, object{"Id": "2", "Message": "m"}}}
		}, events, 2, ""},
	} {
		t.Run(h.name, func(t *testing.T) {
			f := newFake(t, true)
			h.is(f)
			got, err := h.do(f.controller(t))
			if why, fails := h.want.(string); fails && err != nil {
				if !strings.Contains(err.Error(), why) {
					t.Errorf("%v", err)
				}
			} else if err != nil || fmt.Sprint(got) != fmt.Sprint(h.want) {
				t.Errorf("%v %v, want %v", got, err, h.want)
			}
			if sent := f.seen(""); !slices.ContainsFunc(sent, func(r string) bool { return strings.Contains(r, h.sent) }) {
				t.Errorf("sent %q", sent)
			}
		})
	}
}

// This test covers IPMI accounts without a name, and BMCs with a K_G key.
func TestIPMIAccounts(t *testing.T) {
	t.Parallel()
	for _, h := range []struct {
		name string
		spec lab.Spec
		user string
		key  string
		says string
	}{
		{"no user name", lab.Spec{Nameless: true}, "", "", ""},
		{"no user name, and there is one", lab.Spec{}, "", "", "the BMC does not recognise the user name"},
		{"second key", lab.Spec{Key: "K_G"}, lab.Username, "K_G", ""},
		{"binary second key", lab.Spec{Key: "\x01\x02"}, lab.Username, "0x0102", ""},
		{"second key not known", lab.Spec{Key: "K_G"}, lab.Username, "", "set bmc.kg to the credential that holds it"},
		{"another second key", lab.Spec{Key: "K_G"}, lab.Username, "other", "wrong BMC key (K_G)"},
		{"no digits", lab.Spec{Key: "K_G"}, lab.Username, "0xyz", "not valid hex"},
	} {
		t.Run(h.name, func(t *testing.T) {
			t.Parallel()
			c, _ := one(t, fast, h.spec)
			c.cred.Username = h.user
			if h.key != "" {
				c.second = new(account(t, "", h.key))
				c.second.Name = "second"
			}
			if h.spec.Key != "" && h.says != "" { // the BMC ignores messages signed with a different key
				waits(c, doubtful)
			}
			f, err := c.Status(t.Context())
			if h.says == "" && (err != nil || f.Power != bmcstate.On) || h.says != "" && (err == nil || !strings.Contains(err.Error(), h.says)) {
				t.Errorf("%+v %v", f, err)
			}
		})
	}
}

// A BMC that takes twice the timeout to respond can still be read and switched, without a
// second login.
func TestSlowIPMI(t *testing.T) {
	t.Parallel()
	l := start(t, fast, lab.Spec{Name: "sw001"})
	const wait = 250 * time.Millisecond
	r, h, err := newRelay(l.Hosts()[0], wait)
	must(t, err)
	t.Cleanup(r.close)
	c := opened(t, New(h, l.Credentials()[lab.Credential]))
	i, _ := c.drivers()
	i.wait = wait
	until(t, "an answer", func() bool { _, err := c.Status(soon(t)); return err == nil })
	must(t, c.Switch(soon(t), bmcstate.ForceOff))
}

func cut(path string) string { return "/" + strings.Trim(path, "/") }

// This test covers old TLS versions and certificates without a name.
func TestTLSHabits(t *testing.T) {
	for _, h := range []struct {
		name string
		conf *tls.Config
		pin  string // "" to use the CA
		says string
	}{
		{"RSA key exchange only", &tls.Config{MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{tls.TLS_RSA_WITH_AES_128_GCM_SHA256}}, "", ""},
		{"TLS 1.1", &tls.Config{MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS11}, "", "supports only TLS 1.1 or older"},
		{"pinned", nil, "it", ""},
		{"pinned another one", nil, strings.Repeat("ab", 32), "does not match the pinned one"},
	} {
		f := newFake(t, true)
		f.listen(t, false, h.conf)
		if h.pin != "" {
			f.host.BMC.TLS = &fleet.TLS{Fingerprints: []string{h.pin}}
			if h.pin == "it" {
				f.host.BMC.TLS.Fingerprints[0] = strings.ToUpper(fingerprint(f.Certificate()))
			}
		}
		facts, err := f.controller(t).Status(t.Context())
		if h.says == "" && (err != nil || facts.Insecure != "") || h.says != "" && (err == nil || !strings.Contains(err.Error(), h.says)) {
			t.Errorf("%s: %+v %v", h.name, facts, err)
		}
	}
}
