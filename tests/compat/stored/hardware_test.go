//go:build linux

package stored

import (
	"crypto/sha256"
	"crypto/tls"
	"fmt"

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
