package ssh

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"math"
	"slices"
	"strings"
	"time"

	gossh "golang.org/x/crypto/ssh"

	"ringside/backends/base/bound"
)

// keyring holds the keys available for one login.
type keyring struct {
	signers  []gossh.Signer
	agent    *agentConn // nil if there is none
	locked   bool       // a key file needs a passphrase and is not in the agent
	unusable bool       // a key needs the system's ssh, as a FIDO key does

	lastEnd time.Time // when the last of its certificates expires; zero if none does
	usedEnd time.Time // the same for the certificate that has signed
}

// readKeyring collects the configured keys and certificates, then the agent's remaining ones. The
// connection to the agent closes when ctx is done.
func (p *Pool) readKeyring(ctx context.Context, s *settings) *keyring {
	k := &keyring{}
	var held []gossh.Signer
	held, k.agent = listAgent(ctx, s.agent()) // without the agent, the key files may still work

	for _, file := range s.Identities {
		id, err := p.keys.get([]string{file, file + ".pub"}, readIdentity)
		if id.signer == nil {
			id.signer = findSigner(held, id.public)
		}

		_, isLocked := errors.AsType[*gossh.PassphraseMissingError](err)
		switch {
		case id.signer != nil:
			k.add(id.signer)
		case isLocked:
			k.locked = true
		case !errors.Is(err, fs.ErrNotExist), strings.ContainsAny(file, "%$"):
			k.unusable = true
		}
		if s.Certificates == nil {
			k.addCertificate(file+"-cert.pub", held)
		}
	}

	for _, file := range s.Certificates {
		k.addCertificate(file, held)
	}
	if !s.IdentitiesOnly {
		for _, signer := range held {
			k.add(signer)
		}
	}
	return k
}

// findSigner returns the signer of a public key, or nil.
func findSigner(signers []gossh.Signer, public gossh.PublicKey) gossh.Signer {
	for _, signer := range signers {
		if public != nil && bytes.Equal(signer.PublicKey().Marshal(), public.Marshal()) {
			return signer
		}
	}
	return nil
}

func (k *keyring) add(signer gossh.Signer) {
	if findSigner(k.signers, signer.PublicKey()) != nil {
		return
	}

	public, _ := gossh.ParsePublicKey(signer.PublicKey().Marshal()) // an agent's keys are opaque
	certificate, isCertificate := public.(*gossh.Certificate)
	inner, canWrap := signer.(gossh.AlgorithmSigner)
	if isCertificate && canWrap && certificate.ValidBefore < math.MaxUint32 {
		end := time.Unix(int64(certificate.ValidBefore), 0)
		if end.After(k.lastEnd) {
			k.lastEnd = end
		}
		signer = watchedSigner{inner, func() { k.usedEnd = end }}
	}
	k.signers = append(k.signers, signer)
}

// addCertificate adds the certificate in a file, if its key is in the ring or among those that the agent holds.
func (k *keyring) addCertificate(file string, held []gossh.Signer) {
	text, err := bound.File(file, bound.Small)
	if err != nil {
		k.unusable = k.unusable || strings.ContainsAny(file, "%$")
		return
	}
	public, _, _, _, _ := gossh.ParseAuthorizedKey(text)
	certificate, ok := public.(*gossh.Certificate)
	if !ok {
		k.unusable = true
		return
	}

	if key := findSigner(slices.Concat(k.signers, held), certificate.Key); key != nil {
		if signer, err := gossh.NewCertSigner(certificate, key); err == nil {
			k.add(signer)
		}
	} else if signer := findSigner(held, certificate); signer != nil {
		k.add(signer)
	}
}

// watchedSigner reports that it signs, which it does only once the server has accepted its key.
type watchedSigner struct {
	gossh.AlgorithmSigner
	signs func()
}

func (s watchedSigner) SignWithAlgorithm(random io.Reader, data []byte, algorithm string) (*gossh.Signature, error) {
	s.signs()
	return s.AlgorithmSigner.SignWithAlgorithm(random, data, algorithm)
}
