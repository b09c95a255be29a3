package ssh

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"

	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/proc"
	"ringside/backends/base/records"
	"ringside/backends/fleet"
)

// settings holds the ssh_config settings for one host.
type settings struct {
	Host           string        `json:"Host"`
	Port           string        `json:"Port"`
	User           string        `json:"User"`
	KeyAlias       string        `json:"KeyAlias"`
	Jump           string        `json:"Jump"`        // ProxyJump, or the host of a ProxyCommand that means the same
	JumpConfig     string        `json:"JumpConfig"`  // the file that such a ProxyCommand gives to -F
	ProxyDigest    string        `json:"ProxyDigest"` // stands for the ProxyCommand, which may hold a secret
	ControlPath    string        `json:"ControlPath"`
	Family         string        `json:"Family"` // "4", "6" or ""
	SendEnv        []string      `json:"SendEnv"`
	SetEnv         []string      `json:"-"`      // it may hold a secret, so such settings are not saved
	Banned         []string      `json:"Banned"` // algorithms
	Digest         string        `json:"Digest"` // equal for the logins that ssh treats alike
	KnownHosts     []string      `json:"KnownHosts"`
	Identities     []string      `json:"Identities"`
	Certificates   []string      `json:"Certificates"` // CertificateFile
	IdentitiesOnly bool          `json:"IdentitiesOnly"`
	Agent          string        `json:"Agent"`
	Timeout        time.Duration `json:"Timeout"`

	HaveProgram    bool `json:"HaveProgram"`  // ssh is installed and was queried
	NeedsProgram   bool `json:"NeedsProgram"` // the host needs the system's ssh, e.g. for BindAddress
	OtherLogins    bool `json:"OtherLogins"`  // ssh has a smart card, or logs in with this machine's own key
	Kerberos       bool `json:"Kerberos"`     // ssh uses a ticket if there is one
	AcceptsNewKeys bool `json:"AcceptsNewKeys"`

	// Used to invalidate the cache.
	Files []string  `json:"Files"`
	Stamp string    `json:"Stamp"`
	At    time.Time `json:"At"`
}

func (s *settings) agent() string {
	switch s.Agent {
	case "none":
		return ""
	case "", "SSH_AUTH_SOCK":
		return os.Getenv("SSH_AUTH_SOCK")
	}
	return os.ExpandEnv(expandHome(s.Agent))
}

// cacheLimit is how long "ssh -G" output is cached if its files do not change.
const cacheLimit = time.Hour

// resolver runs "ssh -G". That takes one process per host and about as long as the login
// itself, so the results are cached on disk.
type resolver struct {
	dir    string // "" disables the disk cache
	turns  pacer
	ctx    context.Context // the pool's
	asking singleflight.Group

	mu      sync.Mutex
	cache   map[string]*settings // keyed by command line; nil until loaded
	changed bool
}

func program() string { return cmp.Or(os.Getenv("RINGSIDE_SSH"), "ssh") }

// HasOwnProgram reports whether the user has replaced ssh. What else that program does is unknown,
// so Ringside neither makes it a master nor does its work for it.
func HasOwnProgram() bool { return os.Getenv("RINGSIDE_SSH") != "" }

