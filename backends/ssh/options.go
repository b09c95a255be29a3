package ssh

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	gossh "golang.org/x/crypto/ssh"
)

// hasUsersMaster reports whether the user has a shared connection of their own to the host.
func (s *settings) hasUsersMaster() bool {
	_, err := os.Stat(expandHome(s.ControlPath))
	return err == nil || strings.Contains(s.ControlPath, "%") // an older ssh -G does not expand it
}

// environment returns the variables of SendEnv and SetEnv.
func (s *settings) environment() []string {
	sent := slices.DeleteFunc(os.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return !slices.ContainsFunc(s.SendEnv, func(pattern string) bool {
			matches, _ := filepath.Match(pattern, name)
			return matches
		})
	})
	return append(sent, s.SetEnv...)
}

// findBanned returns the algorithms of the built-in client that ssh would not use. get returns an
// option from "ssh -G".
func findBanned(get func(string) string) (banned []string) {
	ours := gossh.SupportedAlgorithms()
	for option, names := range map[string][]string{"kexalgorithms": ours.KeyExchanges, "ciphers": ours.Ciphers, "macs": ours.MACs, "hostkeyalgorithms": ours.HostKeys} {
		allowed := strings.Split(strings.ReplaceAll(get(option), "@libssh.org", ""), ",")
		if strings.Contains(get(option), "sntrup") { // an older ssh knows only this post-quantum exchange
			allowed = append(allowed, gossh.KeyExchangeMLKEM768X25519)
		}
		banned = append(banned, without(names, allowed)...)
	}
	return banned
}

// restrict leaves a client only the algorithms that ssh would use, and reports whether they suffice.
func (s *settings) restrict(c *gossh.ClientConfig) bool {
	if !s.HaveProgram {
		return true
	}

	ours := gossh.SupportedAlgorithms()
	c.KeyExchanges = without(ours.KeyExchanges, s.Banned)
	c.Ciphers = without(ours.Ciphers, s.Banned)
	c.MACs = without(ours.MACs, s.Banned)
	c.HostKeyAlgorithms = without(c.HostKeyAlgorithms, s.Banned)
	return min(len(c.KeyExchanges), len(c.Ciphers), len(c.MACs), len(c.HostKeyAlgorithms)) > 0
}

func without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}

func digest(parts ...any) string {
	return fmt.Sprintf("%.12x", sha256.Sum256(fmt.Appendf(nil, "%#v", parts)))
}
