package rmcp

import (
	"bytes"
	"encoding/binary"

	"github.com/bougou/go-ipmi/pkg/crypto"
	"github.com/bougou/go-ipmi/pkg/types"
)

// Stage is the progress of a session handshake.
type Stage uint8

// Handshake stages, in order (section 13.15).
const (
	Nothing      Stage = iota // no response
	Capable                   // the BMC reported its capabilities, so it speaks IPMI
	Opened                    // it accepted the cipher suite and allocated a session
	Challenged                // it sent its proof of the password
	Proved                    // its proof was correct, and we sent ours
	Acknowledged              // it accepted ours
	Established               // the session has been used
)

// Told is what the BMC reported during the handshake.
type Told struct {
	Stage    Stage
	Status   types.RmcpStatusCode // why it refused, or 0
	V20      bool                 // it speaks IPMI 2.0
	TwoKey   bool                 // it requires a K_G key as well as the password
	Weakened bool                 // it responded with a different cipher suite than requested
	Dropped  int                  // unexpected or unauthenticated datagrams
}

// handshake tracks both sides of a session handshake and holds the session keys.
type handshake struct {
	Account
	told Told

	suite       [3]byte // requested authentication, integrity and confidentiality algorithms
	consoleID   uint32
	bmcID       uint32
	consoleRand []byte
	role        byte
	asked       byte // payload type of the last handshake message sent

	listening bool    // console data is accepted too
	heard     Message // the last message accepted while listening

	k1, k2 []byte
	seen   window
	codes  map[string]bool // authentication codes seen while the sequence number has not changed
}

// Datagram layout, in bytes (section 13.6 and table 13-8).
const (
	rmcpHeader    = 4
	header15      = rmcpHeader + 10
	header20      = rmcpHeader + 12
	classIPMI     = 0x07
	format20      = 0x06
	protected     = 0xc0 // payload type: encrypted and authenticated
	authenticated = 0x40 // payload type: authenticated only
	shortestReply = 8    // addresses, checksums, command, completion code
	serialHeader  = 4    // sequence numbers, count, status
)

// getCapabilities is the command Get Channel Authentication Capabilities.
const getCapabilities = 0x38

// sent records an outgoing datagram.
func (h *handshake) sent(p []byte) {
	if len(p) < header20 || p[rmcpHeader] != format20 || p[5]&protected != 0 {
		return
	}
	body := p[header20:]
	switch kind := types.PayloadType(p[5]); {
	case kind == types.PayloadTypeRmcpOpenSessionRequest && len(body) >= 32:
		h.asked = p[5]
		h.consoleID = binary.LittleEndian.Uint32(body[4:])
		h.suite = [3]byte{body[12], body[20], body[28]}
	case kind == types.PayloadTypeRAKPMessage1 && len(body) >= 28:
		h.asked = p[5]
		h.consoleRand = bytes.Clone(body[8:24])
		h.role = body[24]
	case kind == types.PayloadTypeRAKPMessage3:
		h.asked = p[5]
		h.told.Stage = Proved
	}
}

// received reports whether an incoming datagram should be passed on.
func (h *handshake) received(p []byte) bool {
	ok := h.accept(p)
	if !ok {
		h.told.Dropped++
	}
	return ok
}

func (h *handshake) accept(p []byte) bool {
	if len(p) < header15 || p[0] != types.RmcpVersion || p[3] != classIPMI {
		return false
	}
	if p[rmcpHeader] != format20 {
		return h.capabilities(p)
	}
	if len(p) < header20 {
		return false
	}
	kind, length := p[5], int(binary.LittleEndian.Uint16(p[14:]))
	if len(p) < header20+length {
		return false
	}
	body := p[header20 : header20+length]
	if h.told.Stage >= Acknowledged {
		return h.reply(p, body)
	}
	// A handshake response has the request's payload type plus one.
	if kind != h.asked+1 || len(body) < 2 || len(body) >= 8 && binary.LittleEndian.Uint32(body[4:]) != h.consoleID {
		return false
	}
	h.told.Status = types.RmcpStatusCode(body[1])
	if h.told.Status != types.RmcpStatusCodeNoErrors {
		return true // some BMCs omit the rest of an error response
	}
	if len(body) < 8 {
		return false
	}
	switch types.PayloadType(kind) {
	case types.PayloadTypeRmcpOpenSessionResponse:
		return h.opened(body)
	case types.PayloadTypeRAKPMessage2:
		return h.challenged(body)
	case types.PayloadTypeRAKPMessage4:
		if h.told.Stage == Proved {
			h.told.Stage = Acknowledged
		}
		return true
	}
	return false
}

