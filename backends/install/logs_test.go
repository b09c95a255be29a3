package install

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
)

// The logs in testdata were written by Debian 12's Kea 2.2, Caddy 2.6, nginx 1.22 and
// Apache 2.4. One machine leased the only address, then fetched its kernel, got a 404 and
// fetched its answer file. kea-short.log uses the log pattern from Debian's own
// configuration.
func TestRealLogs(t *testing.T) {
	t.Parallel()
	for _, logs := range [][2]string{{"caddy", "kea"}, {"kea", "nginx"}, {"kea-short", "apache"}} {
		p := newProfile(&fleet.Fleet{}, fleet.Profile{Logs: []string{filepath.Join("testdata", logs[0]+".log"), filepath.Join("testdata", logs[1]+".log")}}, "")
		evidence := NewEvidence(p, Machines{mac: "h1", "52:54:00:77:00:02": "h2"}, nil)
		events, err := evidence.Of("h1", time.Time{})
		r := &Record{Stage: DHCP}
		if p.Advance(r, events); err != nil || len(events) != 5 || r.Stage != Installed || r.Address != "10.77.0.101" {
			t.Errorf("%s: at %s after %s (%v)", logs, r.Stage, events, err)
		}
		for _, e := range events {
			if e.At.Year() != 2026 && (logs[0] != "kea-short" || e.Kind == Fetched) {
				t.Errorf("%s: %s at %s", logs, e, e.At)
			}
		}
		events, _ = evidence.Of("h2", time.Time{})
		if cause := p.Explain(&Record{Stage: DHCP}, events, nil); cause != "the DHCP server received its request, but offered no address: no address available" {
			t.Errorf("%s: %s", logs, cause)
		}
	}
}

// These were written by Debian 12's ISC dhcpd 4.4 and tftpd-hpa 5.2, through rsyslog.
func TestRealISCLogs(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"isc.log", "isc-5424.log"} {
		var got []string
		log := tail{path: filepath.Join("testdata", name)}
		err := log.read(time.Date(2026, 12, 31, 0, 0, 0, 0, time.UTC), func(e Event) { got = append(got, strings.TrimSpace(e.String()+" "+e.Refusal)) })
		want := []string{"requested an address", "got 10.77.0.101 by DHCP", "requested an address network 10.77.0.0/24: no free leases",
			"/vmlinuz sent to 10.77.0.101", "error 404 for /missing/initrd.gz", "/answers sent to 10.77.0.101"}
		if err != nil || !slices.Equal(got, want) || log.known != log.lines {
			t.Errorf("%s: %q; %d of %d lines; %v", name, got, log.known, log.lines, err)
		}
	}
}

func TestEveryServerInEveryEnvelope(t *testing.T) {
	t.Parallel()
	at := time.Date(2026, 3, 4, 5, 6, 7, 0, time.Local)
	const lease, kernel = "got 10.0.0.7 by DHCP", "/vmlinuz sent to 10.0.0.7"
	const caddy = `"request":{"remote_ip":"10.0.0.7","method":"GET","uri":"/vmlinuz"},"status":200}`
	iso := at.Format(time.RFC3339Nano)
	for _, s := range []struct{ program, text, want string }{
		{"dnsmasq-dhcp", "DHCPACK(br0) 10.0.0.7 " + mac + " h1", lease},
		{"dnsmasq-tftp", "sent /vmlinuz to 10.0.0.7", kernel},
		{"kea-dhcp4", "INFO  [kea-dhcp4.leases.14] DHCP4_LEASE_ALLOC [hwtype=1 " + mac + "], cid=[no info], tid=0x1: lease 10.0.0.7 has been allocated", lease},
		{"dhcpd", "DHCPACK on 10.0.0.7 to " + mac + " (h1) via eth0", lease},
		{"in.tftpd", "RRQ from ::ffff:10.0.0.7 filename vmlinuz", kernel},
		{"nginx", `10.0.0.7 - - [` + at.Format("02/Jan/2006:15:04:05 -0700") + `] "GET /vmlinuz HTTP/1.1" 200 9 "-" "iPXE"`, kernel},
		{"nginx", `{"time_iso8601":"` + iso + `","remote_addr":"10.0.0.7","request":"GET /vmlinuz HTTP/1.1","status":"200"}`, kernel},
		{"python3", `10.0.0.7 - - [` + at.Format("02/Jan/2006 15:04:05") + `] "GET /vmlinuz HTTP/1.1" 200 -`, kernel},
		{"caddy", fmt.Sprintf(`{"ts":%d.0,"msg":"handled request",%s`, at.Unix(), caddy), kernel},
		{"caddy", at.UTC().Format("2006/01/02 15:04:05.000") + "\tINFO\thttp.log.access.log0\thandled request\t{" + caddy, kernel},
	} {
		for _, line := range wrapInEveryEnvelope(at, s.program, s.text) {
			if e, known := (&parser{now: at}).parse(line + "\n"); !known || e.String() != s.want || !e.At.Equal(at) {
				t.Errorf("%s\ngives %q at %v", line, e, e.At)
			}
		}
	}
}

