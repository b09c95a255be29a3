package bound

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// pour serves a prefix and then repeats a chunk forever.
func pour(first, again string, pace time.Duration) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, err := io.WriteString(w, first)
		for err == nil && again != "" && r.Context().Err() == nil {
			_, err = io.WriteString(w, again)
			if pace > 0 {
				w.(http.Flusher).Flush()
				time.Sleep(pace)
			}
		}
	}
}

// Promise (bounds): No server can exhaust memory: Ringside stops reading a response that is too long, too slow or has too many elements, and reports it.
func TestAnswers(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 4000)
	for _, c := range []struct {
		name         string
		rule         Rule
		first, again string
		pace         time.Duration
		want         string // "" for success
		most         int64  // maximum bytes read
	}{
		{"an answer without an end", Rule{Most: 1 << 20}, "[", `"` + long + `",`, 0, "it sends more than 1 MB for one response; Ringside stopped reading", 1 << 20},
		{"a string without an end", Rule{Most: 1 << 20}, `{"a":"`, long, 0, "more than 1 MB", 1 << 20},
		{"spaces without an end", Rule{Kind: JSONStream, Most: 1 << 20}, "", strings.Repeat(" ", 4000), 0, "more than 1 MB", 1 << 20},
		{"a value without an end", Rule{Kind: JSONStream, Most: 64 << 10}, `{"a":1}` + "\n" + `{"b":[`, `{"Type": "]}",` + "\n" + `"x": "\"}"}, `, 0, "more than 64 KB", 64 << 10},
		{"an answer of nothing but parts", Rule{Most: 64 << 20}, "[", strings.Repeat("{},", 1000), 0, "more than 400000 elements", 2 << 20},
		{"an answer of nothing but numbers", Rule{Most: 64 << 20}, "[", strings.Repeat("0,", 1000), 0, "more than 400000 elements", 2 << 20},
		{"brackets without an end", Rule{Most: 64 << 20}, "", strings.Repeat("[", 1000), 0, "more than 400000 elements", 2 << 20},
		{"an answer that trickles", Rule{Within: 30 * time.Millisecond}, "[", "1,", time.Millisecond, "needs more than 0.03 s", 64 << 10},
		{"a value that trickles", Rule{Kind: JSONStream, Within: 30 * time.Millisecond}, `{"a":1}` + "\n" + `{"b":[`, "1,", time.Millisecond, "needs more than 0.03 s", 64 << 10},
		{"many values", Rule{Kind: JSONStream, Most: 100, Within: time.Minute}, strings.Repeat(`{"a":[{},{},"}}"]}`+"\n", 300_000), "", 0, "", 0},
		{"a long answer", Rule{Most: 10 << 20}, `["` + strings.Repeat("x", 9<<20) + `"]`, "", 0, "", 0},
		{"a log", Rule{Kind: Free, Most: 10}, strings.Repeat(long, 1000), "", 0, "", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := httptest.NewServer(pour(c.first, c.again, c.pace))
			defer s.Close()
			cl := http.Client{Transport: NewTransport(&http.Transport{}, c.rule.Always)}
			defer cl.CloseIdleConnections()
			res, err := cl.Get(s.URL)
			if err != nil {
				t.Fatal(err)
			}
			defer res.Body.Close()
			n, err := io.Copy(io.Discard, res.Body)
			switch {
			case c.want == "" && (err != nil || n != int64(len(c.first))):
				t.Errorf("%d of %d bytes: %v", n, len(c.first), err)
			case c.want != "" && (Of(err) == nil || !strings.Contains(err.Error(), c.want) || n > c.most):
				t.Errorf("%d bytes: %v; want %q", n, err, c.want)
			}
		})
	}
}

// lastBytes is a body whose bytes arrive just as it is closed.
type lastBytes struct{ closed chan struct{} }

func (l *lastBytes) Close() error { close(l.closed); return nil }

