package serveinstall

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/url"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"ringside/actions"
	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// login is a way into a host that the configuration names.
type login struct {
	User    string `json:"user"`
	Address string `json:"address"`
	Port    int    `json:"port"`

	HostKeys []string `json:"host_keys,omitempty"` // this machine's, as lines of known_hosts
	Sources  []string `json:"sources,omitempty"`   // the addresses from which this machine reaches it
}

func (l login) String() string { return strings.TrimPrefix(l.User+"@"+l.Address, "@") }

const keyFile = fleet.ServeHome + "/.ssh/id_ed25519"

func listLogins(f *fleet.Fleet) (logins []login) {
	add := func(name, address string, port int) {
		l := login{User: name, Address: address, Port: cmp.Or(port, 22)}
		if !slices.ContainsFunc(logins, func(other login) bool { return other.String() == l.String() && other.Port == l.Port }) {
			logins = append(logins, l)
		}
	}

	for _, h := range f.Hosts {
		if h.SSH != nil {
			add(h.SSH.User, h.SSH.Address, h.SSH.Port)
		}
	}
	for _, e := range f.Engines {
		if u, err := url.Parse(e.Address); err == nil && u.Scheme == "ssh" && e.Login == nil {
			port, _ := strconv.Atoi(u.Port())
			add(u.User.Username(), u.Hostname(), port)
		}
	}
	return logins
}

// planLogins sorts the logins by the key that their hosts show.
func (x *installer) planLogins(ctx context.Context) (found []actions.Finding) {
	const atOnce = 64
	own := readOwnHostKeys(ctx)
	logins := listLogins(x.fleet)
	hasAnswered := make([]bool, len(logins))
	safe.Each("read a host's key", logins, atOnce, func(i int, _ login) { hasAnswered[i] = logins[i].identify(ctx, own) })

	for i, l := range logins {
		note := func(key, text string) {
			f := actions.NewFinding(key, actions.Note, sanitize.Line(l.String()), text)
			f.Leads = true
			found = append(found, f)
		}

		_, unknown := user.Lookup(l.User)
		switch {
		case !hasAnswered[i]:
			note("serve/host-unread", "shows no SSH host key, so it gets no login; if it is this machine, make that name lead here in /etc/hosts, and run this again")
			x.Others = append(x.Others, l)
		case l.HostKeys == nil:
			x.Others = append(x.Others, l)
		case unknown != nil:
			note("serve/no-user", "is this machine, but gets no login, since the file names no user who exists here")
		default:
			x.Logins = append(x.Logins, l)
		}
	}
	return actions.Fold(found)
}

// readOwnHostKeys returns the public ones, each as its type and its text.
func readOwnHostKeys(ctx context.Context) (keys []string) {
	files, _ := filepath.Glob("/etc/ssh/ssh_host_*_key.pub")
	settings, _ := root.run(ctx, "", "sshd", "-T") // it may name others
	for line := range strings.Lines(settings) {
		if name, file, _ := strings.Cut(strings.TrimSpace(line), " "); name == "hostkey" {
			files = append(files, file+".pub")
		}
	}

	for _, file := range files {
		text, _ := bound.File(file, maxFile)
		if words := strings.Fields(string(text)); len(words) >= 2 {
			keys = append(keys, words[0]+" "+words[1])
		}
	}
	return keys
}

