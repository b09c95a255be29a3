package rmcp

// Workarounds for BMC bugs that ipmitool also tolerates. None of them weakens the
// authentication of in-session responses.

// capabilitiesLength is the length of a complete Get Channel Authentication Capabilities
// response. Its last four data bytes are unused vendor data.
const capabilitiesLength = shortestReply + 8

// repairCapabilities pads a Get Channel Authentication Capabilities response that lacks the
// vendor data, and corrects its checksums. The datagram is buf[:n]; the result is its new
// length. Any other datagram is left unchanged.
func repairCapabilities(buf []byte, n int) int {
	if n < header15+shortestReply || buf[rmcpHeader] != 0 {
		return n
	}
	length, b := int(buf[header15-1]), buf[header15:]
	if length < shortestReply || n < header15+length || b[5] != getCapabilities {
		return n
	}
	if b[6] == 0 && length >= capabilitiesLength-4 && length < capabilitiesLength && len(b) >= capabilitiesLength {
		clear(b[length-1 : capabilitiesLength])
		length, n = capabilitiesLength, header15+capabilitiesLength
		buf[header15-1] = capabilitiesLength
	}
	b[2], b[length-1] = -sum(b[:2]), -sum(b[3:length-1])
	return n
}

// maxUncounted limits how many responses are remembered for a BMC that does not number them.
// Beyond that, responses are dropped and the driver opens a new session.
const maxUncounted = 1024

// isNew reports whether an authenticated response has not been seen before. Some BMCs give
// every response the same sequence number; those responses are distinguished by their
// authentication codes.
func (h *handshake) isNew(seq uint32, code []byte) bool {
	first := !h.seen.any
	switch counted := h.seen.fresh(seq); {
	case first:
		h.codes = map[string]bool{}
	case counted:
		h.codes = nil
		return true
	case h.codes == nil, h.codes[string(code)], len(h.codes) >= maxUncounted:
		return false
	}
	h.codes[string(code)] = true
	return true
}
