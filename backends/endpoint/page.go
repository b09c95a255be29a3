package endpoint

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// Size and time limits for reading a response body, which may be a stream.
const (
	mostBody     = 32 << 10
	mostSearched = 1 << 20 // for an expected text
	bodyWait     = 300 * time.Millisecond
)

// get sends the request and records the response. It does not follow redirects.
func (p *prober) get(ctx context.Context, t http.RoundTripper, method string, began time.Time, l *Leg) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, p.url.String(), nil)
	if err != nil {
		return err
	}
	req.Header.Set("User-Agent", "ringside")
	req.Header.Set("Cache-Control", "no-cache")
	maps.Copy(req.Header, p.Header)
	res, err := t.RoundTrip(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	l.Status, l.FirstByte = res.StatusCode, since(began)
	l.RoundTrips++
	if l.Status/100 == 3 {
		l.header = res.Header
	}
	l.Colour, l.server = sanitize.Line(cmp.Or(res.Header.Get(fleet.ColourHeader), res.Header.Get(p.Tells))), strings.ToLower(res.Header.Get("Server"))
	l.altSvc = altPorts(strings.Join(res.Header.Values("Alt-Svc"), ","), p.url.Hostname())

	most, wait := int64(mostBody), max(bodyWait, p.Limit/10)
	if p.ExpectText != "" {
		most, wait = mostSearched, p.patience
	}
	defer time.AfterFunc(wait, cancel).Stop()
	body, err := bound.All(io.LimitReader(res.Body, most), mostSearched) // a longer body is not an error
	if err != nil && ctx.Err() == nil {
		l.Status = 0
		return fmt.Errorf("the response was cut off after %s: %w", human.Count(len(body), "byte"), err)
	}
	if l.page = pageOf(res.StatusCode, res.Header.Get("Location"), body); ctx.Err() != nil {
		l.page.cut = true
	}
	p.judgeResponse(l, body)
	return nil
}

// judgeResponse notes what is wrong with a leg's response.
func (p *prober) judgeResponse(l *Leg, body []byte) {
	l.expected = l.Status == p.ExpectStatus

	switch {
	case !l.expected && p.ExpectStatus != 0:
		l.fault = fmt.Sprintf("returns status %d instead of %d", l.Status, p.ExpectStatus)
	case !l.isServerError() && !bytes.Contains(body, []byte(p.ExpectText)):
		l.fault = fmt.Sprintf("lacks the text %.40q", p.ExpectText)
	}
	l.Why = l.fault
}

func (l *Leg) isServerError() bool { return l.Status >= 500 && !l.expected }

// isThrottled reports whether the leg got one of the statuses that rate limits answer with.
func (l *Leg) isThrottled() bool {
	return !l.expected && (l.Status == http.StatusTooManyRequests || l.Status == http.StatusServiceUnavailable)
}

// answersWell reports whether the leg got a response with which nothing is wrong in itself.
func (l *Leg) answersWell() bool {
	return l.Answered() && l.fault == "" && !l.isServerError() && !l.isThrottled()
}

// page is a fingerprint of a response, precise enough to distinguish one site from another.
type page struct {
	sum   [sha256.Size]byte
	says  string // its title, redirect or first line
	start string // the first few hundred characters of what sum covers
	cut   bool   // the body did not arrive in time
}

var (
	title = lazyregexp.New(`(?is)<title[^>]*>(.*?)</title>`)
	// numbers matches text that changes between requests to the same site: times, counters,
	// versions.
	numbers = lazyregexp.New(`[0-9][0-9.:]*`)
	// noAge matches the parameters of an Alt-Svc entry that has expired at once.
	noAge = lazyregexp.New(`(?i)(^|;)\s*ma="?0+"?\s*(;|$)`)
)

func pageOf(status int, location string, body []byte) page {
	if location != "" {
		body = []byte(location)
	} else if m := title.FindSubmatch(body); m != nil {
		body = m[1]
	}
	text := strings.TrimSpace(sanitize.Lines(string(body)))
	line, _, _ := strings.Cut(text, "\n")
	return page{sum: sha256.Sum256(fmt.Appendf(nil, "%d %s", status, numbers.ReplaceAllString(text, "#"))),
		start: fmt.Sprintf("%.400s", text), says: fmt.Sprintf(`%d "%.40s"`, status, line)}
}

// same reports whether two complete responses are the same page.
func (p page) same(q page) bool { return p.sum == q.sum && !p.cut && !q.cut }

// altPorts returns the ports on which an Alt-Svc header announces HTTP/3 for host. Entries
// for other hosts are ignored, as are those that the header withdraws.
func altPorts(header, host string) (ports []uint16) {
	const most = 3
	for entry := range strings.SplitSeq(header, ",") {
		entry, params, _ := strings.Cut(entry, ";")
		if strings.TrimSpace(entry) == "clear" {
			return nil
		} else if noAge.MatchString(params) {
			continue
		}
		name, value, _ := strings.Cut(strings.TrimSpace(entry), "=")
		value = strings.Trim(value, `"`)
		i := strings.LastIndexByte(value, ':')
		if name != alpn[HTTP3] || i < 0 || i > 0 && !strings.EqualFold(value[:i], host) {
			continue
		}
		if n, err := strconv.ParseUint(value[i+1:], 10, 16); err == nil && n > 0 && len(ports) < most && !slices.Contains(ports, uint16(n)) {
			ports = append(ports, uint16(n))
		}
	}
	return ports
}

// place describes the leg's port: "UDP port 443".
func (l *Leg) place() string {
	if l.Protocol == HTTP3 {
		return fmt.Sprint("UDP port ", l.Port)
	}
	return fmt.Sprint("TCP port ", l.Port)
}