// capabilities accepts the response to Get Channel Authentication Capabilities, which is
// sessionless and in IPMI 1.5 format (section 22.13).
func (h *handshake) capabilities(p []byte) bool {
	const netFn = 0x07
	length := int(p[13])
	if h.told.Stage >= Capable || p[rmcpHeader] != 0 || len(p) < header15+length || length < shortestReply {
		return false
	}
	b := p[header15 : header15+length]
	if b[1]>>2 != netFn || b[5] != getCapabilities || sum(b[:3]) != 0 || sum(b[3:]) != 0 {
		return false
	}
	h.told.Stage = Capable
	if data := b[7 : length-1]; b[6] == 0 && len(data) >= 4 {
		h.told.V20 = data[1]&0x80 != 0 && data[3]&0x02 != 0
		h.told.TwoKey = data[2]&0x20 != 0
	}
	return true
}

// opened accepts an Open Session Response only with the requested algorithms. Weaker ones
// would let anyone impersonate the BMC.
func (h *handshake) opened(body []byte) bool {
	if len(body) < 36 {
		return false
	}
	if got := [3]byte{body[16] & 0x3f, body[24] & 0x3f, body[32] & 0x3f}; got != h.suite {
		h.told.Weakened = true
		return false
	}
	h.bmcID = binary.LittleEndian.Uint32(body[8:])
	h.told.Stage = Opened
	return true
}

// challenged accepts RAKP Message 2 and derives the session keys from it (sections 13.31 and
// 13.32). The library verifies the proof.
func (h *handshake) challenged(body []byte) bool {
	auth := types.AuthAlg(h.suite[0])
	if len(body) < 40+crypto.RAKP2AuthCodeLen(auth) || len(h.consoleRand) != 16 {
		return false
	}
	key := h.Key
	if key == nil {
		key = crypto.PadPassword20([]byte(h.Password))
	}
	_, k1, k2, err := crypto.DeriveSessionKeys(auth, h.consoleRand, body[8:24], h.role, h.User, key)
	if err != nil || len(k2) < 16 {
		return false
	}
	h.k1, h.k2, h.Password, h.Key = k1, k2, "", nil // the secrets are no longer needed
	h.told.Stage = Challenged
	return true
}

// reply accepts an in-session response if it belongs to this session, is authentic, is not a
// replay, and is safe for the library to parse.
func (h *handshake) reply(p, body []byte) bool {
	integrity := types.IntegrityAlg(h.suite[1])
	n, known := crypto.IntegrityAuthCodeLen(integrity)
	kind, shortest := types.PayloadTypeIPMI, shortestReply
	if h.listening && p[5]&^protected == byte(types.PayloadTypeSOL) { // console data arriving at other times is dropped; the BMC resends it
		kind, shortest = types.PayloadTypeSOL, serialHeader
	}
	if p[5]&^protected != byte(kind) || p[5]&authenticated == 0 || binary.LittleEndian.Uint32(p[6:]) != h.consoleID ||
		!known || n == 0 || len(p) < header20+len(body)+2+n {
		return false
	}
	signed, code := p[rmcpHeader:len(p)-n], p[len(p)-n:]
	want, err := crypto.SessionIntegrityAuthCode(integrity, signed, h.k1, "")
	if err != nil || !bytes.Equal(want, code) {
		return false
	}
	plain := body // some BMCs sign their responses but do not encrypt them
	if p[5]&protected == protected {
		if len(body) < 32 || len(body)%16 != 0 || types.CryptAlg(h.suite[2]) != types.CryptAlg_AES_CBC_128 {
			return false
		}
		plain, err = crypto.DecryptAESPayload(body, h.k2)
	}
	if err != nil || len(plain) < shortest || !h.isNew(binary.LittleEndian.Uint32(p[10:]), code) {
		return false
	}
	if h.told.Stage = Established; h.listening {
		h.heard = Message{kind == types.PayloadTypeSOL, bytes.Clone(plain)}
	}
	return true
}

// sum computes the two's complement checksum of section 13.8, which is 0 for valid data.
func sum(p []byte) (s byte) {
	for _, b := range p {
		s += b
	}
	return s
}

// window tracks recent sequence numbers, to reject replayed responses (section 6.12.14).
type window struct {
	highest uint32
	seen    uint64 // bit i represents sequence number highest-i
	any     bool
}

// fresh records n and reports whether it is new.
func (w *window) fresh(n uint32) bool {
	ahead := int32(n - w.highest)
	switch {
	case !w.any:
		w.any, w.highest, w.seen = true, n, 1
	case ahead > 0:
		w.seen = w.seen<<min(uint32(ahead), 64) | 1
		w.highest = n
	case ahead <= -64 || w.seen&(1<<-ahead) != 0:
		return false
	default:
		w.seen |= 1 << -ahead
	}
	return true
}
