// Package endpoint probes a URL the way its users reach it. One name can be reached
// in many ways: each combination of an address and a protocol (HTTP/1.1, HTTP/2 or HTTP/3)
// is a leg, and any leg can break independently. The package compares the legs that respond
// with those advertised by DNS and the Alt-Svc header. It can also compare two sets of
// legs.
package endpoint

import (
	"crypto/tls"
	"fmt"
	"iter"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// Protocol is an HTTP version.
type Protocol string

// The protocols.
const (
	HTTP1 Protocol = "HTTP/1.1"
	HTTP2 Protocol = "HTTP/2"
	HTTP3 Protocol = "HTTP/3"
)

// Protocols lists the protocols in the order of Address.Legs.
var Protocols = [...]Protocol{HTTP1, HTTP2, HTTP3}

// Indexes into Address.Legs.
const (
	h1 = iota
	h2
	h3
)

// alpn maps protocols to their names in TLS and DNS.
var alpn = map[Protocol]string{HTTP1: "http/1.1", HTTP2: "h2", HTTP3: "h3"}

// State is the result of checking one leg.
type State string

// The states of a leg.
const (
	Works      State = "works"
	Fails      State = "fails"       // no response, although it is advertised or users need it
	NotOffered State = "not offered" // no response, and it is not advertised
	Unmeasured State = "not measurable"
)

// Failure describes why a leg got no response.
type Failure string

// The failures.
const (
	Refused     Failure = "refused" // nothing listens
	Silent      Failure = "no answer"
	Unreachable Failure = "unreachable"
	NoALPN      Failure = "not accepted" // the server rejects the protocol
	WrongName   Failure = "wrong name"
	Expired     Failure = "expired"
	Untrusted   Failure = "untrusted"
	Broken      Failure = "error"
)

// Answer is "yes", "no", or empty if it was not measured.
type Answer string

// Possible values of a measured Answer.
const (
	Yes Answer = "yes"
	No  Answer = "no"
)

func answer(yes bool) Answer {
	if yes {
		return Yes
	}
	return No
}

// Millis is a duration in milliseconds.
type Millis float64

func toMillis(d time.Duration) Millis { return Millis(d.Microseconds()) / 1000 }

func since(t time.Time) Millis { return toMillis(time.Since(t)) }

// Duration converts m.
func (m Millis) Duration() time.Duration { return time.Duration(m * Millis(time.Millisecond)) }

func (m Millis) String() string {
	if m < 1 {
		return "<1 ms"
	}
	return fmt.Sprintf("%.0f ms", float64(m))
}

// Report is the result of probing an endpoint once. It is never modified afterwards.
type Report struct {
	Name      string     `json:"name"`
	URL       string     `json:"url"`
	Host      string     `json:"host"`
	Port      uint16     `json:"port"`
	At        time.Time  `json:"read"`
	Took      Millis     `json:"took_ms"`
	Record    *Record    `json:"https_record"` // nil if there is none or it is unknown
	Addresses []*Address `json:"addresses"`
	Findings  []Finding  `json:"findings"` // worst first
	Stalled   bool       `json:"stalled"`  // this machine was too busy to measure some legs
	IsNew     bool       `json:"-"`        // neither this account nor its team has seen it answer well
	Worked    []string   `json:"-"`        // keys for what it has ever done well; see Target.HasWorkedForOthers

	accepting string       // the setting that accepts another status
	wasBusy   bool         // this machine was, so times may be too long
	plain     bool         // the URL has no TLS
	pinned    bool         // the addresses are not from DNS
	proxied   bool         // this machine is set up to reach it through a proxy
	published []netip.Addr // its addresses in DNS, if they were needed; /etc/hosts may say otherwise
	server    string       // the kind of proxy, if the configuration names it
}

// Address is one address of an endpoint and its legs.
type Address struct {
	At         netip.AddrPort `json:"address"`
	Translated string         `json:"translated,omitempty"` // such as "NAT64"; empty if it is reached directly
	Legs       [3]Leg         `json:"legs"`
	Others     []Leg          `json:"other_ports,omitempty"` // legs on other ports listed in Alt-Svc or DNS
	AltSvc     []uint16       `json:"alt_svc_ports"`         // ports on which the header announces HTTP/3
	ECH        Answer         `json:"ech,omitempty"`         // whether it accepts the key published in DNS
	ECHKeys    []byte         `json:"ech_keys,omitempty"`    // the keys that the server offers instead

	unlike    *Address // it consistently answers differently from this other address
	otherSite bool     // HTTP/3 consistently returns a different page
	twin      bool     // another address differs only in its port
}

// Leg is one protocol at one address.
type Leg struct {
	Protocol Protocol `json:"protocol"`
	Port     uint16   `json:"port"`
	State    State    `json:"state"`
	Failure  Failure  `json:"failure,omitempty"`
	Why      string   `json:"why,omitempty"`

	Status      int          `json:"status,omitempty"` // 0 if there was no response
	TLS         string       `json:"tls,omitempty"`    // "1.3"; versions sort as text
	Cipher      string       `json:"cipher,omitempty"`
	KeyExchange string       `json:"key_exchange,omitempty"`
	PostQuantum bool         `json:"post_quantum"`
	Certificate *Certificate `json:"certificate,omitempty"`
	Resumes     Answer       `json:"resumes,omitempty"`
	EarlyData   Answer       `json:"zero_rtt,omitempty"` // HTTP/3 only: Go cannot send early data over TCP
	Migrates    Answer       `json:"migrates,omitempty"`
	RoundTrips  int          `json:"round_trips,omitempty"` // from the first packet to the first byte
	Connect     Millis       `json:"connect_ms,omitempty"`  // this field and the next two are measured from the first packet
	Handshake   Millis       `json:"handshake_ms,omitempty"`
	FirstByte   Millis       `json:"first_byte_ms,omitempty"`
	Colour      string       `json:"colour,omitempty"` // from fleet.ColourHeader or Target.Tells

	EndsBadly bool `json:"-"` // its redirects lead to a loop or a server error

	header     http.Header // of a redirect
	unfollowed bool        // its redirects lead to no page at this address
	fault      string      // how its response differs from the expected one
	expected   bool        // the configuration asks for its status
	first      string      // how it failed beside the other legs, if it works alone
	ready      bool        // the connection was ready for the request

	landing *answeredPage // where its redirects end; nil if none was followed
	lost    *answeredPage // the client error that has taken the place of a page, or nil

	stumbled     bool   // one of its requests failed in a way that no rate limit explains
	redirectWait Millis // the first bytes of the pages that it was redirected to

	page   page
	steady bool // a second request returned the same page
	altSvc []uint16
	server string

	asked   bool // the server asked for a client certificate
	hurried bool // the caller's deadline came before the leg's own
	doubted *Leg // the failure that this machine may have caused
}

// secured records the details of a completed handshake.
func (l *Leg) secured(st tls.ConnectionState) {
	l.TLS, l.Cipher = strings.TrimPrefix(tls.VersionName(st.Version), "TLS "), tls.CipherSuiteName(st.CipherSuite)
	if st.CurveID != 0 {
		l.KeyExchange = strings.TrimPrefix(st.CurveID.String(), "Curve")
	}
	l.PostQuantum = strings.Contains(l.KeyExchange, "MLKEM")
	if len(st.PeerCertificates) > 0 {
		l.Certificate = certificateOf(st.PeerCertificates[0], weakestLink(st.VerifiedChains))
	}
	l.RoundTrips++
	if st.Version < tls.VersionTLS13 || st.HelloRetryRequest {
		l.RoundTrips++
	}
}

// Answered reports whether the leg returned a response, whatever its status.
func (l *Leg) Answered() bool { return l.Status != 0 }

// failed reports whether the leg was measured and returned no response.
func (l *Leg) failed() bool { return !l.Answered() && l.State != Unmeasured }

func (l *Leg) badCertificate() bool {
	return l.Failure == WrongName || l.Failure == Expired || l.Failure == Untrusted
}

// Family returns "IPv4" or "IPv6".
func (a *Address) Family() string {
	if a.At.Addr().Is4() {
		return "IPv4"
	}
	return "IPv6"
}

// String returns the family and the IP address: "IPv6 2001:db8::10". For a translated
// address, it shows the translation instead of the family.
func (a *Address) String() string {
	if a.Translated != "" {
		return a.Translated + " " + a.ip()
	}
	return a.Family() + " " + a.ip()
}

// ip returns the IP address, with the port if that is needed to distinguish it from another
// address.
func (a *Address) ip() string {
	if a.twin {
		return a.At.String()
	}
	return a.At.Addr().String()
}

// Main returns the leg that best describes the address's TLS: the first that has a
// certificate.
func (a *Address) Main() *Leg {
	return &a.Legs[max(0, slices.IndexFunc(a.Legs[:], func(l Leg) bool { return l.Certificate != nil }))]
}

// serves reports whether the address responds over TCP.
func (a *Address) serves() bool { return a.Legs[h1].Answered() || a.Legs[h2].Answered() }

// Legs yields every leg on the endpoint's own port.
func (r *Report) Legs() iter.Seq2[*Address, *Leg] {
	return func(yield func(*Address, *Leg) bool) {
		for _, a := range r.Addresses {
			for i := range a.Legs {
				if !yield(a, &a.Legs[i]) {
					return
				}
			}
		}
	}
}

// Tally counts legs by state.
type Tally map[State]int

// Add counts the legs of r and returns t.
func (t Tally) Add(r *Report) Tally {
	for _, l := range r.Legs() {
		t[l.State]++
	}
	return t
}

// String returns a summary such as "5 of 6 legs work". Legs that are not offered are not
// counted.
func (t Tally) String() string {
	all := t[Works] + t[Fails]
	text := fmt.Sprintf("%d of %d legs work", t[Works], all)
	switch {
	case all == 0:
		return "no leg was measured"
	case all == 1:
		text = fmt.Sprintf("%d of 1 leg works", t[Works])
	}
	if t[Unmeasured] > 0 {
		text += fmt.Sprintf(", %d not measurable", t[Unmeasured])
	}
	return text
}

// Level returns the level of the worst finding.
func (r *Report) Level() Level {
	if len(r.Findings) == 0 {
		return Note
	}
	return r.Findings[0].Level
}

// Connects reports whether any address accepts a connection.
func (r *Report) Connects() bool {
	for _, l := range r.Legs() {
		if l.Connect > 0 || l.Answered() {
			return true
		}
	}
	return false
}

// Blind reports whether nothing could be measured from this machine and no problem is
// known.
func (r *Report) Blind() bool {
	t := Tally{}.Add(r)
	return t[Works]+t[Fails] == 0 && r.Level() == Note
}

// SlowestWait returns the time to the first byte at the slowest address, or 0 if none has answered.
func (r *Report) SlowestWait() time.Duration {
	var slowest Millis
	for address := range r.Legs() {
		slowest = max(slowest, address.Wait())
	}
	return slowest.Duration()
}
