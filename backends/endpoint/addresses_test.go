package endpoint

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ringside/backends/fleet"
)

func TestAnswersOverPlainHTTP(t *testing.T) {
	t.Parallel()
	// Each server gives its answers in turn, and then repeats the last one.
	type servers [][]string
	for name, c := range map[string]struct {
		servers servers
		expect  fleet.Endpoint
		want    string
	}{
		"alike":             {servers: servers{{"200 shop"}, {"200 shop"}}},
		"names its server":  {servers: servers{{`200 {"status":"ok","host":"alpha"}`}, {`200 {"status":"ok","host":"beta"}`}}},
		"differs by chance": {servers: servers{{"200 shop"}, {"200 sale", "200 shop"}}},
		"default site":      {servers: servers{{"200 <title>Shop</title>"}, {"200 <title>Welcome to nginx!</title>"}}, want: "warning other-answer [1]"},
		"outvoted":          {servers: servers{{"200 blog"}, {"200 shop"}, {"200 shop"}}, want: "warning other-answer [0]"},
		"missing on most":   {servers: servers{{"404 no"}, {"404 no"}, {"200 shop"}}, want: "critical other-answer [0 1]"},
		"rate limit":        {servers: servers{{"200 shop"}, {"503 slow", "503 slow", "200 shop"}}, want: "note works-alone [1]"},
		"down":              {servers: servers{{"503 no"}}, want: "critical status [0]"},
		"expected error":    {servers{{"503 closed"}}, fleet.Endpoint{ExpectStatus: 503}, ""},
		"other status":      {servers{{"200 open"}}, fleet.Endpoint{ExpectStatus: 401}, "critical unexpected [0]"},
		"text far down":     {servers{{"200 " + strings.Repeat("x", 2*mostBody) + "cart"}, {"200 cart"}}, fleet.Endpoint{ExpectText: "cart"}, ""},
		"text missing":      {servers{{"200 cart"}, {"200 blog"}}, fleet.Endpoint{ExpectText: "cart"}, "critical unexpected [1]"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target := Target{Endpoint: c.expect, Limit: time.Minute}
			target.URL = "http://app.test/"
			for _, answers := range c.servers {
				target.Addresses = append(target.Addresses, serveInTurn(t, answers))
			}
			r, err := Probe(t.Context(), target)
			check(t, err)

			got := ""
			for _, f := range r.Findings {
				var where []int
				for _, at := range f.At {
					where = append(where, slices.Index(target.Addresses, at.String()))
				}
				got += fmt.Sprint(f.Level, " ", f.Kind, " ", where)
			}
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func serveInTurn(t *testing.T, answers []string) (address string) {
	var asked atomic.Int32
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		status, body, _ := strings.Cut(answers[min(int(asked.Add(1)), len(answers))-1], " ")
		code, _ := strconv.Atoi(status)
		w.WriteHeader(code)
		fmt.Fprint(w, body)
	}))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func TestComparePagesNotesAnotherSite(t *testing.T) {
	t.Parallel()
	probe := func(answer string) *Report {
		r, err := Probe(t.Context(), Target{Endpoint: fleet.Endpoint{URL: "http://app.test/", Addresses: []string{serveInTurn(t, []string{answer})}}, Limit: time.Minute})
		check(t, err)
		return r
	}

	shop := probe("200 shop")
	for answer, want := range map[string]string{"200 shop": "[]", "404 no": "[]", "200 blog": `[HTTP/1.1 on IPv4: serves another page: 200 "blog" instead of 200 "shop"]`} {
		if got := fmt.Sprint(ComparePages(shop, probe(answer))); got != want {
			t.Errorf("%s: got %s, want %s", answer, got, want)
		}
	}
}
