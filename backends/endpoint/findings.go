package endpoint

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"ringside/backends/base/human"
	"ringside/backends/fleet/advice"
)

// Level is how serious a finding or a difference is.
type Level int

// The levels. Their values are the exit codes of monitoring plugins.
const (
	Note Level = iota // nothing is broken
	Warning
	Critical
)

func (l Level) String() string { return [...]string{"note", "warning", "critical"}[l] }

// MarshalText implements encoding.TextMarshaler.
func (l Level) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (l *Level) UnmarshalText(text []byte) error {
	*l = map[string]Level{"warning": Warning, "critical": Critical}[string(text)]
	return nil
}

// Finding is one problem with an endpoint, or one feature that it lacks.
type Finding struct {
	Kind     string           `json:"kind"` // stable, such as "h3-fails"
	Level    Level            `json:"level"`
	Text     string           `json:"text"`
	Users    string           `json:"users,omitempty"` // what users notice
	Promised string           `json:"promised,omitempty"`
	Answered string           `json:"answered,omitempty"`
	Fix      string           `json:"fix,omitempty"`
	Advice   *advice.Advice   `json:"-"` // the command in Fix
	Recipes  []Recipe         `json:"recipes,omitempty"`
	At       []netip.AddrPort `json:"addresses,omitempty"` // empty if it applies to the whole endpoint
}

// rule checks one address. It returns the zero Finding if there is nothing to report. The
// text may contain "{on}", a placeholder for the addresses that share the finding.
type rule func(*Report, *Address) Finding

var rules = []rule{dead, badCertificate, expiring, serverError, unexpectedAnswer, otherAnswer, worksAlone, oldTLS, noHTTP1, noHTTP2, noHTTP3, otherSite, altSvcPort, recordPort, staleECH, clientError, unfollowedRedirect, slow, unmeasured}

// judge sets the state of each leg and fills in the findings.
func (r *Report) judge() {
	for a, l := range r.Legs() {
		l.State = r.stateOf(a, l)
	}
	for _, a := range r.Addresses {
		for i := range a.Others {
			l := &a.Others[i]
			if l.State = cmp.Or(l.State, Fails); l.Answered() {
				l.State = Works
			}
		}
	}
	for _, check := range rules {
		var found []Finding
		for _, a := range r.Addresses {
			f := check(r, a)
			if f.Kind == "" {
				continue
			}
			i := slices.IndexFunc(found, func(g Finding) bool { return g.Kind == f.Kind && g.Text == f.Text })
			if i < 0 {
				i, found = len(found), append(found, f)
			}
			found[i].At = append(found[i].At, a.At)
		}
		for _, f := range found {
			f.Text = strings.ReplaceAll(f.Text, "{on}", r.on(f.At))
			r.Findings = append(r.Findings, f)
		}
	}
	r.Findings = append(r.Findings, r.aboutDNS()...)
	slices.SortStableFunc(r.Findings, func(a, b Finding) int { return int(b.Level - a.Level) })
}

func (r *Report) stateOf(a *Address, l *Leg) State {
	switch {
	case r.plain && l.Protocol != HTTP1:
		return NotOffered
	case l.State == Unmeasured:
		return Unmeasured
	case l.isServerError(), l.fault != "":
		return Fails
	case l.Protocol == HTTP3 && a.otherSite, l.Answered() && a.unlike != nil:
		return Fails
	case l.Answered():
		return Works
	case l.Protocol == HTTP3 && r.promisesHTTP3(a) == "" && (a.serves() || !r.anywhere(h3)):
		return NotOffered
	case l.Failure == NoALPN && l.Protocol == HTTP1 && a.serves(), l.Failure == NoALPN && l.Protocol == HTTP2 && r.promisesHTTP2() == "":
		return NotOffered
	}
	return Fails
}

// anywhere reports whether the leg with index i responds at any address.
func (r *Report) anywhere(i int) bool {
	return slices.ContainsFunc(r.Addresses, func(a *Address) bool { return a.Legs[i].Answered() })
}

// inDNS reports whether the HTTPS record offers a protocol on the endpoint's own port.
func (r *Report) inDNS(p Protocol) bool { return r.Record.offers(p) && r.Record.Port == r.Port }

// announces reports whether the address's Alt-Svc header advertises the port that was
// probed.
func (r *Report) announces(a *Address) bool {
	return slices.Contains(a.AltSvc, r.Port) || slices.Contains(a.AltSvc, a.At.Port())
}

