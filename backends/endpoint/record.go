package endpoint

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"

	dns "golang.org/x/net/dns/dnsmessage"

	"ringside/backends/base/bound"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// Record is the HTTPS record that clients prefer (RFC 9460).
type Record struct {
	Target string       `json:"target,omitempty"` // an alternative host that clients should connect to
	Port   uint16       `json:"port"`
	ALPN   []string     `json:"alpn"`
	Hints  []netip.Addr `json:"hints"`
	ECH    []byte       `json:"ech,omitempty"`
	Error  string       `json:"error,omitempty"` // why the record is unknown
}

// here reports whether the record applies to the endpoint's own addresses.
func (r *Record) here() bool { return r != nil && r.Error == "" && r.Target == "" }

func (r *Record) offers(p Protocol) bool { return r.here() && slices.Contains(r.ALPN, alpn[p]) }

// String summarises the record.
func (r *Record) String() string {
	switch {
	case r == nil:
		return "none"
	case r.Error != "":
		return "unknown: " + r.Error
	case r.Target != "":
		return "sends clients to " + r.Target + ", which was not probed"
	}
	text := fmt.Sprintf("alpn=%s port=%d", strings.Join(r.ALPN, ","), r.Port)
	if r.ECH != nil {
		text += ", with an ECH key"
	}
	return text
}

// record looks up the endpoint's HTTPS record, and returns nil if there is none.
func (p *prober) record(ctx context.Context) *Record {
	host := strings.TrimSuffix(p.url.Hostname(), ".") + "."
	if _, err := netip.ParseAddr(p.url.Hostname()); err == nil || host == "localhost." || p.isPlain() {
		return nil
	}
	if len(p.Addresses) > 0 || p.Via != "" {
		return &Record{Error: "not looked up, because the addresses are not from DNS"}
	}
	ctx, cancel := context.WithTimeout(ctx, p.Limit/2)
	defer cancel()
	name := host
	if p.port != 443 {
		name = fmt.Sprintf("_%d._https.%s", p.port, host)
	}
	answer, err := p.query(ctx, name, dns.TypeHTTPS)
	if err != nil && ctx.Err() != nil {
		return &Record{Error: "the DNS server did not answer"}
	} else if err != nil {
		return &Record{Error: sanitize.Line(err.Error())}
	}
	r := recordOf(answer, host, p.port)
	if r != nil && r.Target != "" { // it may be the host's own canonical name
		if answer, err := p.query(ctx, host, dns.TypeA); err == nil && slices.ContainsFunc(answer.Answers, func(a dns.Resource) bool {
			alias, ok := a.Body.(*dns.CNAMEResource)
			return ok && strings.EqualFold(alias.CNAME.String(), r.Target+".")
		}) {
			r.Target = ""
		}
	}
	return r
}

// lookUpHints asks DNS itself if the record hints at an address that was not probed, since the
// system's resolver prefers /etc/hosts. Without an answer, the hints are taken to be right.
func (p *prober) lookUpHints(ctx context.Context, r *Report) {
	if !r.Record.here() || !slices.ContainsFunc(r.Record.Hints, func(ip netip.Addr) bool {
		return !slices.ContainsFunc(r.Addresses, func(a *Address) bool { return a.At.Addr() == ip })
	}) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, p.Limit/2)
	defer cancel()
	for _, kind := range []dns.Type{dns.TypeA, dns.TypeAAAA} {
		answer, err := p.query(ctx, strings.TrimSuffix(p.url.Hostname(), ".")+".", kind)
		if err != nil {
			r.published = r.Record.Hints
			return
		}
		for _, a := range answer.Answers {
			switch body := a.Body.(type) {
			case *dns.AResource:
				r.published = append(r.published, netip.AddrFrom4(body.A))
			case *dns.AAAAResource:
				r.published = append(r.published, netip.AddrFrom16(body.AAAA))
			}
		}
	}
}

// query returns the first answer that one of the DNS servers gives.
func (p *prober) query(ctx context.Context, name string, kind dns.Type) (answer *dns.Message, err error) {
	err = errors.New("this machine has no DNS server configured; set nameserver")
	for _, server := range p.nameservers() {
		if answer, err = ask(ctx, "udp", server, name, kind); err == nil && answer.Truncated {
			answer, err = ask(ctx, "tcp", server, name, kind)
		}
		if err == nil {
			break
		}
	}
	return answer, err
}

