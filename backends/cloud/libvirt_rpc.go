package cloud

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"

	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// The procedures of libvirt's remote protocol that Ringside calls. The numbers and their
// arguments are part of libvirt's stable interface: see remote_protocol.x.
const (
	procOpen            = 1
	procCapabilities    = 7
	procCreate          = 9
	procDefineXML       = 11
	procDestroy         = 12
	procGetXMLDesc      = 14
	procLookupByName    = 23
	procLookupByUUID    = 24
	procReboot          = 27
	procResume          = 28
	procSetAutostart    = 29
	procShutdown        = 33
	procAuthList        = 66
	procAuthPolkit      = 70
	procPoolLookup      = 84
	procVolCreateXML    = 93
	procVolDelete       = 94
	procVolLookup       = 95
	procVolLookupByPath = 97
	procVolGetInfo      = 98
	procVolGetXMLDesc   = 99
	procVolGetPath      = 100
	procVolUpload       = 208
	procGetState        = 212
	procUndefineFlags   = 231
	procReset           = 245
	procSetMetadata     = 264
	procListAllDomains  = 273
	procAddresses       = 353
)

const (
	remoteProgram = 0x20008086
	headerSize    = 28
	mostMessage   = 32 << 20 // libvirt's own limit

	streamChunk                 = 250 << 10 // every version takes that much at once
	typeCall, typeStream        = 0, 3
	statusError, statusContinue = 1, 2
)

// rpc is a connection to libvirtd. Calls may overlap.
type rpc struct {
	conn net.Conn
	done chan struct{} // closed when the connection has ended
	err  error         // the reason; set before done is closed

	epoch string // see libvirt.epoch

	mu      sync.Mutex
	serial  uint32
	waiting map[uint32]chan reply
}

type reply struct {
	status uint32
	body   []byte
}

func newRPC(conn net.Conn) *rpc {
	c := &rpc{conn: conn, done: make(chan struct{}), waiting: map[uint32]chan reply{}}
	safe.Go("libvirt", func() {
		if c.err = c.receive(); bound.Of(c.err) == nil {
			c.err = &reason{Trouble: Unreachable, Why: "libvirt closed the connection", Hint: "check that libvirtd is running"}
		}
		conn.Close()
		close(c.done)
	})
	return c
}

func (c *rpc) receive() error {
	for {
		var head [headerSize]byte
		if _, err := io.ReadFull(c.conn, head[:]); err != nil {
			return err
		}
		size, serial := binary.BigEndian.Uint32(head[0:]), binary.BigEndian.Uint32(head[20:])
		if size < headerSize || size > mostMessage {
			return bound.Exceeded(mostMessage, "one response")
		}
		r := reply{binary.BigEndian.Uint32(head[24:]), make([]byte, size-headerSize)}
		if _, err := io.ReadFull(c.conn, r.body); err != nil {
			return err
		}
		c.mu.Lock()
		select {
		case c.waiting[serial] <- r:
		default: // the caller is no longer waiting
		}
		c.mu.Unlock()
	}
}

// call runs a procedure. See encode for the types of arguments.
func (c *rpc) call(ctx context.Context, proc uint32, args ...any) (*xdr, error) {
	return c.upload(ctx, nil, proc, args...)
}

// upload is like call, but then streams data if it is non-nil.
func (c *rpc) upload(ctx context.Context, data io.Reader, proc uint32, args ...any) (*xdr, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	replies := make(chan reply, 2)
	c.mu.Lock()
	c.serial++
	serial := c.serial
	c.waiting[serial] = replies
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		delete(c.waiting, serial)
		c.mu.Unlock()
	}()
	// A connection over SSH does not support deadlines, so close it on a timeout. A
	// connection that times out should be replaced anyway.
	hangUp := func() {
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			c.conn.Close()
		}
	}
	defer context.AfterFunc(ctx, hangUp)()
	message := func(kind, status int, body []byte) []byte {
		return append(encode(headerSize+len(body), remoteProgram, 1, int(proc), kind, int(serial), status), body...)
	}
	send := func(out []byte) {
		if _, err := c.conn.Write(out); err != nil { // one Write, so that messages do not interleave
			c.conn.Close()
		}
	}
	exchange := func(out []byte) (*xdr, error) {
		send(out)
		select {
		case r := <-replies:
			if r.status == statusError {
				return nil, libvirtError(&xdr{rest: r.body})
			}
			return &xdr{rest: r.body}, nil
		case <-c.done:
			return nil, cmp.Or(ctx.Err(), c.err)
		case <-ctx.Done():
			hangUp()
			return nil, ctx.Err()
		}
	}
	x, err := exchange(message(typeCall, 0, encode(args...)))
	if err != nil || data == nil {
		return x, err
	}

	chunk := make([]byte, streamChunk)
	for len(replies) == 0 && ctx.Err() == nil { // a reply before the end is an error, such as a full disk
		n, err := data.Read(chunk)
		if n > 0 {
			send(message(typeStream, statusContinue, chunk[:n]))
		}
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			c.conn.Close() // which aborts the stream
			return nil, err
		}
	}
	return exchange(message(typeStream, 0, nil))
}

// noVolume is the Trouble for a storage volume that does not exist.
const noVolume fleet.Trouble = "no volume"

var libvirtTroubles = map[int]fleet.Trouble{3: Unsupported, 29: Denied, 42: NotFound, 45: BadLogin, 50: noVolume, 55: Conflict, 88: Denied}

func libvirtError(x *xdr) error {
	code, _, worded := x.int(), x.int(), x.int()
	r := &reason{Trouble: cmp.Or(libvirtTroubles[code], Broken), Why: fmt.Sprint("libvirt error ", code)}
	if worded != 0 {
		r.Why = x.string()
	}
	return r
}

// optional is a string that the protocol allows to be absent.
type optional string

// encode writes values as XDR. A []byte is already encoded.
func encode(values ...any) (b []byte) {
	for _, v := range values {
		switch v := v.(type) {
		case int:
			b = binary.BigEndian.AppendUint32(b, uint32(v))
		case uint64:
			b = binary.BigEndian.AppendUint64(b, v)
		case string:
			b = append(append(append(b, encode(len(v))...), v...), make([]byte, -len(v)&3)...)
		case optional:
			b = append(b, encode(1, string(v))...)
		case []byte:
			b = append(b, v...)
		default:
			panic(fmt.Sprintf("cloud: cannot encode a %T", v))
		}
	}
	return b
}

// xdr reads a reply. Reading past the end returns zeros and sets err.
type xdr struct {
	rest []byte
	err  error
}

func (x *xdr) take(n int) []byte {
	if n < 0 || n > len(x.rest) {
		x.rest, x.err = nil, &reason{Trouble: Garbled, Why: "libvirt's response is incomplete"}
		return make([]byte, min(max(n, 0), 16))
	}
	b := x.rest[:n]
	x.rest = x.rest[n:]
	return b
}

func (x *xdr) int() int { return int(int32(binary.BigEndian.Uint32(x.take(4)))) }

func (x *xdr) string() string {
	n := x.int()
	s := string(x.take(n))
	x.take(-n & 3)
	return s
}

// list calls item for each element of an array.
func (x *xdr) list(item func()) {
	for n := x.int(); n > 0 && x.err == nil; n-- {
		item()
	}
}
