package teamtest

import (
	"io"
	"net"
	"sync"
	"testing"
	"time"
)

// Link is a way to the database that a test can cut, or make long.
type Link struct {
	Address string

	mu    sync.Mutex
	cut   bool
	conns []net.Conn
}

// NewLink returns a link to an address, with the given round-trip time.
func NewLink(t testing.TB, to string, roundTrip time.Duration) *Link {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := &Link{Address: listener.Addr().String()}
	t.Cleanup(func() { listener.Close(); l.Cut(true) })
	go func() {
		for {
			near, err := listener.Accept()
			if err != nil {
				return
			}
			far, err := net.Dial("tcp", to)
			l.mu.Lock()
			if err != nil || l.cut {
				near.Close()
			}
			if err == nil {
				l.conns = append(l.conns, near, far)
				go func() { time.Sleep(roundTrip); carry(far, near, roundTrip/2) }() // TCP's own handshake
				go carry(near, far, roundTrip/2)
			}
			l.mu.Unlock()
		}
	}()
	return l
}

// Cut ends the link's connections and refuses new ones, or lets them pass again.
func (l *Link) Cut(cut bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.conns {
		c.Close()
	}
	l.cut, l.conns = cut, nil
}

func carry(to io.WriteCloser, from io.Reader, delay time.Duration) {
	type packet struct {
		data []byte
		due  time.Time
	}
	queue := make(chan packet, 1024)
	go func() {
		defer to.Close()
		for p := range queue {
			time.Sleep(time.Until(p.due))
			to.Write(p.data)
		}
	}()
	defer close(queue)
	for {
		data := make([]byte, 32<<10)
		n, err := from.Read(data)
		if queue <- (packet{data[:n], time.Now().Add(delay)}); err != nil {
			return
		}
	}
}
