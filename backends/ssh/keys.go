package ssh

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"

	gossh "golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/ownfile"
)

// stamp returns a fingerprint that changes whenever one of the files changes.
func stamp(files []string) string {
	var b strings.Builder
	for _, f := range files {
		if info, err := os.Stat(f); err == nil {
			fmt.Fprint(&b, info.ModTime().UnixNano(), info.Size())
		}
		b.WriteByte(';')
	}
	return b.String()
}

// fileCache parses a set of files once for all hosts, and again whenever one changes.
type fileCache[T any] struct {
	mu      sync.Mutex
	entries map[string]parsed[T]
}

type parsed[T any] struct {
	stamp string
	value T
	err   error
}

func (c *fileCache[T]) get(files []string, parse func([]string) (T, error)) (T, error) {
	key, now := strings.Join(files, "\x00"), stamp(files)
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.entries[key]
	if !ok || e.stamp != now {
		e.stamp = now
		e.value, e.err = parse(files)
		if c.entries == nil {
			c.entries = map[string]parsed[T]{}
		}
		c.entries[key] = e
	}
	return e.value, e.err
}

// knownHosts holds the host keys that the user trusts.
type knownHosts struct {
	lookUp      gossh.HostKeyCallback
	authorities bool // has @cert-authority lines, which only the system's ssh fully supports
	revocations bool // has @revoked lines
	capitals    bool // has host names with capital letters, which only the system's ssh matches
}

var capitalName = lazyregexp.New(`(?m)^[ \t]*([^#|@\s]\S*)?[A-Z]`)

func readKnownHosts(files []string) (k *knownHosts, err error) {
	k = &knownHosts{}
	var present []string
	for _, f := range files {
		if info, err := os.Stat(f); err != nil || !info.Mode().IsRegular() { // such as /dev/null
			continue
		}
		text, err := bound.File(f, 64<<20)
		if err != nil {
			return nil, err
		}
		k.authorities = k.authorities || bytes.Contains(text, []byte("@cert-authority"))
		k.revocations = k.revocations || bytes.Contains(text, []byte("@revoked"))
		k.capitals = k.capitals || capitalName.Match(text)
		present = append(present, f)
	}
	k.lookUp, err = knownhosts.New(present...)
	return k, err
}

// check accepts a key that is on record for an address. Like ssh, it falls back to the
// entry without a port.
func (k *knownHosts) check(address string, at net.Addr, key gossh.PublicKey) error {
	err := k.lookUp(address, at, key)
	var mismatch *knownhosts.KeyError
	var revoked *knownhosts.RevokedError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &revoked):
		return &reason{Trouble: ChangedKey, Why: "host key is revoked"}
	case errors.As(err, &mismatch) && len(mismatch.Want) > 0:
		return changedKey(knownhosts.Normalize(address), mismatch.Want[0].Filename)
	}
	if host, _, _ := net.SplitHostPort(address); k.lookUp(net.JoinHostPort(host, "22"), at, key) == nil {
		return nil
	}
	if certificate, ok := key.(*gossh.Certificate); ok && !k.revocations { // of another authority; ssh then judges the plain key too
		return k.check(address, at, certificate.Key)
	}
	return errUnknownKey
}

// keysOf returns the keys that are on record for an address.
func (k *knownHosts) keysOf(address string) []knownhosts.KnownKey {
	nobody, _ := gossh.NewPublicKey(make(ed25519.PublicKey, ed25519.PublicKeySize))
	if mismatch, ok := errors.AsType[*knownhosts.KeyError](k.lookUp(address, &net.TCPAddr{}, nobody)); ok {
		return mismatch.Want
	}
	return nil
}

// lists reports whether a key or an authority is on record for an address, with or without its port.
func (k *knownHosts) lists(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return len(k.keysOf(address)) > 0 || len(k.keysOf(net.JoinHostPort(host, "22"))) > 0
}

// keyName returns the address under which known_hosts has the host.
func (s *settings) keyName() string {
	if s.KeyAlias != "" {
		return net.JoinHostPort(s.KeyAlias, "22")
	}
	return net.JoinHostPort(s.Host, s.Port)
}

// algorithms lists the host key types to request, starting with those on record. Otherwise
// the server may present a key of a different type, which would look like a changed key.
func (k *knownHosts) algorithms(address string) (out []string) {
	all := gossh.SupportedAlgorithms().HostKeys
	isCert := func(name string) bool { return strings.Contains(name, "-cert-") }
	if k.authorities {
		out = slices.DeleteFunc(slices.Clone(all), func(name string) bool { return !isCert(name) })
	}
	for _, want := range k.keysOf(address) {
		if t := want.Key.Type(); t == gossh.KeyAlgoRSA {
			out = append(out, gossh.KeyAlgoRSASHA512, gossh.KeyAlgoRSASHA256)
		} else if slices.Contains(all, t) {
			out = append(out, t)
		}
	}
	for _, name := range append([]string{gossh.KeyAlgoED25519}, all...) {
		if !isCert(name) && !slices.Contains(out, name) {
			out = append(out, name)
		}
	}
	return out
}

// identity is a key file. If it needs a passphrase, only the public key is set.
type identity struct {
	signer gossh.Signer
	public gossh.PublicKey
}

func readIdentity(files []string) (id identity, err error) {
	if text, err := bound.File(files[1], bound.Small); err == nil {
		id.public, _, _, _, _ = gossh.ParseAuthorizedKey(text)
	}
	text, err := ownfile.Read(files[0])
	if err != nil {
		return id, err
	}
	var locked *gossh.PassphraseMissingError
	if id.signer, err = gossh.ParsePrivateKey(text); err == nil {
		id.public = id.signer.PublicKey()
	} else if errors.As(err, &locked) && locked.PublicKey != nil {
		id.public = locked.PublicKey
	} else if id.public == nil { // a public key chooses one of the agent's
		id.public, _, _, _, _ = gossh.ParseAuthorizedKey(text)
	}
	return id, err
}
