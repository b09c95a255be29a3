package install

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
)

const mac = "52:54:00:77:00:01"

var lines = map[string]string{
	"Dec 31 23:59:01 dnsmasq-dhcp[1]: 77 DHCPDISCOVER(br0) " + mac + " no address available":                                                                         "2025 1 " + mac + "  no address available  0",
	"Jan  1 00:00:01 gw dnsmasq-dhcp[1]: DHCPACK(br0) 10.0.0.7 " + mac + " node1":                                                                                    "2026 2 " + mac + " 10.0.0.7   0",
	"2026-01-01T00:00:01.5+09:00 gw dnsmasq-dhcp[1]: 77 PXE(br0) " + mac + " proxy":                                                                                  "2026 2 " + mac + "    0",
	"Jan  1 00:00:01 dnsmasq-tftp[1]: sent /srv/vmlinuz to 10.0.0.7":                                                                                                 "2026 3  10.0.0.7  /srv/vmlinuz 200",
	"Jan  1 00:00:01 dnsmasq-tftp[1]: file /srv/x not found for 10.0.0.7":                                                                                            "2026 3  10.0.0.7  /srv/x 404",
	"2026-01-01 00:00:01.123 INFO  [kea-dhcp4.leases/1.2] DHCP4_LEASE_ALLOC [hwtype=1 " + mac + "], cid=[no info], tid=0x1: lease 10.0.0.7 has been allocated for 9": "2026 2 " + mac + " 10.0.0.7   0",
	"2026-01-01 00:00:01.123 WARN  [kea-dhcp4.alloc-engine/1.2] ALLOC_ENGINE_V4_ALLOC_FAIL [hwtype=1 " + mac + "], cid=[no info], tid=0x1: failed to allocate":       "2026 1 " + mac + "  no address available  0",
	`10.0.0.7 - - [01/Jan/2026:00:00:01 +0000] "GET /ks/01-52-54-00-77-00-01.cfg?token=x HTTP/1.1" 404 9 "-" "dnsmasq-"`:                                             "2026 3 " + mac + " 10.0.0.7  /ks/01-52-54-00-77-00-01.cfg 404",
	`boot:80 ::ffff:10.0.0.7 - - [01/Jan/2026:00:00:01 +0000] "POST /report HTTP/1.1" 200 9`:                                                                         "2026 3  10.0.0.7  /report 200",
	`{"ts":1767312001.5,"request":{"remote_ip":"10.0.0.7","method":"GET","uri":"/a\u001b[2J?mac=52%3A54%3A00%3A77%3A00%3A01"},"status":200}`:                         "2026 3 " + mac + " 10.0.0.7  /a 200",
	`10.0.0.7 - - [01/Jan/2026:00:00:01 +0000] "HEAD /vmlinuz HTTP/1.1" 200 0`:                                                                                       "1 0     0",
	"Jan  1 00:00:01 dnsmasq-dhcp[1]: 77 sent size:  1 option: 53 message-type  5":                                                                                   "2026 0     0",
}

