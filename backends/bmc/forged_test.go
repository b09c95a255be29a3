package bmc

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"ringside/backends/bmc/bmcstate"
	lab "ringside/backends/lab/bmc"
)

// through returns a controller that reaches its BMC through a relay.
func through(t *testing.T) (*Controller, *lab.BMC, *relay) {
	l := start(t, fast, lab.Spec{Name: "sw001"})
	r, h := behindRelay(t, l.Hosts()[0])
	return opened(t, New(h, l.Credentials()[lab.Credential])), l.BMCs.All()[0], r
}

// An attacker who can spoof the BMC's address but lacks the password can neither fake the
// power state nor crash the console.
func TestForgedAnswers(t *testing.T) {
	t.Parallel()
	c, b, r := through(t)
	status(t, c)
	b.Cut()
	// An unencrypted, unsigned Get Chassis Status response that says "on".
	plain := func(seq byte) []byte {
		body := []byte{0x81, 0x04, 0x7b, 0x20, seq << 2, 0x01, 0x00, 0x61, 0x10, 0x40, 0}
		for _, x := range body[3:10] {
			body[10] -= x
		}
		return append([]byte{6, 0, 0xff, 7, 6, 0, 0xa3, 0xa2, 0xa1, 0xa0, 9, 0, 0, 0, byte(len(body)), 0}, body...)
	}
	sessionWaits(c, 5*time.Second) // the flood may overflow the socket's buffer
	random := rand.New(rand.NewPCG(1, 2))
	r.set(nil, func(p []byte) [][]byte {
		var out [][]byte
		for seq := range byte(64) {
			out = append(out, plain(seq))
		}
		for n := 0; n < len(p); n += 4 { // truncated, and with one bit flipped
			bad := bytes.Clone(p)
			bad[n] ^= 1 << random.IntN(8)
			out = append(out, p[:n], bad)
		}
		for range 20 { // a valid header followed by noise
			noise := bytes.Clone(p)
			for i := 16; i < len(noise); i++ {
				noise[i] = byte(random.Uint32())
			}
			out = append(out, noise)
		}
		return append(out, p)
	})
	for range 5 {
		if f := status(t, c); f.Power != bmcstate.Off {
			t.Fatalf("%+v", f)
		}
	}
	if n := b.Counters().Opened; n != 1 {
		t.Errorf("%d sessions", n)
	}
}

// A replayed response is rejected, even after the request number wraps around.
func TestReplayedAnswer(t *testing.T) {
	c, b, r := through(t)
	status(t, c)
	var old []byte
	r.set(nil, func(p []byte) [][]byte { old = p; return [][]byte{p} })
	status(t, c)
	r.set(nil, nil)
	for range 62 { // request numbers run from 1 to 63
		status(t, c)
	}
	b.Cut()
	r.set(nil, func(p []byte) [][]byte { return [][]byte{old, p} })
	if f := status(t, c); f.Power != bmcstate.Off {
		t.Errorf("%+v", f)
	}
}

// A BMC that offers weaker security than requested could be an impostor.
func TestWeakenedSuite(t *testing.T) {
	t.Parallel()
	for name, suites := range map[string][]int{"the only suite": {17}, "the first of two": {17, 3}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, _, r := through(t)
			waits(c, doubtful)
			d, _ := c.drivers()
			d.suites = suites
			r.set(nil, func(p []byte) [][]byte {
				const openSessionResponse, sha256 = 0x11, 3
				if len(p) > 48 && p[5] == openSessionResponse && p[16+16] == sha256 {
					p[16+16], p[16+24], p[16+32] = 0, 0, 0 // no authentication, integrity or encryption
				}
				return [][]byte{p}
			})
			_, err := c.Status(soon(t))
			if len(suites) > 1 {
				if must(t, err); d.usedSuite() != 3 {
					t.Errorf("it uses suite %d", d.usedSuite())
				}
			} else if e := trouble(t, err); e.Trouble != bmcstate.Unsupported || !strings.Contains(e.Why, "chose a different one") {
				t.Errorf("%+v", e)
			}
		})
	}
}
