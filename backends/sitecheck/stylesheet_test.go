package sitecheck

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
)

func TestTheFirstStylesheetOnTheSameHostIsFound(t *testing.T) {
	page, _ := url.Parse("http://shop.test/en/")
	for body, want := range map[string]string{
		`<link rel="stylesheet" href="/a.css?v=1&amp;x=2"><link rel=stylesheet href=b.css>`:   "http://shop.test/a.css?v=1&x=2",
		`<link rel=stylesheet href="//cdn.test/a.css"><LINK HREF='b.css' REL='Stylesheet'/>`:  "http://shop.test/en/b.css",
		`<!-- <link rel=stylesheet href=old.css> --><link rel=stylesheet href=/new.css>`:      "http://shop.test/new.css",
		`<base href="/static/"><link rel=icon href=i.png><link rel=stylesheet href=a.css>`:    "http://shop.test/static/a.css",
		`<link rel=stylesheet href="https://shop.test/a.css">`:                                "https://shop.test/a.css",
		`<link rel="alternate stylesheet" href=a.css><link rel=stylesheet href="data:,body">`: "",
		`<script>write('<link rel=stylesheet href=x.css>')</script><link rel=stylesheet>`:     "",
	} {
		got := ""
		if sheet := findStylesheet([]byte(body), page); sheet != nil {
			got = sheet.String()
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", body, got, want)
		}
	}
}

// visit asks shop.test and its stylesheet, on a machine that also serves www.shop.test.
func visit(t *testing.T, handle http.HandlerFunc) Response {
	server := httptest.NewServer(handle)
	defer server.Close()

	machine := Machine{Sites: []Site{{Name: "shop.test", Port: 80}, {Name: "www.shop.test", Port: 80}}}
	machine.Dial = func(context.Context, Site) (net.Conn, error) { return net.Dial("tcp", server.Listener.Addr().String()) }
	return machine.CheckStylesheet(t.Context(), machine.Visit(t.Context(), machine.Sites[0], "/"))
}

func TestAStylesheetMustStillBeServedAsOne(t *testing.T) {
	serve := func(name, kind string, status int) Response {
		return visit(t, func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/":
				_, _ = io.WriteString(w, `<html><link rel=stylesheet href="`+name+`">`)
			case name:
				w.Header().Set("Content-Type", kind)
				w.WriteHeader(status)
			default:
				w.WriteHeader(http.StatusNotFound)
			}
		})
	}

	good, alreadyWrong := serve("/a1.css", "text/css", 200), serve("/a1.css", "text/plain", 200)
	for _, c := range []struct {
		was, is Response
		want    string
	}{
		{good, serve("/b2.css", "text/css; charset=utf-8", 200), ""},
		{good, serve("//cdn.test/a.css", "", 200), ""},
		{good, serve("/a1.css", "", 302), ""},
		{alreadyWrong, alreadyWrong, ""},
		{good, alreadyWrong, "serves its stylesheet as text/plain, which browsers reject"},
		{good, serve("/a1.css", "text/html", 404), "has a stylesheet that answers 404"},
	} {
		if got := Compare(c.was, c.is, Unchanged); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestOnlyARedirectToAForeignNameIsAMove(t *testing.T) {
	for to, isMove := range map[string]bool{"http://staging.shop.test/": true, "https://shop.test/": false, "https://www.shop.test/": false, "/login": false} {
		answer := visit(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/" {
				http.Redirect(w, r, to, http.StatusMovedPermanently)
			}
		})
		if got := DescribeMove(Response{Status: 200}, answer); (got != "") != isMove {
			t.Errorf("to %s: got %q, want a move: %v", to, got, isMove)
		}
		if got := DescribeMove(Response{Status: 301}, answer); got != "" {
			t.Errorf("to %s, as before: got %q, want nothing", to, got)
		}
	}
}
