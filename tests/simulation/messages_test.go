package simulation

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ringside/backends/lab/labtest"
	"ringside/backends/notify"
)

// hooks is two receivers, "phone" and "chat", and a heartbeat's server.
type hooks struct {
	phoneHangs atomic.Bool
	beats      atomic.Int32
	heard      sync.Map // "/RECEIVER EVENT ID"
}

func (h *hooks) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/beat" {
		h.beats.Add(1)
		return
	}

	var message struct{ Problems []notify.Problem }
	_ = json.NewDecoder(r.Body).Decode(&message) // serve may be killed meanwhile
	if r.URL.Path == "/phone" && h.phoneHangs.Load() {
		time.Sleep(notify.Limit + time.Second)
		return
	}
	for _, p := range message.Problems {
		h.heard.Store(r.URL.Path+" "+p.Event+" "+p.ID, true)
	}
}

func (h *hooks) expect(t *testing.T, want string) {
	t.Helper()
	var got []string
	for line := range h.heard.Range {
		got = append(got, line.(string))
	}
	if !slices.ContainsFunc(got, func(line string) bool { return strings.HasPrefix(line, want) }) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// expectOfStatus takes "says TEXT" or "omits TEXT".
func (s *served) expectOfStatus(claim string) {
	s.happen("aoi$ ringside status -o json")
	s.happen("it " + claim)
}

func TestADeadReceiverAndAKilledServeLoseNothing(t *testing.T) {
	labtest.Slow(t)
	serving(t, nil, func(s *served) {
		h := &hooks{}
		ln, err := s.net.listen("10.2.0.2:80")
		must(err)
		web := &http.Server{Handler: h}
		go web.Serve(ln)
		defer web.Close()

		must(os.WriteFile(s.file("beat.url"), []byte("http://10.2.0.2/beat"), 0o600))
		s.write("notify.yaml", `credentials: {beat: {password: {file: beat.url}}}
heartbeat: {url_from: beat}
notify: [{name: phone, type: webhook, url: "http://10.2.0.2/phone"}, {name: chat, type: webhook, url: "http://10.2.0.2/chat"}]`)
		s.edit("alertmanagers:", "include: notify.yaml\n#")
		start := func(port int) *process {
			return s.start("aoi", []string{"serve", "--config", s.file("ringside.yaml"), "--listen", fmt.Sprint("127.0.0.1:", port)}, "", 0)
		}

		first := start(9793)
		s.pass(time.Minute)
		h.phoneHangs.Store(true)
		s.happen("cut h2")
		s.pass(2 * time.Minute)
		h.expect(t, "/chat opened bmc/unasked/h2")

		s.happen("press h2")
		s.pass(2 * time.Minute)
		beats := h.beats.Load()
		s.pass(2 * time.Minute)
		h.expect(t, "/chat opened serve/undelivered")
		s.expectOfStatus("says serve/undelivered")

		first.kill()
		s.pass(70 * time.Second)

		s.copies = append(s.copies, start(9794))
		s.pass(3 * time.Minute)
		if got := h.beats.Load(); got != beats {
			t.Errorf("got %d heartbeats while a message was overdue", got-beats)
		}

		h.phoneHangs.Store(false)
		s.pass(2 * time.Minute)
		h.expect(t, "/phone missed bmc/unasked/h2")
		if h.beats.Load() == beats {
			t.Error("the heartbeat has not resumed")
		}

		host, _ := os.Hostname()
		if _, isReported := h.heard.Load("/chat opened serve/job/" + host + "/reap/e2"); isReported {
			t.Error("the dead host was reported again, as a failed job")
		}

		s.stop()
		s.pass(2 * time.Minute)
		s.expectOfStatus("omits serve/")
	})
}