func (r *resolver) settings(ctx context.Context, to fleet.SSH) (*settings, error) {
	if strings.HasPrefix(to.Address, "-") || strings.HasPrefix(to.User, "-") {
		return nil, &reason{Trouble: Misconfigured, Why: "the SSH address or user starts with a dash", Hint: "ssh could mistake it for an option"}
	}
	if to.Config == fleet.NoSSHConfig && to.Extra == "" {
		return defaults(to), nil
	}
	args := slices.Concat([]string{program(), "-G", "-v"}, to.Options(), []string{"--", to.Address})
	key := strings.Join(args, " ")
	if s := r.cached(key); s != nil && s.isCurrent() {
		return s, nil
	}

	select {
	case answer := <-r.asking.DoChan(key, func() (any, error) { return r.ask(r.ctx, to, args) }):
		return answer.Val.(*settings), answer.Err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// isCurrent reports whether cached settings can be used.
func (s *settings) isCurrent() bool {
	return s.Digest != "" && time.Since(s.At).Abs() < cacheLimit && s.Stamp == stamp(s.Files)
}

// ask runs "ssh -G", and caches the answer.
func (r *resolver) ask(ctx context.Context, to fleet.SSH, args []string) (*settings, error) {
	done, err := r.turns.wait(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	out, log := bound.NewOutput(64<<10), bound.NewOutput(256<<10)
	cmd := proc.Command(ctx, args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = out, log, pipeLimit
	switch err := cmd.Run(); {
	case errors.Is(err, exec.ErrNotFound) && to.Config == "" && to.Extra == "":
		return defaults(to), nil
	case err != nil:
		return nil, &reason{Trouble: Misconfigured, Why: "ssh -G failed: " + cmp.Or(complaint(log.String()), err.Error()), Hint: "check your ssh_config", Err: err}
	}
	s := parseSettings(out.String())
	if dependsOnName := s.Host == "" || HasOwnProgram() || nameToken.MatchString(out.String()); dependsOnName {
		s.Digest = digest(s.Digest, args)
	} else if s.isProxied() {
		s.Digest = digest(s.Digest, to.Config) // the file also says what the jump host's name means
	}
	if to.KnownHosts != "" {
		s.KnownHosts = append(s.KnownHosts, to.KnownHosts) // ssh -G does not quote spaces
	}
	if s.Files = configFiles(log.String()); s.Files != nil {
		s.Stamp, s.At = stamp(s.Files), time.Now()
		r.mu.Lock()
		r.cache[strings.Join(args, " ")], r.changed = s, true
		r.mu.Unlock()
	}
	return s, nil
}

// nameToken matches the tokens that stand for a host's name as it was typed.
var nameToken = lazyregexp.New(`%[nk]`)

// User returns the name under which Ringside logs in, or "" if ssh_config cannot be read.
func (h *Host) User(ctx context.Context) string {
	s, err := h.pool.config.settings(ctx, *h.spec.SSH)
	if err != nil {
		return ""
	}
	return s.User
}

// complaint returns the first line of ssh's log that is not debug output.
func complaint(log string) string {
	for line := range strings.Lines(log) {
		if !strings.HasPrefix(line, "debug") && !strings.HasPrefix(line, "OpenSSH") && !strings.HasPrefix(line, "Pseudo-terminal") {
			return lastLine(line)
		}
	}
	return ""
}

var configFile = lazyregexp.New(`(?m)^debug1: (?:Reading configuration data (.+?)|.* include (.+) matched no files)\r?$`)

// configFiles finds the files that ssh read, and the directories where new ones would
// appear. It returns nil if ssh's output depends on more than these files and so must not
// be cached.
func configFiles(log string) (files []string) {
	if strings.Contains(log, "Executing command") { // Match exec
		return nil
	}
	for _, m := range configFile.FindAllStringSubmatch(log, -1) {
		if m[1] != "" {
			files = append(files, m[1])
		}
		files = append(files, filepath.Dir(m[1]+m[2]))
	}
	if files != nil {
		files = append(files, expandHome("~/.ssh/config"))
	}
	slices.Sort(files)
	return slices.Compact(files)
}

// programOnly lists the options that only the system's ssh supports.
var programOnly = []string{"knownhostscommand", "revokedhostkeys", "bindaddress", "bindinterface", "verifyhostkeydns"}

func parseSettings(text string) *settings {
	values := map[string][]string{}
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		values[key] = append(values[key], value)
	}
	get := func(key string) string { return strings.Join(values[key], " ") }
	set := func(key string) bool { return !slices.Contains([]string{"", "none", "no", "false"}, get(key)) }
	seconds, _ := strconv.Atoi(get("connecttimeout"))
	s := &settings{Host: get("hostname"), Port: get("port"), User: get("user"), KeyAlias: get("hostkeyalias"), Agent: get("identityagent"),
		IdentitiesOnly: set("identitiesonly"), Timeout: time.Duration(seconds) * time.Second, HaveProgram: true,
		NeedsProgram:   slices.ContainsFunc(programOnly, set) || get("hostname") == "" || get("pubkeyauthentication") == "false",
		OtherLogins:    set("hostbasedauthentication") || set("pkcs11provider"),
		Kerberos:       set("gssapiauthentication"),
		AcceptsNewKeys: !set("stricthostkeychecking") || get("stricthostkeychecking") == "accept-new"}

	s.Family = map[string]string{"inet": "4", "inet6": "6"}[get("addressfamily")]
	s.ControlPath = get("controlpath")
	s.SendEnv = values["sendenv"]
	s.SetEnv = values["setenv"]
	s.Banned = findBanned(get)
	if set("proxyjump") {
		s.Jump = get("proxyjump")
	} else if set("proxycommand") {
		s.ProxyDigest = digest(get("proxycommand"))
		s.Jump, s.JumpConfig = parseProxyCommand(get("proxycommand"))
	}

	delete(values, "host") // the alias
	s.Digest = digest(values)

	for _, f := range slices.Concat(splitPaths(get("userknownhostsfile")), splitPaths(get("globalknownhostsfile"))) {
		if f != "none" {
			s.KnownHosts = append(s.KnownHosts, expandHome(f))
		}
	}
	for _, f := range values["certificatefile"] {
		s.Certificates = append(s.Certificates, expandHome(f))
	}
	for _, f := range values["identityfile"] {
		s.Identities = append(s.Identities, expandHome(f))
	}
	return s
}

// splitPaths splits a list of files from "ssh -G", which does not quote spaces. A word continues
// the path before it, unless it starts like a path or that path is a file.
func splitPaths(list string) (paths []string) {
	for word := range strings.SplitSeq(list, " ") {
		if last := len(paths) - 1; last >= 0 && !filepath.IsAbs(word) && !strings.HasPrefix(word, "~") {
			if info, err := os.Stat(expandHome(paths[last])); err != nil || info.IsDir() {
				paths[last] += " " + word
				continue
			}
		}
		if word != "" {
			paths = append(paths, word)
		}
	}
	return paths
}

// defaults returns the settings that apply without an ssh_config.
func defaults(to fleet.SSH) *settings {
	s := &settings{Host: to.Address, Port: strconv.Itoa(cmp.Or(to.Port, 22)), User: cmp.Or(to.User, account().Username),
		KnownHosts: []string{cmp.Or(to.KnownHosts, expandHome("~/.ssh/known_hosts")), "/etc/ssh/ssh_known_hosts"},
		Identities: []string{expandHome("~/.ssh/id_ed25519"), expandHome("~/.ssh/id_ecdsa"), expandHome("~/.ssh/id_rsa")}}
	if to.Identity != "" {
		s.Identities, s.IdentitiesOnly = []string{to.Identity}, true
	}
	s.Digest = digest(*s)
	return s
}

// account is the local user. Like ssh, it prefers the password file to $HOME.
var account = sync.OnceValue(func() *user.User {
	if u, err := user.Current(); err == nil {
		return u
	}
	return &user.User{Username: os.Getenv("USER"), HomeDir: os.Getenv("HOME")}
})

func expandHome(path string) string {
	if rest, ok := strings.CutPrefix(path, "~/"); ok {
		return filepath.Join(account().HomeDir, rest)
	}
	return path
}

// file gets a new name whenever settings changes its meaning, since other releases share the directory.
func (r *resolver) file() string { return filepath.Join(r.dir, "ssh-settings-2.json") }

func (r *resolver) cached(key string) *settings {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cache == nil && r.dir != "" {
		if records.Load(r.file(), &r.cache) != nil {
			r.cache = nil
		}
	}
	if r.cache == nil {
		r.cache = map[string]*settings{}
	}
	return r.cache[key]
}

// save writes the cache. A failure only slows down the next start.
func (r *resolver) save() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.changed || r.dir == "" || ownfile.Dir(r.dir) != nil {
		return
	}
	maps.DeleteFunc(r.cache, func(_ string, s *settings) bool { return s == nil || s.SetEnv != nil || time.Since(s.At) > cacheLimit })
	_ = records.Save(r.file(), r.cache)
}