func wrapInEveryEnvelope(at time.Time, program, text string) []string {
	iso, quoted := at.Format(time.RFC3339Nano), func(text string) []byte { b, _ := json.Marshal(text); return b }
	tagged, output := program+"[7]: "+text, text
	if strings.HasPrefix(program, "dnsmasq") {
		output = program + ": " + text
	}
	return []string{
		at.Format(time.Stamp) + " gw " + tagged,
		"<30>" + at.Format(time.StampMicro) + " gw " + strings.ReplaceAll(tagged, "\t", "#011"),
		fmt.Sprintf(`<30>1 %s gw %s 7 - [meta a="\]"] %s`, iso, program, "\ufeff"+text),
		iso + " gw.example.org " + tagged + "\r",
		at.Format("2006-01-02T15:04:05-0700") + " gw " + tagged,
		at.Format("Mon 2006-01-02 15:04:05 MST") + " gw " + tagged,
		fmt.Sprintf("%d.000000 gw %s", at.Unix(), tagged),
		at.Format(time.ANSIC) + " daemon.info " + tagged,
		fmt.Sprintf(`{"__REALTIME_TIMESTAMP":"%d","SYSLOG_IDENTIFIER":%q,"MESSAGE":%s}`, at.UnixMicro(), program, quoted(text)),
		fmt.Sprintf(`{"timereported":%q,"programname":%q,"msg":%s}`, iso, program, quoted(" "+text)),
		fmt.Sprintf(`{"log":%s,"stream":"stderr","time":%q}`, quoted(output+"\n"), iso),
		"boot-1  | " + iso + " " + output,
		iso + " stderr F " + output,
		at.Format(time.Stamp) + " gw 0123456789ab[9]: " + output,
	}
}

func TestAnOldSystemIsSeenWithAnyTransactionID(t *testing.T) {
	t.Parallel()
	at := time.Date(2026, 3, 4, 5, 6, 7, 0, time.Local)
	for _, xid := range []string{"7", "999999999", "1527997796", "4294967295"} {
		for vendor, isSystem := range map[string]bool{"udhcp 1.35.0": true, "PXEClient:Arch:00000:UNDI:002001": false} {
			classes := wrapInEveryEnvelope(at, "dnsmasq-dhcp", xid+" vendor class: "+vendor)
			for i, lease := range wrapInEveryEnvelope(at, "dnsmasq-dhcp", xid+" DHCPACK(br0) 10.0.0.7 "+mac) {
				p := &parser{now: at}
				p.parse(classes[i])
				if e, _ := p.parse(lease); e.Kind != Leased || e.System != isSystem || !e.At.Equal(at) {
					t.Errorf("%s\ngives %q at %v", classes[i], e, e.At)
				}
			}
		}

		if e, _ := new(parser).parse("dnsmasq-dhcp: " + xid + " DHCPACK(br0) 10.0.0.7 " + mac); !e.At.IsZero() {
			t.Errorf("the ID %s was read as the time %v", xid, e.At)
		}
	}
}

func TestClientsCannotForgeLines(t *testing.T) {
	t.Parallel()
	for _, line := range []string{
		"Jan  1 00:00:01 gw sshd[1]: Invalid user dhcpd: DHCPACK on 10.0.0.7 to " + mac + " via eth0",
		"Jan  1 00:00:01 gw sshd[1]: Invalid user dnsmasq-tftp: sent /vmlinuz to 10.0.0.7",
	} {
		if e, known := new(parser).parse(line); known || e.Kind != 0 {
			t.Errorf("%s gives %s", line, e)
		}
	}
}

func TestLateRefusalOfTFTP(t *testing.T) {
	t.Parallel()
	p, log := logFile(t)
	var got []int
	follower, now := tail{path: p.Logs[0]}, time.Now()
	for i, line := range []string{"", "in.tftpd[1]: RRQ from 10.0.0.7 filename a\nin.tftpd[2]: RRQ from 10.0.0.7 filename b\n",
		"in.tftpd[1]: sending NAK (1, File not found) to 10.0.0.7\n", ""} {
		log("%s", line)
		if err := follower.read(now.Add(time.Duration(i)*refusalLag/2), func(e Event) { got = append(got, e.Status) }); err != nil {
			t.Fatal(err)
		}
	}
	if !slices.Equal(got, []int{404, 200}) {
		t.Errorf("got %v", got)
	}
}

