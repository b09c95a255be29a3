package graphs

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"slices"
	"time"

	"ringside/actions/store/series"
	"ringside/backends/base/bound"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/secrets"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
)

// Path is where serve answers queries.
const Path = "/graphs"

// request is the body of a POST to Path.
type request struct {
	series.Query
	Fleet []string `json:"fleet"` // some of the asker's fingerprints
}

const maxFingerprints = 32

// listFingerprints identifies the fleet's hosts, engines and endpoints by name and address, since another
// fleet may use the same names.
func listFingerprints(f *fleet.Fleet) (all []string) {
	add := func(parts ...string) { all = append(all, fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, parts)))) }
	for _, h := range f.Hosts {
		address := ""
		if h.SSH != nil {
			address = h.SSH.Address
		} else if h.BMC != nil {
			address = h.BMC.Address
		}
		add(fleet.KindHost, h.Name, address)
	}
	for _, e := range f.Engines {
		if e.Host == "" { // otherwise its host stands for it, and serve may reach it in another way
			add(fleet.KindEngine, e.Name, e.Context, e.Address)
		}
	}
	for _, t := range endpoint.Of(f) {
		add(fleet.KindEndpoint, t.Name)
	}
	for _, c := range f.Clusters {
		add(append([]string{fleet.KindCluster, c.Name}, c.Proxies...)...)
	}
	for _, s := range f.Syncs {
		add(fleet.KindSync, s.Name, s.From, s.To)
	}
	slices.Sort(all)
	return all
}

// isSameFleet allows for a copy of the configuration that is a little behind.
func isSameFleet(own, asked []string) bool {
	shared := 0
	for _, fingerprint := range asked {
		if _, isOwn := slices.BinarySearch(own, fingerprint); isOwn {
			shared++
		}
	}
	return 2*shared > len(asked)
}

// Handler answers queries from the store of the fleet that is loaded now. An answer has only names and numbers.
func Handler(current func() *Sources) http.Handler {
	turns := make(chan struct{}, 2)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var asked request
		body, err := bound.All(r.Body, 1<<20)
		if err != nil || json.Unmarshal(body, &asked) != nil || asked.Check() != nil {
			http.Error(w, "this is not a query for graphs", http.StatusBadRequest)
			return
		}

		s := current()
		switch {
		case s == nil || s.Own == nil || s.UsesPrometheus():
			http.Error(w, "it records no graphs", http.StatusServiceUnavailable)
			return
		case !isSameFleet(s.fingerprints(), asked.Fleet):
			http.Error(w, "it monitors another fleet", http.StatusConflict)
			return
		}

		ctx, cancel := context.WithTimeout(r.Context(), readLimit)
		defer cancel()
		leave, err := bound.Turn(ctx, turns, readLimit)
		if err != nil {
			http.Error(w, "it is busy", http.StatusServiceUnavailable)
			return
		}
		defer leave()
		answer(ctx, w, s.Own, asked.Query)
	})
}

func answer(ctx context.Context, w http.ResponseWriter, store *series.Store, q series.Query) {
	a, err := store.Read(ctx, q)
	switch {
	case errors.Is(err, series.ErrTooLarge):
		http.Error(w, err.Error(), http.StatusRequestEntityTooLarge)
	case err != nil: // its text has a path
		http.Error(w, "it cannot read its file of graphs; see its log", http.StatusInternalServerError)
	default:
		w.Header().Set("Content-Type", "application/json")
		for i, s := range a.Series {
			a.Series[i].Subject = secrets.Mask(s.Subject)
		}
		_ = json.NewEncoder(w).Encode(a) // it fails only if the asker has gone
	}
}

// serveClient reads what one serve has recorded.
type serveClient struct {
	name         string // "serve", or "serve on app1"
	dial         func(context.Context) (net.Conn, error)
	fingerprints []string
}

var errOtherFleet = errors.New("it monitors another fleet")

// Read implements series.Source.
func (c *serveClient) Read(ctx context.Context, q series.Query) (a series.Answer, err error) {
	body, err := json.Marshal(request{Query: q, Fleet: c.fingerprints[:min(len(c.fingerprints), maxFingerprints)]})
	if err != nil {
		return a, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://localhost"+Path, bytes.NewReader(body))
	if err != nil {
		return a, err
	}

	dial := func(context.Context, string, string) (net.Conn, error) { return c.dial(ctx) }
	limits := bound.Rule{Most: 40 * series.MaxPoints, Within: readLimit}
	res, err := bound.NewTransport(&http.Transport{DialContext: dial, DisableKeepAlives: true}, limits.Always).RoundTrip(req)
	if err != nil {
		return a, err
	}
	defer res.Body.Close()

	switch res.StatusCode {
	case http.StatusOK:
	case http.StatusConflict:
		return a, errOtherFleet
	case http.StatusRequestEntityTooLarge:
		return a, series.ErrTooLarge
	case http.StatusNotFound, http.StatusMethodNotAllowed:
		return a, errors.New("it offers no graphs; upgrade it")
	default:
		return a, errors.New(sanitize.Line(string(bytes.TrimSpace(bound.Start(res.Body, 200)))))
	}
	if body, err = bound.Body(res); err != nil {
		return a, err
	}
	return c.parse(body, q)
}

// parse trusts nothing in an answer, since any account can listen on a port.
func (c *serveClient) parse(body []byte, q series.Query) (a series.Answer, err error) {
	if err := json.Unmarshal(body, &a); err != nil {
		return series.Answer{}, fmt.Errorf("its answer cannot be read: %w", err)
	}
	for i, s := range a.Series {
		hasSameGaps := slices.EqualFunc(s.Mean, s.Peak, func(mean, peak float64) bool { return math.IsNaN(mean) == math.IsNaN(peak) })
		if len(s.Mean) != q.Columns || !hasSameGaps {
			return series.Answer{}, errors.New("its answer does not fit the question")
		}
		a.Series[i].Subject = sanitize.Line(s.Subject)
		a.Series[i].Part = sanitize.Line(s.Part)
	}
	for i, note := range a.Notes {
		a.Notes[i] = c.name + ": " + sanitize.Line(note)
	}
	a.From = c.name
	return a, nil
}

// probe asks for nothing, to learn whether serve answers for this fleet.
func (c *serveClient) probe(ctx context.Context) error {
	now := time.Now()
	_, err := c.Read(ctx, series.Query{Range: series.NewRange(now, now, now, 1)})
	return err
}
