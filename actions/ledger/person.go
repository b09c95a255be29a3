package ledger

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
)

// person identifies the person using a shared login, from RINGSIDE_USER, their SSH key, or
// the account that ran sudo.
func person(getenv func(string) string, home string) string {
	return cmp.Or(getenv("RINGSIDE_USER"), sshPerson(getenv("SSH_USER_AUTH"), home), getenv("SUDO_USER"))
}

// from returns the remote address of an SSH login.
func from(getenv func(string) string) string {
	ip, _, _ := strings.Cut(getenv("SSH_CONNECTION"), " ")
	if _, err := netip.ParseAddr(ip); err != nil {
		return ""
	}
	return ip
}

// sshPerson returns the name of the key that opened an SSH session, which sshd writes to a
// file if ExposeAuthInfo is set. The name is the certificate ID or the comment in
// authorized_keys, falling back to the key's fingerprint.
func sshPerson(file, home string) string {
	for _, line := range lines(file) {
		f := strings.Fields(line) // publickey ssh-ed25519 AAAA…
		if len(f) < 3 || f[0] != "publickey" {
			continue
		}
		blob, err := base64.StdEncoding.DecodeString(f[2])
		if err != nil {
			continue
		}
		if id := certificateID(blob); id != "" {
			return id
		}
		for _, known := range lines(filepath.Join(home, ".ssh", "authorized_keys")) {
			if _, comment, ok := strings.Cut(known, f[1]+" "+f[2]+" "); ok && !strings.HasPrefix(strings.TrimSpace(known), "#") {
				return strings.TrimSpace(comment)
			}
		}
		sum := sha256.Sum256(blob)
		return "key SHA256:" + base64.RawStdEncoding.EncodeToString(sum[:])[:16]
	}
	return ""
}

// lines returns the lines of a small file, or nil if it cannot be read.
func lines(path string) (out []string) {
	if fi, err := os.Stat(path); err != nil || !fi.Mode().IsRegular() {
		return nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close()
	s := bufio.NewScanner(io.LimitReader(f, 1<<20))
	for s.Scan() {
		out = append(out, s.Text())
	}
	return out
}

// keyParts is the number of public key fields in each type of certificate
// (openssh/PROTOCOL.certkeys).
var keyParts = map[string]int{
	"ssh-ed25519-cert-v01@openssh.com": 1, "ssh-rsa-cert-v01@openssh.com": 2, "sk-ssh-ed25519-cert-v01@openssh.com": 2,
	"ecdsa-sha2-nistp256-cert-v01@openssh.com": 2, "ecdsa-sha2-nistp384-cert-v01@openssh.com": 2, "ecdsa-sha2-nistp521-cert-v01@openssh.com": 2,
	"sk-ecdsa-sha2-nistp256-cert-v01@openssh.com": 3,
}

// certificateID returns the key ID set by a certificate's signer, or "" for a plain key.
func certificateID(blob []byte) string {
	next := func() string {
		if len(blob) < 4 || uint64(binary.BigEndian.Uint32(blob)) > uint64(len(blob)-4) {
			blob = nil
			return ""
		}
		n := binary.BigEndian.Uint32(blob)
		s := string(blob[4 : 4+n])
		blob = blob[4+n:]
		return s
	}
	parts, ok := keyParts[next()]
	if !ok {
		return ""
	}
	for range 1 + parts { // a nonce comes first
		next()
	}
	if len(blob) < 12 {
		return ""
	}
	blob = blob[12:] // serial number and type
	return next()
}