func TestUnrecognisedLogYieldsNoCause(t *testing.T) {
	t.Parallel()
	const known = "Jan  1 00:00:01 dnsmasq[1]: started\n"
	for _, c := range []struct{ before, during, cause, check string }{
		{"udhcpd: sending ACK to 10.0.0.7\n", "", "none of the lines", "0 of 1 line recognised"},
		{known, "otherd: lease for " + strings.ToUpper(mac) + "\n", "in a form that is not recognised", "1 of 2 lines recognised"},
		{known, "otherd: lease for " + strings.ReplaceAll(mac, ":", "-") + "\n" + strings.Repeat("cron[3]: nothing\n", 998), "in a form that is not recognised", "1 of 1000 lines recognised"},
		{known, "otherd: TFTP read by ::ffff:10.0.0.7\n", "in a form that is not recognised", "1 of 2 lines recognised"},
		{known, "dnsmasq-tftp[1]: /srv/vmlinuz an 10.0.0.7 verschickt\n", "in a form that is not recognised", "1 of 2 lines recognised"},
		{known, "dnsmasq-dhcp[1]: no address range available for DHCP request via br1\n", "no address range", "2 of 2 lines recognised"},
		{known, "otherd: TFTP read by 10.0.0.70\n", "no DHCP request", "1 of 2 lines recognised"},
		{"dnsmasq-dhcp: DHCPACK(br0) 10.0.0.7 " + mac + "\n", "", "no timestamps", "without timestamps"},
		{known, "cron[3]: nothing\n", "no DHCP request", "1 of 2 lines recognised"},
	} {
		p, log := logFile(t)
		log("%s", c.before)
		logs, r := NewEvidence(p, Machines{mac: "h1"}, nil), &Record{Host: "h1", Address: "10.0.0.7", Stage: DHCP, Began: time.Now()}
		logs.Of("h1", r.Began) // as after a resume
		log("%s", c.during)
		events, _ := logs.Of("h1", r.Began)
		if cause := p.Explain(r, events, logs.Blind(r)); !strings.Contains(cause, c.cause) {
			t.Errorf("%.200q: the cause is %q", c.before+c.during, cause)
		}
		if said := fmt.Sprint(p.DescribeLogs()); !strings.Contains(said, c.check) {
			t.Errorf("%.200q: check says %q", c.before+c.during, said)
		}
	}
}

// What lies before the part of a log that is read may be about the host, unless that part
// begins before its install.
func TestLongLogIsPartial(t *testing.T) {
	t.Parallel()
	p, log := logFile(t)
	log("\n")
	if err := os.Truncate(p.Logs[0], maxBacklog); err != nil {
		t.Fatal(err)
	}
	at := time.Now().Add(-time.Hour)
	log("\n%s h dnsmasq[1]: started\n", at.Format(time.RFC3339))
	logs := NewEvidence(p, Machines{}, nil)
	logs.Of("h1", at)
	for began, blind := range map[time.Time]bool{at.Add(-time.Minute): true, at.Add(time.Minute): false} {
		if err := logs.Blind(&Record{Host: "h1", Began: began}); (err != nil) != blind {
			t.Errorf("began %v after the first line: %v", began.Sub(at), err)
		}
	}
	if said, err := p.DescribeLogs(); !strings.Contains(said, "recognised in its last 32 MiB") {
		t.Errorf("check says %q, %v", said, err)
	}
}

func TestBootFileThatDoesNotArrive(t *testing.T) {
	t.Parallel()
	for lines, want := range map[string]string{
		"DHCPACK(br0) 10.0.0.7 " + mac + "\ndnsmasq-tftp[1]: failed sending /srv/ipxe.efi to 10.0.0.7": "the transfer of ipxe.efi failed",
		"PXE(br0) " + mac + " proxy\ndnsmasq-tftp[1]: /srv/ipxe.efi an 10.0.0.7 verschickt":            "the cause is unknown",
	} {
		p, log := logFile(t)
		log("\n")
		logs, r := NewEvidence(p, Machines{mac: "h1"}, nil), &Record{Host: "h1", Stage: DHCP, Began: time.Now()}
		logs.Forget("h1")
		log("dnsmasq-dhcp[1]: %s\n", lines)
		events, _ := logs.Of("h1", r.Began)
		p.Advance(r, events)
		if cause := p.Explain(r, events, logs.Blind(r)); !strings.HasPrefix(cause, want) {
			t.Errorf("%q: the cause is %q", lines, cause)
		}
	}
}