// identify sets HostKeys and Sources if the host shows one of this machine's keys.
func (l *login) identify(ctx context.Context, own []string) (hasAnswered bool) {
	shown, _ := root.run(ctx, "", "ssh-keyscan", "-T", "5", "-p", strconv.Itoa(l.Port), "--", l.Address)
	for line := range strings.Lines(shown) { // [server]:2222 ssh-ed25519 AAAA…
		words := strings.Fields(line)
		if len(words) != 3 || strings.HasPrefix(line, "#") {
			continue
		}
		hasAnswered = true
		if slices.Contains(own, words[1]+" "+words[2]) {
			l.HostKeys = append(l.HostKeys, strings.Join(words, " "))
		}
	}
	if l.HostKeys == nil {
		return hasAnswered
	}

	l.Sources, _ = net.DefaultResolver.LookupHost(ctx, l.Address)
	for _, address := range slices.Clone(l.Sources) {
		var dialer net.Dialer
		if conn, err := dialer.DialContext(ctx, "udp", net.JoinHostPort(address, strconv.Itoa(l.Port))); err == nil { // it sends nothing
			l.Sources = append(l.Sources, conn.LocalAddr().(*net.UDPAddr).IP.String())
			conn.Close()
		}
	}
	return true
}

// authorizeScript makes $2 the line for the key $1. It replaces only a line that has nothing but that key, or
// that it has written itself; one with other options stays.
const authorizeScript = `umask 077; mkdir -p ~/.ssh; touch ~/.ssh/authorized_keys; file=$(readlink -f ~/.ssh/authorized_keys)
grep -qxF -- "$2" "$file" && exit
cp -p "$file" "$file.ringside"
awk -v key="$1" -v line="$2" '
	$2 == key || ($1 ~ /^from="[^"]*"$/ && $3 == key && $4 == "ringside-serve") { next }
	!/^#/ && index($0, key) { edited = 1 }
	{ print }
	END { if (!edited) print line }' "$file" >"$file.ringside"
sync "$file.ringside"; mv -f "$file.ringside" "$file"`

// knownHostsScript adds the lines of its input that the file lacks.
const knownHostsScript = `umask 077; file=~/.ssh/known_hosts; touch "$file"; [ -z "$(tail -c 1 "$file")" ] || echo >>"$file"
while read -r line; do grep -qxF -- "$line" "$file" || echo "$line" >>"$file"; done`

// readPublicKey returns its type and its text.
func readPublicKey(ctx context.Context) (words []string, _ error) {
	text, err := serve.run(ctx, "", "ssh-keygen", "-y", "-P", "", "-f", keyFile)
	if words = strings.Fields(text); err != nil || len(words) < 2 {
		return nil, fmt.Errorf("cannot read the key %s: %w", keyFile, err)
	}
	return words[:2], nil
}

// authorize lets serve log in as one user of this machine.
func (x *installer) authorize(name string) func(context.Context, actions.Progress) error {
	return func(ctx context.Context, _ actions.Progress) error {
		key, err := readPublicKey(ctx)
		if err != nil {
			return err
		}

		sources := []string{"127.0.0.0/8", "::1"}
		var hostKeys []string
		for _, l := range x.Logins {
			if l.User == name {
				sources = append(sources, l.Sources...)
				hostKeys = append(hostKeys, l.HostKeys...)
			}
		}
		slices.Sort(sources)

		line := fmt.Sprintf(`from="%s" %s %s ringside-serve`, strings.Join(slices.Compact(sources), ","), key[0], key[1])
		if _, err := account(name).runScript(ctx, "", authorizeScript, key[1], line); err != nil {
			return err
		}
		_, err = serve.runScript(ctx, strings.Join(hostKeys, "\n")+"\n", knownHostsScript)
		return err
	}
}

// describeOthers returns what a person must do for the hosts that are not this machine.
func (x *installer) describeOthers(ctx context.Context) (lines []string, _ error) {
	if x.Others == nil {
		return nil, nil
	}
	key, err := readPublicKey(ctx)
	if err != nil {
		return nil, err
	}

	var names []string
	for _, l := range x.Others {
		names = append(names, sanitize.Line(l.String()))
	}
	return []string{
		"For " + fleet.Fold(names) + ", add this line to ~/.ssh/authorized_keys there, unless you have done so:",
		strings.Join(key, " ") + " ringside-serve",
		fmt.Sprintf("Then check each host's key once: sudo -u %s ssh -p %d %s true", fleet.ServeAccount, x.Others[0].Port, names[0]),
	}, nil
}