// promisesHTTP3 returns the source that advertises HTTP/3 at an address, or "".
func (r *Report) promisesHTTP3(a *Address) string {
	who := ""
	switch dns, header := r.inDNS(HTTP3), r.announces(a); {
	case dns && header:
		who = "DNS and the Alt-Svc header both announce"
	case dns:
		who = "the HTTPS record in DNS announces"
	case header:
		who = "the Alt-Svc header announces"
	default:
		return ""
	}
	return fmt.Sprintf("%s HTTP/3 on port %d", who, r.Port)
}

// promisesHTTP2 returns the reason why users may expect HTTP/2, or "".
func (r *Report) promisesHTTP2() string {
	switch {
	case r.inDNS(HTTP2):
		return "the HTTPS record in DNS announces HTTP/2"
	case r.anywhere(h2):
		return "other addresses offer HTTP/2"
	}
	return ""
}

// on describes a subset of the endpoint's addresses: " on IPv6", " on 203.0.113.10", or ""
// for all.
func (r *Report) on(list []netip.AddrPort) string {
	var names []string
	in, out := map[string]bool{}, map[string]bool{}
	for _, a := range r.Addresses {
		if slices.Contains(list, a.At) {
			in[a.Family()], names = true, append(names, a.ip())
		} else {
			out[a.Family()] = true
		}
	}
	if len(out) == 0 {
		return ""
	}
	for family := range in {
		if len(in) == 1 && !out[family] {
			return " on " + family
		}
	}
	return " on " + human.Few(names, 2)
}

// aboutDNS returns the findings that concern the DNS name rather than a single address.
func (r *Report) aboutDNS() (out []Finding) {
	if len(r.Addresses) == 0 && r.proxied {
		return []Finding{{Kind: "unmeasured", Text: "not measurable from here: this machine finds no address for it; " + r.explainProxy()}}
	} else if len(r.Addresses) == 0 {
		return []Finding{{Kind: "no-address", Level: Critical, Text: "the name has no address in DNS", Users: "nobody can reach " + r.Host, Fix: "check the name, or publish its A and AAAA records"}}
	}
	if r.pinned || slices.ContainsFunc(r.Findings, func(f Finding) bool { return strings.HasPrefix(f.Kind, "dns-") || strings.HasPrefix(f.Kind, "many-") }) {
		return r.unannounced() // the list of addresses is incomplete
	}
	var own []string
	native6, translated := false, false
	for _, a := range r.Addresses {
		if translated = translated || a.Translated == "NAT64"; a.Translated != "NAT64" {
			own, native6 = append(own, a.At.Addr().String()), native6 || a.At.Addr().Is6()
		}
	}
	if !native6 {
		f := Finding{Kind: "ipv6-missing", Text: "IPv6 is not offered", Fix: "listen on IPv6, then publish an AAAA record", Recipes: r.recipes(forIPv6)}
		if translated {
			f.Text = "IPv6 is not offered: it answers only through this network's NAT64"
		}
		out = append(out, f)
	}
	if r.Record.here() {
		var stale []string
		for _, ip := range r.Record.Hints {
			if !slices.Contains(own, ip.String()) && !slices.Contains(r.published, ip) {
				stale = append(stale, ip.String())
			}
		}
		if stale != nil {
			out = append(out, Finding{Kind: "stale-hint", Level: Warning, Text: "the HTTPS record has a hint for an address that is not in DNS", Users: "some clients try that address first, and may wait for a timeout",
				Promised: "the HTTPS record has hints for " + human.Few(stale, 3), Answered: "the A and AAAA records list " + human.Few(own, 4), Fix: "publish those addresses as ipv4hint and ipv6hint, or remove the hints"})
		}
	}
	return append(out, r.unannounced()...)
}

// unannounced reports HTTP/3 that works but is not advertised to clients.
func (r *Report) unannounced() []Finding {
	header := slices.ContainsFunc(r.Addresses, func(a *Address) bool { return len(a.AltSvc) > 0 })
	switch {
	case !r.anywhere(h3) || r.Record.offers(HTTP3) || !slices.ContainsFunc(r.Addresses, (*Address).serves):
	case r.Record.here():
		f := Finding{Kind: "h3-unannounced", Level: Warning, Text: "HTTP/3 works, but the HTTPS record omits it", Users: "first visits do not use HTTP/3",
			Promised: "the HTTPS record has " + r.Record.String(), Fix: "publish alpn=" + strings.Join(append([]string{"h3"}, r.Record.ALPN...), ",")}
		return []Finding{f}
	case !header:
		return []Finding{{Kind: "h3-unannounced", Text: "HTTP/3 works, but no Alt-Svc header announces it", Fix: fmt.Sprintf(`send the header Alt-Svc: h3=":%d"; ma=86400`, r.Port)}}
	}
	return nil
}
