package dynamic

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/secrets"
)

// maxLocalFile limits the user's file, and each file that it names.
const maxLocalFile = 1 << 20

// ReadLocal reads the user's middlewares and certificates. The files that it names by a relative path
// are put inside, so that Traefik gets, and loses, all of them at once.
func ReadLocal(name string) (Object, error) {
	data, err := readLocal(name)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return data, nil
}

var secondDocument = lazyregexp.New(`(?ms)^[^#\s%-].*^---.*^\s*[^#\s.-]`)

func readLocal(name string) (Object, error) {
	text, err := readText(name)
	if err != nil {
		return nil, err
	}

	text = normalize(text)
	for line := range strings.Lines(text) {
		if code, _, _ := strings.Cut(line, "#"); strings.Contains(code, "{{") {
			return nil, errors.New("templates are not supported here; write the value itself, or name a file")
		}
	}

	if secondDocument.MatchString(text) {
		return nil, errors.New("only the first of its YAML documents would be read; merge them")
	}

	f, err := parse(text)
	if err != nil {
		return nil, err
	}
	for _, key := range sortedKeys(f.data) {
		if !slices.Contains([]string{"http", "tls", "tcp", "udp"}, strings.ToLower(key)) { // Traefik would ignore it
			return nil, fmt.Errorf("%.40q is not a key of Traefik's dynamic configuration; middlewares go under http:, and certificates under tls: instead", key)
		}
	}
	return f.data, embedFiles(f.data, filepath.Dir(name))
}

func readText(name string) (string, error) {
	raw, err := bound.File(name, maxLocalFile)
	if errors.Is(err, os.ErrNotExist) {
		return "", errors.New("no such file")
	}
	if strings.ContainsRune(string(raw), 0) {
		return "", errors.New("it is not text in UTF-8; save it in that encoding")
	}
	return ownfile.Text(raw), err
}

// pemKeys take either a path or the contents of a file.
var pemKeys = []string{"certfile", "keyfile", "cafiles", "rootcas", "ca", "cert", "key"}

// embedFiles also registers the keys and hashes as secrets.
func embedFiles(value any, dir string) error {
	if list, isList := value.([]any); isList {
		var errs []error
		for _, item := range list {
			errs = append(errs, embedFiles(item, dir))
		}
		return errors.Join(errs...)
	}

	o, _ := value.(Object)
	for _, key := range sortedKeys(o) {
		var err error
		switch lower := strings.ToLower(key); {
		case lower == "plugin", lower == "customrequestheaders", lower == "customresponseheaders": // their keys are the user's
		case lower == "usersfile":
			err = embedUsers(o, dir)
		case slices.Contains(pemKeys, lower) && child(o, key) == nil:
			o[key], err = embedPEM(o[key], dir)
		default:
			err = embedFiles(o[key], dir)
		}
		if err != nil {
			return err
		}
	}

	for _, user := range namesIn(field(o, "users")) {
		secrets.Add(user[strings.LastIndexByte(user, ':')+1:])
	}
	return checkKeyPair(textOf(o, "certFile"), textOf(o, "keyFile"))
}

const pemStart = "-----BEGIN"

// isOnServer reports whether a path is left for Traefik to read in its container.
func isOnServer(name string) bool { return path.IsAbs(name) }

func readNamed(name, dir string) (string, error) {
	text, err := readText(filepath.Join(dir, name))
	if err != nil {
		return "", fmt.Errorf("cannot read %s: %w", name, err)
	}
	return text, nil
}

func embedPEM(value any, dir string) (_ any, err error) {
	if list, isList := value.([]any); isList {
		for i := 0; i < len(list) && err == nil; i++ {
			list[i], err = embedPEM(list[i], dir)
		}
		return list, err
	}

	name, _ := value.(string)
	if name == "" || isOnServer(name) {
		return value, nil
	}
	text := name
	if !strings.Contains(name, pemStart) {
		if text, err = readNamed(name, dir); err != nil {
			return nil, err
		}
	}
	if !strings.Contains(text, pemStart) {
		return nil, fmt.Errorf("%s is not in PEM format", name)
	}

	if strings.Contains(text, "PRIVATE KEY") {
		secrets.Add(text)
	}
	return text, nil
}

// embedUsers reads a file as Traefik does: its users come first, without comments and empty lines.
func embedUsers(auth Object, dir string) error {
	name := textOf(auth, "usersFile")
	if name == "" || isOnServer(name) {
		return nil
	}
	text, err := readNamed(name, dir)
	if err != nil {
		return err
	}

	var users []string
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		switch {
		case line == "", strings.HasPrefix(line, "#"):
		case !strings.Contains(line, ":"): // Traefik's own error would quote it
			return fmt.Errorf("line %d of %s is not USER:HASH; make it with htpasswd", i+1, name)
		default:
			users = append(users, line)
		}
	}
	if users = append(users, namesIn(field(auth, "users"))...); users == nil {
		return fmt.Errorf("%s has no user, so nobody could log in", name)
	}

	setField(auth, "usersFile", nil)
	setField(auth, "users", listOf(users))
	return nil
}

// checkKeyPair makes Traefik's own test, whose failure only its log would show.
func checkKeyPair(certificate, key string) error {
	if !strings.Contains(certificate, pemStart) || isOnServer(key) {
		return nil
	}
	if _, err := tls.X509KeyPair([]byte(certificate), []byte(key)); err != nil {
		return fmt.Errorf("a certFile cannot be used with its keyFile: %w", err)
	}
	return nil
}

// listChains returns the certificates that a file has inside, each with its issuers.
func listChains(data Object) (chains [][]*x509.Certificate) {
	certificates, _ := field(child(data, "tls"), "certificates").([]any)
	for _, item := range certificates {
		o, _ := item.(Object)
		pair, err := tls.X509KeyPair([]byte(textOf(o, "certFile")), []byte(textOf(o, "keyFile")))
		if err != nil { // it is a path on the server
			continue
		}
		chain := []*x509.Certificate{pair.Leaf}
		for _, raw := range pair.Certificate[1:] {
			if issuer, err := x509.ParseCertificate(raw); err == nil {
				chain = append(chain, issuer)
			}
		}
		chains = append(chains, chain)
	}
	return chains
}

// subtractChains returns those of one file that another does not have.
func subtractChains(data, other Object) (rest [][]*x509.Certificate) {
	known := listChains(other)
	for _, chain := range listChains(data) {
		isSame := func(k []*x509.Certificate) bool { return slices.EqualFunc(k, chain, (*x509.Certificate).Equal) }
		if !slices.ContainsFunc(known, isSame) {
			rest = append(rest, chain)
		}
	}
	return rest
}

// listCertified returns the names in the certificates that a file has inside.
func listCertified(data Object) (names []string) {
	for _, chain := range listChains(data) {
		names = append(names, chain[0].DNSNames...)
	}
	return names
}
