package ssh

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io/fs"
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
	return errUnknownKey
}

// algorithms lists the host key types to request, starting with those on record. Otherwise
// the server may present a key of a different type, which would look like a changed key.
func (k *knownHosts) algorithms(address string) (out []string) {
	all := gossh.SupportedAlgorithms().HostKeys
	isCert := func(name string) bool { return strings.Contains(name, "-cert-") }
	if k.authorities {
		out = slices.DeleteFunc(slices.Clone(all), func(name string) bool { return !isCert(name) })
	}
	nobody, _ := gossh.NewPublicKey(make(ed25519.PublicKey, ed25519.PublicKeySize))
	var mismatch *knownhosts.KeyError
	if errors.As(k.lookUp(address, &net.TCPAddr{}, nobody), &mismatch) {
		for _, want := range mismatch.Want {
			if t := want.Key.Type(); t == gossh.KeyAlgoRSA {
				out = append(out, gossh.KeyAlgoRSASHA512, gossh.KeyAlgoRSASHA256)
			} else if slices.Contains(all, t) {
				out = append(out, t)
			}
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
	}
	return id, err
}

// keyring holds the keys available for one login.
type keyring struct {
	signers  []gossh.Signer
	agent    *agentConn // nil if there is none
	locked   bool       // a key file needs a passphrase and is not in the agent
	unusable bool       // a key needs the system's ssh (FIDO or a certificate)
}

// signers collects the configured keys, then the agent's remaining keys. The connection to
// the agent closes when ctx is done.
func (p *Pool) signers(ctx context.Context, s *settings) (k keyring) {
	var held []gossh.Signer
	held, k.agent = listAgent(ctx, s.agent()) // without the agent, the key files may still work
	for _, file := range s.Identities {
		id, err := p.keys.get([]string{file, file + ".pub"}, readIdentity)
		i := slices.IndexFunc(held, func(s gossh.Signer) bool {
			return id.public != nil && bytes.Equal(s.PublicKey().Marshal(), id.public.Marshal())
		})
		if i >= 0 {
			if id.signer == nil {
				id.signer = held[i]
			}
			held = slices.Delete(held, i, i+1)
		}
		var locked *gossh.PassphraseMissingError
		switch {
		case id.signer != nil:
			k.signers = append(k.signers, id.signer)
		case errors.As(err, &locked):
			k.locked = true
		case !errors.Is(err, fs.ErrNotExist), strings.ContainsAny(file, "%$"):
			k.unusable = true
		}
		if _, err := os.Stat(file + "-cert.pub"); err == nil {
			k.unusable = true
		}
	}
	if !s.IdentitiesOnly {
		k.signers = append(k.signers, held...)
	}
	return k
}
