package traffic

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"iter"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"ringside/backends/fleet"
)

// countLimit is the timeout for reading a log or metrics.
const countLimit = 3 * time.Second

// responses counts a colour's responses, the 5xx and 4xx among them, and the requests that got none.
type responses struct{ all, errors, refused, abandoned int64 }

// plusChange adds the difference between two readings.
func (r responses) plusChange(was, now responses) responses {
	return responses{r.all + now.all - was.all, r.errors + now.errors - was.errors, r.refused + now.refused - was.refused, r.abandoned + now.abandoned - was.abandoned}
}

func (r responses) addTo(s *Side) {
	s.Requests += r.all
	s.Errors += r.errors
	s.Refused += r.refused
	s.Abandoned += r.abandoned
}

// abandoned is the status that proxies record if the user left before the response came.
const abandoned = 499

func (r responses) plus(status int, n int64) responses {
	if status == abandoned {
		r.abandoned += n
		return r
	}
	if status >= 500 {
		r.errors += n
	} else if status >= 400 {
		r.refused += n
	}
	r.all += n
	return r
}

// totals holds the counts of both colours.
type totals map[fleet.Colour]responses

func (t totals) show(v *View) {
	for _, c := range fleet.Colours {
		v.side(c).Requests, v.side(c).Errors = t[c].all, t[c].errors
		v.side(c).Refused, v.side(c).Abandoned = t[c].refused, t[c].abandoned
	}
}

// served returns the colour to which a response that names none is attributed.
func (v *View) served() fleet.Colour {
	if v.Unknown() {
		return v.Kept
	}
	return v.Live
}

// nginxFormat is the log_format that Ringside reads.
const nginxFormat = `'$status $upstream_addr "$http_user_agent"'`

// nginxLine matches that format, and ignores fields that follow it.
var nginxLine = regexp.MustCompile(`^(\d{3}) ([^"]*?)(?: "((?:[^"\\]|\\.)*)".*)?$`)

func (n *nginx) count(ctx context.Context, v *View) {
	if n.log == nil {
		v.blind("nginx has no counters", `set "log" to an access log with the format `+nginxFormat)
		return
	}
	n.log.count(ctx, v, "give it the format "+nginxFormat, func(line []byte) (entry, bool) {
		m := nginxLine.FindSubmatch(line)
		if m == nil {
			return entry{}, false
		}
		e := entry{status: int(count(string(m[1]))), agent: string(m[3])}
		if sign := string(m[2]); sign != "-" { // "-": nginx answered by itself
			by, foreign := n.names.colour(ctx, sign)
			if e.by = by; by == "" && !foreign {
				e.by = v.served()
			}
		}
		return e, true
	})
}

func (c *caddy) count(ctx context.Context, v *View) {
	if c.log == nil {
		v.blind("Caddy does not count responses by site", `set "log" to its access log`)
		return
	}
	c.log.count(ctx, v, "write it in JSON, Caddy's default for files", func(line []byte) (entry, bool) {
		var l struct {
			Status  int
			Request struct {
				Host    string
				Headers http.Header
			}
			Headers http.Header `json:"resp_headers"`
		}
		if json.Unmarshal(line, &l) != nil {
			return entry{}, false
		}
		e, sign := entry{status: l.Status, agent: l.Request.Headers.Get("User-Agent")}, l.Headers.Get(fleet.ColourHeader)
		if l.Status == 0 || l.Status == abandoned { // the line names no upstream
			if l.Request.Headers.Get("Upgrade") != "" || v.Splits() {
				return e, true
			}
			e.status = abandoned
		}
		if strings.EqualFold(hostName(l.Request.Host), hostName(c.host)) {
			e.by = v.served()
			if sign == string(fleet.Blue) || sign == string(fleet.Green) {
				e.by = fleet.Colour(sign)
			}
		}
		for _, colour := range fleet.Colours { // an upstream's address identifies the service under any host name
			for _, address := range c.Upstreams(colour) {
				if sign == address {
					e.by = colour
				}
			}
		}
		return e, true
	})
}

// hostName returns a Host header without its port.
func hostName(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		return name
	}
	return host
}

