package drains

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/running/verdict"
	"ringside/backends/webserver"
)

// serveSlowly answers until the visitor leaves. Its pages are the kinds of session that a drain meets.
func serveSlowly(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/download":
		w.Header().Set("Content-Length", "1000000")
		fmt.Fprint(w, "x")
	case "/export":
		fmt.Fprint(w, strings.Repeat("x", 4_000_000))
	case "/events":
		fmt.Fprint(w, "data: hello\n\n")
	case "/socket":
		w.Header().Set("Connection", "Upgrade")
		w.Header().Set("Upgrade", "chat")
		w.WriteHeader(http.StatusSwitchingProtocols)
	default:
		http.NotFound(w, r)
		return
	}
	_ = http.NewResponseController(w).Flush()
	<-r.Context().Done()
}

// open returns once web1 has begun to answer.
func (s *site) open(path string) net.Conn {
	s.t.Helper()
	conn, err := net.Dial("unix", filepath.Join(filepath.Dir(s.socket), "shop"))
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { conn.Close() })

	upgrade := ""
	if path == "/socket" {
		upgrade = "Connection: Upgrade\r\nUpgrade: chat\r\n"
	}
	fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: shop\r\n%s\r\n", path, upgrade)
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err == nil && path == "/export" {
		_, err = bufio.NewReaderSize(response.Body, 3_000_000).Peek(3_000_000)
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return conn
}

// newSlowSite sends every visitor to web1, and waits only a moment for streams.
func newSlowSite(t *testing.T) *site {
	usual := streamsLimit
	streamsLimit = 100 * time.Millisecond
	t.Cleanup(func() { streamsLimit = usual })
	return newSite(t, "balance first", "timeout client 1h", "timeout server 1h", "option abortonclose")
}

func TestHAProxyTellsStreamsFromRequests(t *testing.T) {
	for path, want := range map[string]int{"/download": 0, "/export": 0, "/events": 1, "/socket": 1} {
		s := newSlowSite(t)
		s.open(path)
		time.Sleep(2 * time.Second) // HAProxy gives a session's age in seconds

		b, err := webserver.ReadBalancer(t.Context(), s, []string{s.socket})
		if err != nil {
			t.Fatal(err)
		}
		got, err := b.CountStreams(t.Context(), []string{"shop/web1"})
		if open := b.Servers["shop/web1"].Sessions; got["shop/web1"] != want || open != 1 || err != nil {
			t.Errorf("%s: got %v streams among %d sessions (%v), want %d of 1", path, got, open, err, want)
		}
	}
}

func TestADrainWaitsForADownloadButNotForAStream(t *testing.T) {
	s := newSlowSite(t)
	download := s.open("/download")
	s.open("/socket")

	var hasEnded atomic.Bool
	time.AfterFunc(3*time.Second, func() { hasEnded.Store(true); download.Close() })
	s.whileDown = func(string) error {
		if !hasEnded.Load() {
			t.Error("the work began during the download")
		}
		return nil
	}
	expectInVerdict(t, s.restart(), "May have been cut: 1 session on web1")
}

func TestADrainEndsAtItsLimitAndSaysHowToWaitLonger(t *testing.T) {
	s := newSlowSite(t)
	s.env.Fleet.Hosts[0].DrainWait = time.Second
	s.open("/download")
	s.open("/download")

	run := s.restart()
	expectInVerdict(t, run, "May have been cut: 2 sessions on web1")
	expectInVerdict(t, run, `set "drain_wait" for lb`)
}

func TestARollbackDoesNotWaitForADownload(t *testing.T) {
	s := newSlowSite(t)
	s.env.Fleet.Hosts[0].DrainWait = 24 * time.Hour
	run := s.restart()
	s.open("/download")

	run = s.await(s.runner.Rollback(t.Context(), run.ID, confirmed))
	said := strings.Join(verdict.Lines(&run), "\n")
	if run.Status != actions.RolledBack || !strings.Contains(said, "1 session on web1") || strings.Contains(said, "drain_wait") {
		t.Errorf("got %s and %q, want a rollback that counts the session, and offers no setting", run.Status, said)
	}
}