func (p *prober) nameservers() (out []netip.AddrPort) {
	if at, err := fleet.ParseAddress(p.Nameserver, 53); err == nil {
		return []netip.AddrPort{at}
	}
	conf, _ := bound.File("/etc/resolv.conf", 1<<20) // Windows has no such file
	for line := range strings.Lines(string(conf)) {
		if f := strings.Fields(line); len(f) > 1 && f[0] == "nameserver" {
			if at, err := fleet.ParseAddress(f[1], 53); err == nil {
				out = append(out, at)
			}
		}
	}
	return out
}

// ask queries one server for the records of name.
func ask(ctx context.Context, network string, server netip.AddrPort, name string, kind dns.Type) (*dns.Message, error) {
	const size = 1232 // the largest response that avoids fragmentation on any path
	n, err := dns.NewName(name)
	if err != nil {
		return nil, err
	}
	var edns dns.ResourceHeader
	_ = edns.SetEDNS0(size, dns.RCodeSuccess, false) // never fails
	q := dns.Message{Header: dns.Header{ID: uint16(rand.Uint32()), RecursionDesired: true},
		Questions:   []dns.Question{{Name: n, Type: kind, Class: dns.ClassINET}},
		Additionals: []dns.Resource{{Header: edns, Body: &dns.OPTResource{}}}}
	out, err := q.Pack()
	if err != nil {
		return nil, err
	}
	c, err := new(net.Dialer).DialContext(ctx, network, server.String())
	if err != nil {
		return nil, err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	in, err := exchange(c, network == "tcp", out, size)
	if err != nil {
		return nil, err
	}
	var answer dns.Message
	switch err := answer.Unpack(in); {
	case answer.ID != q.ID || !answer.Response:
		return nil, errors.New("the DNS server answered a different question")
	case answer.Truncated && network == "udp":
	case err != nil:
		return nil, fmt.Errorf("malformed answer: %w", err)
	case answer.RCode != dns.RCodeSuccess && answer.RCode != dns.RCodeNameError:
		return nil, fmt.Errorf("the DNS server answered %s", strings.TrimPrefix(answer.RCode.String(), "RCode"))
	}
	return &answer, nil
}

// exchange sends one message and reads the reply. On a stream, each message is preceded by
// its length.
func exchange(c net.Conn, stream bool, out []byte, size int) ([]byte, error) {
	if stream {
		out = append(binary.BigEndian.AppendUint16(nil, uint16(len(out))), out...)
	}
	if _, err := c.Write(out); err != nil {
		return nil, err
	}
	in := make([]byte, size)
	if !stream {
		n, err := c.Read(in)
		return in[:n], err
	}
	if _, err := io.ReadFull(c, in[:2]); err != nil {
		return nil, err
	}
	in = make([]byte, binary.BigEndian.Uint16(in))
	_, err := io.ReadFull(c, in)
	return in, err
}

// recordOf returns the preferred record in an answer, or nil if there is none.
func recordOf(answer *dns.Message, host string, port uint16) *Record {
	var best *dns.HTTPSResource
	for _, a := range answer.Answers {
		if h, ok := a.Body.(*dns.HTTPSResource); ok && (best == nil || h.Priority < best.Priority) {
			best = h
		}
	}
	if best == nil || best.Priority == 0 && best.Target.String() == "." {
		return nil
	}
	r := &Record{Port: port}
	if target := best.Target.String(); target != "." && !strings.EqualFold(target, host) {
		r.Target = sanitize.Line(strings.TrimSuffix(target, "."))
	}
	for _, param := range best.Params {
		switch v := param.Value; param.Key {
		case dns.SVCParamALPN:
			for ; len(v) > 0 && len(v) > int(v[0]); v = v[1+int(v[0]):] {
				r.ALPN = append(r.ALPN, sanitize.Line(string(v[1:1+int(v[0])])))
			}
		case dns.SVCParamPort:
			if len(v) == 2 {
				r.Port = binary.BigEndian.Uint16(v)
			}
		case dns.SVCParamIPv4Hint:
			for ; len(v) >= 4; v = v[4:] {
				r.Hints = append(r.Hints, netip.AddrFrom4([4]byte(v)))
			}
		case dns.SVCParamIPv6Hint:
			for ; len(v) >= 16; v = v[16:] {
				r.Hints = append(r.Hints, netip.AddrFrom16([16]byte(v)))
			}
		case dns.SVCParamECH:
			r.ECH = v
		}
	}
	return r
}
