// Package prometheus reads series through Prometheus's HTTP API.
package prometheus

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/network"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

var limits = bound.Rule{Most: 64 << 20, Within: 30 * time.Second}

// Client talks to one server.
type Client struct {
	spec      fleet.GraphSource
	login     *fleet.Credential // nil for none
	transport func() (*bound.Transport, error)
}

// NewClient connects on first use. It follows no redirect, which could take the login elsewhere.
func NewClient(f *fleet.Fleet, spec fleet.GraphSource) *Client {
	c := &Client{spec: spec}
	if login, ok := f.Credentials[spec.Credential]; ok {
		c.login = &login
	}
	c.transport = sync.OnceValues(func() (_ *bound.Transport, err error) {
		config := &tls.Config{}
		if spec.CA != "" {
			config.RootCAs, err = ownfile.ReadCA(f.Resolve(spec.CA))
		}
		dial := new(network.Dialer).DialContext
		return bound.NewTransport(&http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: dial, TLSClientConfig: config, IdleConnTimeout: 5 * time.Second}, limits.Always), err
	})
	return c
}

// Range is the times at which a query is evaluated.
type Range struct {
	First  time.Time
	Step   time.Duration
	Points int
}

// Series has a value for each point of a range. That is NaN where the server has none.
type Series struct {
	Labels map[string]string
	Values []float64
}

// QueryRange evaluates a query. The warnings say why the answer may be partial.
func (c *Client) QueryRange(ctx context.Context, query string, r Range) (all []Series, warnings []string, err error) {
	form := url.Values{
		"query":   {query},
		"start":   {formatTime(r.First)},
		"end":     {formatTime(r.First.Add(time.Duration(r.Points-1) * r.Step))},
		"step":    {fmt.Sprint(int(r.Step.Seconds()))},
		"nocache": {"1"}, // or VictoriaMetrics moves the range
	}
	var data struct {
		Result []struct {
			Metric map[string]string `json:"metric"`
			Values [][2]any          `json:"values"` // [1435781430.781, "1.5"]
		} `json:"result"`
	}
	if warnings, err = c.call(ctx, "query_range", form, &data); err != nil {
		return nil, nil, err
	}

	const maxValues = 4 << 20
	if len(data.Result)*r.Points > maxValues {
		return nil, nil, c.wrap(errors.New("its answer has too many series; ask for fewer targets or a shorter time"))
	}
	for _, found := range data.Result {
		s := Series{Labels: found.Metric, Values: slices.Repeat([]float64{math.NaN()}, r.Points)}
		for _, pair := range found.Values {
			at, _ := pair[0].(float64)
			text, _ := pair[1].(string)
			value, err := strconv.ParseFloat(text, 64)
			point := math.Round((at - float64(r.First.Unix())) / r.Step.Seconds())
			if isInRange := point >= 0 && point < float64(r.Points); isInRange && err == nil && !math.IsInf(value, 0) {
				s.Values[int(point)] = value
			}
		}
		all = append(all, s)
	}
	return all, warnings, nil
}

// Series returns the labels of each series that a selector matches.
func (c *Client) Series(ctx context.Context, selector string, since, until time.Time) (labels []map[string]string, err error) {
	_, err = c.call(ctx, "series", url.Values{"match[]": {selector}, "start": {formatTime(since)}, "end": {formatTime(until)}}, &labels)
	return labels, err
}

func formatTime(t time.Time) string { return strconv.FormatInt(t.Unix(), 10) }

func (c *Client) wrap(err error) error {
	return &fleet.Error{Where: "prometheus " + c.spec.Prometheus, Op: "query", Why: sanitize.Line(err.Error()), Err: err}
}

func (c *Client) call(ctx context.Context, path string, form url.Values, into any) (warnings []string, err error) {
	res, err := c.post(ctx, path, form)
	if err != nil {
		return nil, c.wrap(err)
	}
	defer res.Body.Close()
	body, err := bound.Body(res)
	if err != nil {
		return nil, c.wrap(err)
	}

	answer := struct {
		Status   string   `json:"status"`
		Error    string   `json:"error"`
		Warnings []string `json:"warnings"`
		Data     any      `json:"data"`
	}{Data: into}
	if err := json.Unmarshal(body, &answer); err != nil || answer.Status != "success" {
		return nil, c.wrap(fmt.Errorf("%s: %.300s", res.Status, cmp.Or(answer.Error, explain(res.StatusCode))))
	}
	for _, w := range answer.Warnings[:min(len(answer.Warnings), 3)] {
		warnings = append(warnings, sanitize.Line(fmt.Sprintf("Prometheus warns: %.200s", w)))
	}
	return warnings, nil
}

func explain(status int) string {
	if status == http.StatusUnauthorized || status == http.StatusForbidden {
		return `check "credential" under "graphs:"`
	}
	return `this is not an answer of Prometheus; check "prometheus" under "graphs:"`
}

func (c *Client) post(ctx context.Context, path string, form url.Values) (*http.Response, error) {
	transport, err := c.transport()
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, strings.TrimRight(c.spec.Prometheus, "/")+"/api/v1/"+path, strings.NewReader(form.Encode()))
	if err != nil {
		return nil, err
	}

	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if c.spec.Tenant != "" {
		req.Header.Set("X-Scope-OrgID", c.spec.Tenant)
	}
	if c.login != nil {
		if err := c.login.Authorize(ctx, req); err != nil {
			return nil, err
		}
	}
	return transport.RoundTrip(req)
}
