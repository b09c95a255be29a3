package install

import (
	"cmp"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
)

// Kind is the type of an event.
type Kind int

// Kinds of event.
const (
	Asked   Kind = iota + 1 // requested an address
	Leased                  // got an address, or an answer from proxy DHCP
	Fetched                 // fetched a file over HTTP or TFTP
)

// Event is one line of a log.
type Event struct {
	At      time.Time
	Kind    Kind
	MAC, IP string
	System  bool   // requested by an OS, not the firmware; false if unknown
	Claimed bool   // attributed only by an ID in the request, which anyone could send
	Refusal string // why it got no address
	Path    string
	Status  int // HTTP status code

	log    int       // which of the profile's logs it is from
	line   uint64    // a hash of its text
	logged time.Time // its own timestamp, by the server's clock
	ahead  bool      // it was read later, and its timestamp is in the future, so its age is unknown

	transfer  string // the process of a TFTP server that handles it
	unsettled bool   // a refusal may still follow
	refuses   int    // it is no event, but the status of an unsettled one
	unserved  bool   // it is no event, but says that some machine asked on a network without a range
}

// unfinished is the status of a transfer that began and did not finish.
const unfinished = 599

// parser recognises the lines of all supported servers, so one file may hold several logs.
type parser struct {
	now         time.Time         // syslog timestamps have no year
	xid, vendor string            // dnsmasq logs these just before the request
	requested   map[string]string // by address: the file of tftpd's latest request
}

// parse returns a line's event, if any. known says that the line is from a supported server.
func (p *parser) parse(line string) (e Event, known bool) {
	in := unwrap(line, p.now)
	words := strings.Fields(in.text)
	if len(words) == 0 {
		return e, false
	}
	unquoted, _, _ := strings.Cut(in.text, `"`) // what follows may come from a client
	switch before, after, kea := strings.Cut(in.text, " [hwtype=1 "); {
	case strings.HasPrefix(in.program, "dnsmasq"):
		e = p.dnsmasq(words)
		// dnsmasq translates its messages, so any other line about a TFTP client may be a transfer.
		known = e.Kind != 0 || in.program != "dnsmasq-tftp" || words[0] == "error" || !slices.ContainsFunc(words, func(w string) bool { return address(w) != "" })
	case in.program == "dhcpd", len(words) > 2 && dhcpdForms[words[0]+" "+words[1]]:
		e, known = dhcpd(words), true
	case strings.HasSuffix(in.program, "tftpd") && in.program != "atftpd", words[0] == "RRQ":
		e, known = p.tftpd(words), true
		e.transfer = in.pid
	case in.text[0] == '{':
		e, known = p.request(object(in.text))
	case strings.Contains(unquoted, "http.log.access") && strings.HasSuffix(unquoted, "{"): // Caddy's console format
		e, known = p.request(object(in.text[len(unquoted)-1:]))
	case kea && !strings.Contains(before, `"`):
		e, known = p.kea(before, after), true
	default:
		e, known = p.combined(in.text)
		known = known || strings.HasPrefix(in.program, "kea-") || keaMessage.MatchString(unquoted)
	}
	e.At = cmp.Or(e.At, in.at)
	return e, known
}

var keaMessage = lazyregexp.New(`^[A-Z]{4,5} +(\[kea-|(DHCP4|DHCPSRV|ALLOC_ENGINE)_)`)

var dhcpdForms = map[string]bool{"DHCPDISCOVER from": true, "DHCPOFFER on": true, "DHCPREQUEST for": true, "DHCPACK on": true, "BOOTREPLY on": true}

// dhcpd parses the log of ISC's server, which does not say whether firmware or an OS has asked.
func dhcpd(words []string) (e Event) {
	switch {
	case len(words) >= 5 && words[0] == "DHCPDISCOVER":
		_, why, _ := strings.Cut(strings.Join(words[3:], " "), ": ")
		return Event{Kind: Asked, MAC: ID(words[2]), Refusal: short(why)}
	case len(words) >= 5 && (words[0] == "DHCPACK" || words[0] == "BOOTREPLY") && words[1] == "on":
		return Event{Kind: Leased, IP: address(words[2]), MAC: ID(words[4])}
	}
	return e
}

// tftpd parses the log of tftpd-hpa, which reports requests and failures if it is verbose. Only Red Hat's
// build reports how each transfer has ended.
func (p *parser) tftpd(words []string) (e Event) {
	switch text := strings.Join(words, " "); {
	case len(words) >= 5 && words[0] == "RRQ":
		e = fetched(words[2], tftpPath(words[4]), 200)
		e.unsettled = true
		if p.requested == nil || len(p.requested) == maxMentions {
			p.requested = map[string]string{}
		}
		p.requested[e.IP] = e.Path
	case len(words) == 4 && words[0] == "Client" && words[2] == "finished":
		return p.endTransfer(fetched(words[1], tftpPath(words[3]), 200))
	case len(words) == 6 && words[0] == "Client" && strings.Contains(text, " File not found "):
		return p.endTransfer(fetched(words[1], tftpPath(words[5]), 404))
	case strings.HasPrefix(text, "sending NAK (1,"):
		e.refuses, e.IP = 404, address(words[len(words)-1])
	case strings.HasPrefix(text, "sending NAK ("):
		e.refuses, e.IP = 403, address(words[len(words)-1])
	}
	return e
}