// tally splits one counter, which both colours share, by the colour that was live.
type tally struct {
	mu     sync.Mutex
	at     time.Time // when the last reading began
	last   responses
	live   fleet.Colour
	totals totals
}

// add takes a reading that began at the given time. Responses between two readings count
// only if the same colour was live at both.
func (t *tally) add(at time.Time, now responses, v *View) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.totals == nil {
		t.totals = totals{}
	}
	if grew := now.all >= t.last.all && now.errors >= t.last.errors; at.After(t.at) {
		if sum := t.totals[v.Live]; grew && v.Live == t.live {
			t.totals[v.Live] = sum.plusChange(t.last, now)
		}
		t.at, t.last, t.live = at, now, v.Live
	}
	t.totals.show(v)
}

func (t *traefik) count(ctx context.Context, v *View) {
	const mend = `enable metrics.prometheus in its static configuration; set "metrics" unless they are served next to the API`
	if t.Metrics == "" && t.API == "" {
		v.blind("Traefik's metrics are not configured", mend)
		return
	}
	began := time.Now()
	res, text, err := t.fetch(ctx, cmp.Or(t.Metrics, strings.TrimSuffix(t.API, "/")+"/metrics"))
	switch {
	case err != nil:
		why, _ := explain(err)
		v.blind("cannot read Traefik's metrics: "+why, mend)
	case res.StatusCode != http.StatusOK || !bytes.Contains(text, []byte("traefik_")):
		v.blind("Traefik serves no metrics", mend)
	case t.Router == "":
		t.tally.add(began, serviceResponses(text, qualified(t.Service)), v)
		for _, c := range fleet.Colours {
			addWaiting(v.side(c), text, qualified(t.Service)) // of either colour: what hangs in one may end during the other's turn
			if t.Canary != nil {
				serviceResponses(text, qualified(t.Canary.Member(c))).addTo(v.side(c))
				addWaiting(v.side(c), text, qualified(t.Canary.Member(c)))
			}
		}
	default:
		totals{fleet.Blue: serviceResponses(text, qualified(t.Blue[0])), fleet.Green: serviceResponses(text, qualified(t.Green[0]))}.show(v)
		addWaiting(&v.Blue, text, qualified(t.Blue[0]))
		addWaiting(&v.Green, text, qualified(t.Green[0]))
	}
}

var codeLabel = regexp.MustCompile(`[{,]code="(\d+)"`)

// serviceResponses sums a service's series of traefik_service_requests_total.
func serviceResponses(metrics []byte, service string) (sum responses) {
	for line, n := range serviceSeries(metrics, "traefik_service_requests_total", service) {
		if code := codeLabel.FindSubmatch(line); code != nil {
			sum = sum.plus(int(count(string(code[1]))), n)
		}
	}
	return sum
}

// serviceSeries is series for one service.
func serviceSeries(metrics []byte, name, service string) iter.Seq2[[]byte, int64] {
	label := []byte("service=" + strconv.Quote(service))
	return func(yield func([]byte, int64) bool) {
		for line, n := range series(metrics, name) {
			if bytes.Contains(line, label) && !yield(line, n) {
				return
			}
		}
	}
}

// series yields the lines of one metric, with their values:
//
//	traefik_open_connections{entrypoint="web",protocol="TCP"} 3
func series(metrics []byte, name string) iter.Seq2[[]byte, int64] {
	prefix := []byte(name + "{")
	return func(yield func([]byte, int64) bool) {
		for line := range bytes.Lines(metrics) {
			if !bytes.HasPrefix(line, prefix) {
				continue
			}
			n, err := strconv.ParseFloat(string(bytes.TrimSpace(line[bytes.LastIndexByte(line, '}')+1:])), 64)
			if err == nil && n >= 0 && !yield(line, int64(n)) {
				return
			}
		}
	}
}

// CountsProbes reports whether the proxy's counters include Ringside's test requests. A log
// tells them from users' requests.
func (p *Proxy) CountsProbes() bool { return p.spec.Nginx == nil && p.spec.Caddy == nil }
