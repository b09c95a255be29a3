package bmc

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	generic "github.com/bmc-toolbox/bmclib/v2/providers/redfish"
	"github.com/go-logr/logr"

	lab "ringside/backends/lab/bmc"
	"ringside/backends/lab/labtest"
)

func TestInventoryReadsEachPartOnce(t *testing.T) {
	t.Parallel()
	f := newServer(t)
	f.with(func() { f.on["GET /redfish/v1/Sessions"] = http.NotFound })
	parts, err := f.controller(t).Inventory(soon(t))
	must(t, err)

	var got []string
	for _, p := range parts {
		got = append(got, strings.Join(strings.Fields(p.Name+" "+p.Serial+" "+p.Firmware), " "))
	}
	if want := "system, BMC, Bay 3 S3 A1, PS1, Chassis 1, DIMM A1, TPM 7.2"; strings.Join(got, ", ") != want { // only bmclib knows the TPM
		t.Errorf("got %q, want %s", got, want)
	}
	if logins, reads := f.seen("POST"), f.seen("GET /redfish/dimm"); len(logins) != 1 || len(reads) != 1 {
		t.Errorf("got %v and %v, want one of each", logins, reads)
	}
}

func TestNMIAndMedia(t *testing.T) {
	t.Parallel()
	each(t, fast, func(t *testing.T, c *Controller, b *lab.BMC) {
		must(t, c.SendNMI(soon(t)))
		if events, err := c.Events(soon(t), 1); err != nil || !strings.Contains(fmt.Sprint(events), "NMI") {
			t.Errorf("the log has %v, %v; want the NMI", events, err)
		}
		if !redfishOnly(c) {
			return
		}

		for _, want := range []string{"http://192.0.2.1/a.iso", ""} {
			must(t, c.SetMedia(soon(t), want))
			if got, err := c.Media(soon(t)); err != nil || got != want {
				t.Errorf("mounted: %q, %v; want %q", got, err, want)
			}
		}
		if got := b.Counters().Opened; got != 1 {
			t.Errorf("%d sessions were opened, want 1", got)
		}
	})
}

func TestBmclibActsOnOurSystemAndStopsWhenCancelled(t *testing.T) {
	t.Parallel()
	f := newFake(t, false)
	ctx, cancel := context.WithCancel(soon(t))
	defer cancel()
	f.host.BMC.System = "2"
	f.with(func() {
		f.tree["/redfish/v1/Systems"] = object{"Members": []any{linkTo(fakeSystem), linkTo("/redfish/2")}}
		f.tree["/redfish/2"] = object{"Id": "2", "Actions": object{"#ComputerSystem.Reset": object{"target": "/redfish/2/Reset"}}}
		f.on["POST /redfish/2/Reset"] = func(_ http.ResponseWriter, r *http.Request) {
			cancel()
			<-r.Context().Done()
		}
	})

	err := f.controller(t).SendNMI(ctx)
	if !errors.Is(err, context.Canceled) || len(f.seen("POST /redfish/2")) != 1 || f.seen("POST "+fakeSystem) != nil {
		t.Errorf("got %v after %v; want one request to system 2, cancelled", err, f.seen("POST"))
	}
}

func TestScreenshots(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	const png = "\x89PNG\r\n\x1a\n"
	for vendor, pages := range map[string]object{
		"Dell Inc.": {"ExportServerScreenShot": object{"ServerScreenshotFile": []byte(png)}},
		"Supermicro": {"login.cgi": "url_redirect.cgi?url_name=mainmenu", "topmenu": "", "op.cgi": "<IPMI></IPMI>", "url_type=img": png, "logout.cgi": "",
			"ipmi.cgi": `<IPMI><FRU_INFO><BOARD PART_NUM="X11SCM-F"/></FRU_INFO></IPMI>`},
	} {
		f := newFake(t, false)
		f.system(object{"Manufacturer": vendor})
		f.with(func() {
			f.first = func(w http.ResponseWriter, r *http.Request) bool {
				for suffix, page := range pages {
					if strings.HasSuffix(r.RequestURI, suffix) {
						answerJSON(w, page)
						return true
					}
				}
				return false
			}
		})

		p, err := f.controller(t).Screenshot(soon(t))
		if err != nil || string(p.Data) != png || len(f.seen("POST /redfish/v1/Sessions")) != 1 {
			t.Errorf("%s: got %q, %v after %q; want the image, in one Redfish session", vendor, p.Data, err, f.seen(""))
		}
	}
}

// BenchmarkPowerState compares our Redfish driver with bmclib's provider on its own, both logged in.
func BenchmarkPowerState(b *testing.B) {
	c, _ := one(b, fast, lab.Spec{Protocol: lab.Redfish, Model: 1})
	password, err := c.cred.Secret(b.Context())
	must(b, err)
	provider := generic.New(c.host.BMC.Address, c.cred.Username, password, logr.Discard(), generic.WithPort(itoa(c.host.BMC.Port)))
	must(b, provider.Open(b.Context()))
	status(b, c)

	b.Run("ours", func(b *testing.B) {
		for b.Loop() {
			status(b, c)
		}
	})
	b.Run("bmclib", func(b *testing.B) {
		for b.Loop() {
			_, err := provider.PowerStateGet(b.Context())
			must(b, err)
		}
	})
}