func (l *lastBytes) Read(p []byte) (int, error) {
	select {
	case <-l.closed:
		return 0, http.ErrBodyReadAfterClose
	default:
		<-l.closed
		return copy(p, "[1,"), nil
	}
}

// A read that receives bytes just as its deadline expires still reports the timeout.
func TestBytesAtTheDeadline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		res := &http.Response{Body: &lastBytes{make(chan struct{})}}
		Rule{}.Hold(res)
		if _, err := res.Body.Read(make([]byte, 8)); Of(err) == nil {
			t.Errorf("want the timeout, got %v", err)
		}
	})
}

// Neither the wait before a value starts nor the time between reads counts towards the
// timeout.
func TestPatience(t *testing.T) {
	t.Parallel()
	go1 := make(chan struct{})
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintln(w, `{"n":1}`)
		w.(http.Flusher).Flush()
		<-go1
		fmt.Fprintln(w, `{"n":2}`)
	}))
	defer s.Close()
	rule := Rule{Kind: JSONStream, Within: time.Millisecond}
	res, err := (&http.Client{Transport: NewTransport(&http.Transport{DisableKeepAlives: true}, rule.Always)}).Get(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	d := json.NewDecoder(res.Body)
	var v struct{ N int }
	if err := d.Decode(&v); err != nil || v.N != 1 {
		t.Fatal(v, err)
	}
	time.AfterFunc(20*time.Millisecond, func() { close(go1) })
	if err := d.Decode(&v); err != nil || v.N != 2 {
		t.Error(v, err)
	}
}

// The limit applies to the decompressed size of a response.
func TestBomb(t *testing.T) {
	t.Parallel()
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	for range 64 {
		_, _ = z.Write(make([]byte, 1<<20))
	}
	z.Close()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Encoding", "gzip")
		_, _ = w.Write(packed.Bytes())
	}))
	defer s.Close()
	cl := http.Client{Transport: NewTransport(&http.Transport{}, Rule{}.Always)}
	defer cl.CloseIdleConnections()
	res, err := cl.Get(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if n, err := io.Copy(io.Discard, res.Body); Of(err) == nil || n > 8<<20 {
		t.Errorf("%d bytes: %v", n, err)
	}
}

func TestHeaders(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		for i := range 1000 {
			w.Header().Set(fmt.Sprint("X-", i), strings.Repeat("x", 1000))
		}
	}))
	defer s.Close()
	_, err := (&http.Client{Transport: NewTransport(&http.Transport{}, Rule{}.Always)}).Get(s.URL)
	if e := Of(err); e == nil || e.Error() != "it sends more than 256 KB for a header; Ringside stopped reading" {
		t.Errorf("%v: %v", err, e)
	}
}

func TestFile(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "f")
	if err := os.WriteFile(path, []byte("12345"), 0o600); err != nil {
		t.Fatal(err)
	}
	if b, err := File(path, 5); err != nil || string(b) != "12345" {
		t.Errorf("%s: %v", b, err)
	}
	if _, err := File(path, 4); err == nil || !strings.Contains(err.Error(), "is larger than 4 bytes") {
		t.Error(err)
	}
	for _, bad := range []string{dir, os.DevNull} {
		if _, err := File(bad, 4); err == nil || !strings.Contains(err.Error(), "not a regular file") {
			t.Errorf("%s: %v", bad, err)
		}
	}
	if _, err := File(path+"x", 4); !errors.Is(err, os.ErrNotExist) {
		t.Error(err)
	}
}

func TestOutput(t *testing.T) {
	o := NewOutput(5)
	fmt.Fprint(o, "123")
	if b, err := o.All(); err != nil || string(b) != "123" {
		t.Errorf("%s: %v", b, err)
	}
	if n, err := fmt.Fprint(o, "456"); n != 3 || err != nil {
		t.Error(n, err)
	}
	if _, err := o.All(); Of(err) == nil || o.String() != "12345" {
		t.Errorf("%q: %v", o, err)
	}
}