func TestParse(t *testing.T) {
	t.Parallel()
	for line, want := range lines {
		e, _ := (&parser{now: time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)}).parse(line + "\n")
		if got := fmt.Sprintf("%d %d %s %s %s %s %d", e.At.Year(), e.Kind, e.MAC, e.IP, e.Refusal, e.Path, e.Status); got != want {
			t.Errorf("%s:\n got %q\nwant %q", line, got, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for line := range lines {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, line string) {
		if e, _ := new(parser).parse(line); strings.ContainsAny(e.String()+e.Refusal, "\x1b\n\r") {
			t.Errorf("raw text: %+v", e)
		}
	})
}

func logFile(t testing.TB) (*Profile, func(format string, args ...any)) {
	p := newProfile(&fleet.Fleet{}, fleet.Profile{Logs: []string{filepath.Join(t.TempDir(), "log")}}, "")
	return p, func(format string, args ...any) {
		f, err := os.OpenFile(p.Logs[0], os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		fmt.Fprintf(f, format, args...)
	}
}

func TestEvidence(t *testing.T) {
	t.Parallel()
	p, log := logFile(t)
	e, began := NewEvidence(p, Machines{mac: "h1"}, nil), time.Now()
	want := func(why, want string) {
		t.Helper()
		events, err := e.Of("h1", began)
		r := Record{Stage: DHCP}
		if p.Advance(&r, events); err != nil || r.Stage.String()+": "+r.Seen != want {
			t.Fatalf("%s: %s: %s (%v)", why, r.Stage, r.Seen, err)
		}
	}
	const ack, get = "2001-01-01 00:00:00 dnsmasq-dhcp[1]: DHCPACK(br0) 10.0.0.%d %s\n", "10.0.0.%d - - [01/Jan/2001:00:00:00 +0000] \"GET %s HTTP/1.1\" 200 1"
	log(ack+get+"\n", 7, mac, 7, "/ks/a")
	want("an earlier install proves nothing", "DHCP: ")
	log(ack+ack+get+"\n", 8, mac, 7, "52:54:00:00:00:99", 7, "/vmlinuz")
	want("its old address is a stranger's now, and a wrong clock does no harm", "kernel: got 10.0.0.8 by DHCP")
	log(get, 8, "/vmlinuz")
	want("half a line waits", "kernel: got 10.0.0.8 by DHCP")
	log("\n%s", strings.Repeat(fmt.Sprintf(get+"\n", 8, "/pool/a.deb"), 2*maxEvents))
	want("packages do not push out the proof", "answer file: /pool/a.deb sent to 10.0.0.8")
	if err := os.Rename(p.Logs[0], p.Logs[0]+".1"); err != nil {
		t.Fatal(err)
	}
	log("%s\n"+get+"\n", strings.Repeat("x", 2*maxLine), 8, "/ks/a")
	want("the log was rotated", "install: /ks/a sent to 10.0.0.8")
}

// BenchmarkReplay reads a 100,000-line DHCP log covering 240 hosts.
func BenchmarkReplay(b *testing.B) {
	p, log := logFile(b)
	machines := Machines{}
	var text []byte
	for i := range 100_000 {
		mac := fmt.Sprintf("52:54:00:00:00:%02x", i%240)
		machines[mac] = fmt.Sprint("h", i%240)
		text = fmt.Appendf(text, "Jan  1 00:00:00 dnsmasq-dhcp[1]: %d DHCPACK(br0) 10.0.0.%d %s\n", i, i%240, mac)
	}
	log("%s", text)
	for b.Loop() {
		if events, err := NewEvidence(p, machines, nil).Of("h1", time.Time{}); err != nil || len(events) != maxEvents {
			b.Fatal(len(events), err)
		}
	}
}

func TestOnlyTheHostItselfStartsALoop(t *testing.T) {
	t.Parallel()
	const proxy, get = "2001-01-01 00:00:00 dnsmasq-dhcp[1]: PXE(br0) " + mac + " proxy\n", "10.0.0.%d - - [01/Jan/2001:00:00:00 +0000] \"GET /" + mac + "%s HTTP/1.1\" 200 1\n"
	for again, want := range map[string]bool{fmt.Sprintf(get, 9, "/vmlinuz"): false, fmt.Sprintf(get, 7, "/vmlinuz"): true, proxy + fmt.Sprintf(get, 9, "/vmlinuz"): true} {
		p, log := logFile(t)
		e := NewEvidence(p, Machines{mac: "h1"}, nil)
		log(proxy+get+get+get, 9, "/vmlinuz", 7, "/vmlinuz", 7, "/ks/a")
		e.Of("h1", time.Time{})
		log("%s", strings.ReplaceAll(again, "00:00:00", "00:09:00"))
		events, err := e.Of("h1", time.Time{})
		if _, loops := p.Loops(events, time.Time{}, time.Now()); err != nil || loops != want {
			t.Errorf("%s: want a loop: %v (%v)", again, want, err)
		}
	}
}
