package rmcp

import (
	"bytes"
	"testing"

	"github.com/bougou/go-ipmi/pkg/crypto"
	"github.com/bougou/go-ipmi/pkg/types"
)

func TestRepairCapabilities(t *testing.T) {
	t.Parallel()
	good := capabilities(true)
	short := bytes.Clone(good[:len(good)-4])
	short[header15-1] -= 4
	wrongSum := bytes.Clone(good)
	wrongSum[len(good)-1]++
	for name, p := range map[string][]byte{"complete": good, "no vendor data": short, "wrong checksum": wrongSum} {
		buf := bytes.Repeat([]byte{0xee}, 100)
		if got := buf[:repairCapabilities(buf, copy(buf, p))]; !bytes.Equal(got, good) {
			t.Errorf("%s: % x", name, got)
		}
	}
	for n := range good { // truncated in transit, with no spare capacity
		if got := repairCapabilities(bytes.Clone(good[:n]), n); got != n {
			t.Errorf("%d bytes became %d", n, got)
		}
	}
}

func TestUnnumberedAnswers(t *testing.T) {
	t.Parallel()
	answer := func(h *handshake, seq uint32, n int) []byte {
		return h.answer(seq, []byte{0x81, 0x04, 0x7b, 0x20, 0x04, 0x01, 0, byte(n), byte(n >> 8), 0})
	}
	h := begun(t, Acknowledged)
	for n := range maxUncounted {
		if p := answer(h, 0, n); !h.received(p) || h.received(p) {
			t.Fatalf("answer %d must be accepted exactly once", n)
		}
	}
	if h.received(answer(h, 0, maxUncounted)) {
		t.Error("answers are remembered without a limit")
	}
	h = begun(t, Acknowledged)
	if !h.received(answer(h, 1, 1)) || !h.received(answer(h, 2, 2)) || h.received(answer(h, 2, 3)) {
		t.Error("a BMC that numbers its answers may use a number twice")
	}
}

func TestSignedButNotEncrypted(t *testing.T) {
	t.Parallel()
	h := begun(t, Acknowledged)
	p := packet(types.PayloadTypeIPMI, authenticated, console, 1, []byte{0x81, 0x04, 0x7b, 0x20, 0x04, 0x01, 0, 1, 2, 3})
	p = append(p, 0, 7)
	code, _ := crypto.SessionIntegrityAuthCode(types.IntegrityAlg(h.suite[1]), p[rmcpHeader:], h.k1, "")
	if h.received(append(bytes.Clone(p), make([]byte, len(code))...)) {
		t.Error("accepted with a wrong signature")
	}
	if !h.received(append(p, code...)) {
		t.Error("refused with the right signature")
	}
}