func tftpPath(file string) string {
	return "/" + strings.TrimPrefix(strings.ReplaceAll(file, `\`, "/"), "/")
}

// endTransfer makes no second event of a transfer whose request was logged too.
func (p *parser) endTransfer(e Event) Event {
	if p.requested[e.IP] != e.Path {
		return e
	}

	delete(p.requested, e.IP)
	if e.worked() {
		return Event{}
	}
	return Event{IP: e.IP, refuses: e.Status}
}

func address(text string) string {
	if a, err := netip.ParseAddr(text); err == nil {
		return a.Unmap().WithZone("").String()
	}
	return ""
}

var dnsmasqKinds = map[string]Kind{"DHCPDISCOVER": Asked, "DHCPACK": Leased, "PXE": Leased}

func (p *parser) dnsmasq(words []string) (e Event) {
	xid := ""
	if len(words) > 0 && strings.Trim(words[0], "0123456789") == "" {
		xid, words = words[0], words[1:]
	}
	if len(words) < 2 {
		return e
	}
	verb, _, _ := strings.Cut(words[0], "(")
	switch last := words[len(words)-1]; {
	case verb == "vendor":
		p.xid, p.vendor = xid, strings.Join(words[2:], " ")
	case verb == "sent" && len(words) == 4 && words[2] == "to":
		return fetched(last, words[1], 200)
	case verb == "file" && len(words) == 6 && words[3] == "found":
		return fetched(last, words[1], 404)
	case (verb == "failed" || verb == "timeout") && len(words) == 5 && words[1] == "sending":
		return fetched(last, words[2], unfinished)
	case strings.HasPrefix(strings.Join(words, " "), "no address range available for DHCP request"):
		e.unserved = true
	case dnsmasqKinds[verb] != 0:
		if e.IP = address(words[1]); e.IP != "" && len(words) > 2 {
			words = words[1:]
		}
		e.Kind, e.MAC = dnsmasqKinds[verb], ID(words[1])
		e.System = xid != "" && xid == p.xid && !strings.HasPrefix(p.vendor, "PXEClient") && !strings.HasPrefix(p.vendor, "HTTPClient")
		if e.Kind == Asked {
			e.Refusal = short(strings.Join(words[2:], " "))
		}
	}
	return e
}

func (p *parser) kea(before, after string) Event {
	mac, text, _ := strings.Cut(after, "]")
	e := Event{Kind: Asked, MAC: ID(mac)}
	switch id := before[strings.LastIndexByte(before, ' ')+1:]; {
	case id == "DHCP4_LEASE_ALLOC":
		_, text, _ = strings.Cut(text, ": lease ")
		ip, _, _ := strings.Cut(text, " ")
		e.Kind, e.IP = Leased, address(ip)
	case strings.HasPrefix(id, "ALLOC_ENGINE_V4_ALLOC_FAIL"):
		e.Refusal = "no address available"
	}
	return e
}

// combined parses the access logs of nginx, Apache and Python, with or without a leading virtual host.
func (p *parser) combined(line string) (e Event, known bool) {
	who, rest, _ := strings.Cut(line, " [")
	when, rest, _ := strings.Cut(rest, `] "`)
	request, rest, _ := strings.Cut(rest, `" `)
	client, asked := strings.Fields(who), strings.Fields(request)
	status, err := strconv.Atoi(rest[:min(len(rest), 3)])
	if known = err == nil && len(client) >= 3; known && len(asked) >= 2 && asked[0] != "HEAD" {
		e = fetched(client[len(client)-3], asked[1], status)
		e.At, _ = stamp(when, p.now)
	}
	return e, known
}

// request parses an access log in JSON.
func (p *parser) request(o fields) (e Event, known bool) {
	r := o
	if inner, ok := o["request"].(map[string]any); ok { // Caddy
		r = inner
	}
	method, uri := r.text("request_method", "method"), r.text("request_uri", "uri", "path", "url")
	if asked := strings.Fields(o.text("request")); len(asked) >= 2 {
		method, uri = asked[0], asked[1]
	} else if uri == "" {
		uri = o.text("request")
	}
	ip := r.text("client_ip", "remote_ip", "remote_addr", "remoteIP", "clientip", "client")
	if host, _, err := net.SplitHostPort(ip); err == nil {
		ip = host
	}
	status, _ := strconv.Atoi(o.text("status", "response_status")) // 0 if there is none
	if known = status != 0 && uri != "" && address(ip) != ""; known && method != "HEAD" {
		e = fetched(ip, uri, status)
		e.At = o.time(p.now)
	}
	return e, known
}

// fetched extracts the machine's ID from the query, then drops the query because it may
// hold a secret.
func fetched(ip, uri string, status int) Event {
	path, _, _ := strings.Cut(uri, "?")
	e := Event{Kind: Fetched, IP: address(ip), Path: short(path), Status: status}
	if plain, err := url.PathUnescape(uri); err == nil {
		for word := range strings.FieldsFuncSeq(plain, func(r rune) bool { return strings.ContainsRune("/?&=._", r) }) {
			if len(word) >= 17 && e.MAC == "" {
				e.MAC = ID(word)
			}
		}
	}
	return e
}

// short returns the end of text, made safe to print and store.
func short(text string) string {
	text = sanitize.Line(text)
	return strings.Clone(strings.ToValidUTF8(text[max(0, len(text)-200):], ""))
}
