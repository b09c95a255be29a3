//go:build linux

package stored

import (
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"os"
	"strings"

	"ringside/backends/lab"
	"ringside/backends/lab/bmc"
)

// factoryCertificate has sw001, whose BMC has a certificate that no CA vouches for.
func factoryCertificate(w *world) {
	redfish(w)
	w.fleet.Hosts[0].BMC.TLS = nil

	port := w.lab.BMC("sw001").Port()
	conn, err := tls.Dial("tcp", fmt.Sprint("127.0.0.1:", port), &tls.Config{InsecureSkipVerify: true})
	w.must(err)
	defer conn.Close()

	sum := sha256.Sum256(conn.ConnectionState().PeerCertificates[0].Raw)
	w.names["fingerprint"] = fmt.Sprintf("%x", sum)
	w.names["pin's file"] = fmt.Sprintf("%%3A%d.json", port)
}

var isTrusted = lists("power status sw001", "power=on")

func trustsOnlyThePin(w *world) {
	if !isTrusted(w) {
		w.t.Errorf("got %+v, want the pinned BMC to answer", w.run("", "power status sw001"))
	}

	w.must(w.lab.BMC("sw001").Set(bmc.UnknownCA, true))
	if !lists("power pin sw001 --dry-run", "key=pin/changed")(w) || isTrusted(w) {
		w.t.Errorf("got %+v, want another certificate to be refused", w.run("", "power pin sw001 --dry-run --output json"))
	}
}

// bothProtocols has sw001 and sw002, whose BMCs speak IPMI and Redfish.
func bothProtocols(w *world) {
	hosts := bmc.Many(2)
	for i := range hosts {
		hosts[i].Protocol = bmc.Both
	}
	w.start(lab.Options{Speed: 200, Hosts: hosts, Engines: []lab.EngineOptions{}})
}

func (w *world) setFault(fault bmc.Fault, on bool) {
	for _, h := range w.fleet.Hosts {
		w.must(w.lab.BMC(h.Name).Set(fault, on))
	}
}

// seeFaults lets the release find a failed power supply in both hosts, and acknowledge that of sw002.
func seeFaults(w *world) {
	w.setFault(bmc.SupplyFault, true)
	w.run(*binary, "status")
	w.succeed(*binary, "ack add sw002 --for 2d")
}

// remembersFaults checks that the faults stay while Redfish cannot be read. This lab's hosts are healthy.
func remembersFaults(w *world) {
	w.setFault(bmc.UnknownCA, true)
	for host, ack := range map[string]string{"sw001": "", "sw002": "acknowledged by root: test"} {
		if !lists("status", "id=bmc/health/"+host, "severity=critical", "acknowledged="+ack)(w) {
			w.t.Errorf("got %v, want the fault of %s, with the acknowledgement %q", w.rows("", "status"), host, ack)
		}
	}
}

// nameBMCFiles adds the names of each BMC's records, which depend on its port.
func (w *world) nameBMCFiles() {
	for _, h := range w.fleet.Hosts {
		w.names[h.Name+"'s files"] = h.Name + "-" + shortSum(fmt.Sprint("bmc/", h.Name, " ", h.BMC.Address, " ", h.BMC.Port))
	}
}

// recordedBMCs is bothProtocols, in which the release's records of parts and logins apply.
func recordedBMCs(w *world) {
	bothProtocols(w)
	w.nameBMCFiles()

	password, err := os.ReadFile(w.fleet.Credentials[bmc.Credential].Password.File)
	w.must(err)
	sum := sha256.Sum256([]byte("ringside login\x00" + strings.TrimSpace(string(password))))
	w.names["password's mark"] = fmt.Sprintf(" %.2x", sum)
}

// remembersParts is remembersFaults without the timeline, which has the faults too.
func remembersParts(w *world) {
	db := w.openLedger()
	w.exec(db, "DELETE FROM event_subjects; DELETE FROM events; DELETE FROM observations")
	w.must(db.Close())
	remembersFaults(w)

	w.setFault(bmc.UnknownCA, false)
	if r := w.run("", "power status sw001 --fail-on warning"); r.code != 0 {
		w.t.Errorf("got %+v, want the fault to end once its part is read as healthy", r)
	}
}

func seeRefusal(w *world) {
	w.setFault(bmc.WrongPassword, true)
	w.run(*binary, "power status sw001")
}

// remembersRefusal checks that a refused password waits for a person. This lab's BMC would accept it.
func remembersRefusal(w *world) {
	if lists("power status sw001", "power=on")(w) {
		w.t.Error("sw001 was read, want no login with the refused password")
	}
	if !lists("power status sw001 --retry-login", "power=on")(w) {
		w.t.Errorf("got %+v, want sw001 to answer after --retry-login", w.run("", "power status sw001"))
	}
}
