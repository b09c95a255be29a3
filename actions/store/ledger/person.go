package ledger

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/crypto/ssh"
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
		key, _ := ssh.ParsePublicKey(blob) // a key of an unknown type still has a fingerprint
		if certificate, ok := key.(*ssh.Certificate); ok && certificate.KeyId != "" {
			return certificate.KeyId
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
