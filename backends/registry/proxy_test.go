package registry

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

// proxy sits in front of a real registry to count, delay, throttle, cut and refuse requests.
type proxy struct {
	server *httptest.Server
	pass   *httputil.ReverseProxy

	mu       sync.Mutex
	delay    time.Duration // added to every request
	rate     float64       // bytes per second each way, shared by all connections; 0 for no limit
	free     [2]time.Time
	cuts     [2]int64        // bytes until a connection breaks; 0 for never
	cutEnded <-chan struct{} // closed when the registry is done with the upload that was cut
	refusals int             // requests to answer with 429 and Retry-After: 1
	kinds    map[string]int
	bytes    [2]int64
	active   int
	peak     int
}

// queue is how much scheduling delay the link absorbs, like a router's buffer.
const queue = 50 * time.Millisecond

const (
	upward   = 0
	downward = 1
)

type connection struct{}

// newProxy starts a proxy in front of host:port.
func newProxy(t testing.TB, to string) *proxy {
	t.Helper()
	p := &proxy{kinds: map[string]int{}}
	p.pass = &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: to})
		r.Out.Host = r.In.Host // registries build Location headers from it
	}}
	p.pass.Transport = &http.Transport{MaxIdleConnsPerHost: 64, DisableCompression: true, DialContext: dialLingering}
	p.pass.ErrorHandler = func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }
	p.pass.ModifyResponse = func(r *http.Response) error {
		r.Body = &passage{r.Body, p, r.Request, downward}
		return nil
	}
	p.server = httptest.NewUnstartedServer(p)
	p.server.Config.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		_ = c.(*net.TCPConn).SetWriteBuffer(64 << 10) // so that counted bytes are on the wire, not in a buffer
		return context.WithValue(ctx, connection{}, c)
	}
	p.server.Config.ErrorLog = discard
	p.pass.ErrorLog = discard
	p.server.Start()
	t.Cleanup(p.server.Close)
	return p
}

// lingering is a connection to a registry. Close waits until the registry has closed its end too,
// and so has stored what it got.
type lingering struct{ *net.TCPConn }

func dialLingering(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return lingering{conn.(*net.TCPConn)}, nil
}

func (c lingering) Close() error {
	_ = c.CloseWrite()
	_ = c.SetReadDeadline(time.Now().Add(time.Minute))
	_, _ = io.Copy(io.Discard, c.TCPConn)
	return c.TCPConn.Close()
}

func (p *proxy) address() string { return p.server.Listener.Addr().String() }

func (p *proxy) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	p.mu.Lock()
	p.kinds[kindOf(q)]++
	p.active++
	p.peak = max(p.peak, p.active)
	delay, cutEnded := p.delay, p.cutEnded
	refuse := p.refusals > 0
	if refuse {
		p.refusals--
	}
	p.mu.Unlock()
	defer func() {
		p.mu.Lock()
		p.active--
		p.mu.Unlock()
	}()
	time.Sleep(delay)
	if cutEnded != nil {
		<-cutEnded // or the offset to resume from would depend on the registry's speed
	}
	if refuse {
		w.Header().Set("Retry-After", "1")
		http.Error(w, `{"errors":[{"code":"TOOMANYREQUESTS","message":"slow down"}]}`, http.StatusTooManyRequests)
		return
	}
	if q.Body != nil && q.Body != http.NoBody {
		// Like a registry, keep a fully received upload even if the client has disconnected.
		// A partial one fails with its body's error.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(q.Context()), time.Minute)
		defer cancel()
		q = q.WithContext(ctx)
		q.Body = &passage{q.Body, p, q, upward}
	}
	p.pass.ServeHTTP(w, q)
}

// passage is a request or response body that passes through the proxy.
type passage struct {
	io.ReadCloser
	p   *proxy
	q   *http.Request
	way int
}

func (b *passage) Read(buf []byte) (int, error) {
	n, err := b.ReadCloser.Read(buf[:min(len(buf), 32<<10)])
	if n == 0 {
		return n, err
	}
	p := b.p
	p.mu.Lock()
	cut := false
	if c := p.cuts[b.way]; c > 0 && strings.Contains(b.q.URL.Path, "/blobs/") {
		if cut = c <= int64(n); cut {
			p.cuts[b.way] = 0
			n = int(c)
		} else {
			p.cuts[b.way] -= int64(n)
		}
	}
	if cut && b.way == upward {
		p.cutEnded = b.q.Context().Done()
	}
	p.bytes[b.way] += int64(n)
	var wait time.Duration
	if p.rate > 0 {
		now := time.Now()
		if earliest := now.Add(-queue); p.free[b.way].Before(earliest) {
			p.free[b.way] = earliest
		}
		p.free[b.way] = p.free[b.way].Add(time.Duration(float64(n) / p.rate * 1e9))
		wait = p.free[b.way].Sub(now)
	}
	p.mu.Unlock()
	time.Sleep(wait)
	if cut {
		if c, ok := b.q.Context().Value(connection{}).(net.Conn); ok {
			c.Close()
		}
		return n, io.ErrUnexpectedEOF
	}
	return n, err
}

// quiet waits until the registry has processed everything it received.
func (p *proxy) quiet(t *testing.T) {
	t.Helper()
	for end := time.Now().Add(30 * time.Second); ; time.Sleep(5 * time.Millisecond) {
		p.mu.Lock()
		active := p.active
		p.mu.Unlock()
		if active == 0 {
			return
		}
		if time.Now().After(end) {
			t.Fatal("waited 30 s for the proxy")
		}
	}
}

// counts returns the traffic since the last reset.
func (p *proxy) counts() (requests int, up, down int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, n := range p.kinds {
		requests += n
	}
	return requests, p.bytes[upward], p.bytes[downward]
}

func (p *proxy) reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.kinds, p.bytes, p.peak = map[string]int{}, [2]int64{}, 0
}

func (p *proxy) set(f func(*proxy)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f(p)
}

var proxyKinds = []struct {
	re   *regexp.Regexp
	kind string
}{
	{regexp.MustCompile(`/manifests/`), "manifest"}, {regexp.MustCompile(`/blobs/uploads/`), "upload"}, {regexp.MustCompile(`/blobs/`), "blob"},
	{regexp.MustCompile(`/tags/`), "tags"}, {regexp.MustCompile(`/referrers/`), "referrers"},
}

func kindOf(q *http.Request) string {
	for _, k := range proxyKinds {
		if k.re.MatchString(q.URL.Path) {
			kind := k.kind
			if q.URL.Query().Has("mount") {
				kind = "mount"
			}
			return fmt.Sprintf("%s %s", kind, q.Method)
		}
	}
	return "other"
}
