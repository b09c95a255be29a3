package swift

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/swift/ring"
)

// Recipient is a host that needs the rings. Those of a lower Role get them first.
type Recipient struct {
	Host     string `json:"Host"`
	Dir      string `json:"Dir"`
	Role     Role   `json:"Role"`
	Optional bool   `json:"Optional,omitempty"` // a push tries it, but goes on without it
}

// Role is what a Recipient does with the rings. Its values are stored.
type Role int

const (
	keepsBuilders Role = iota
	joins              // whatever rings it has are replaced
	stores
	proxies
	holds // it is neither a node nor a listed proxy
)

// ListRecipients returns the nodes and proxies, without the dead nodes that leave. Those that are
// down are Optional.
func (c *Cluster) ListRecipients(l *Outlook, leaves func(*NodeView) bool) ([]Recipient, error) {
	var all []Recipient
	add := func(label string, r Recipient) error {
		if h, _ := c.fleet.Host(r.Host); h.SSH == nil {
			return fmt.Errorf("%s cannot get the rings: give its host an ssh: login, and ip: with this address", label)
		}
		if !slices.ContainsFunc(all, func(other Recipient) bool { return other.Host == r.Host }) {
			all = append(all, r)
		}
		return nil
	}

	for _, n := range slices.Concat(l.Now.Nodes, l.After.Nodes) {
		if n.State == Down && leaves(n) {
			continue
		}
		r := Recipient{Host: n.Host, Dir: n.ringDir(), Role: stores, Optional: n.State == Down}
		if _, known := l.Now.Node(n.Name); !known {
			r.Role = joins
		}
		if err := add(n.Label(), r); err != nil {
			return nil, err
		}
	}

	for i, p := range l.Now.Proxies {
		r := Recipient{Host: c.findProxyHost(c.spec.Proxies[i]), Dir: defaultRingDir, Role: proxies, Optional: p.State == Down}
		if err := add(ProxyMember+p.Address, r); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (c *Cluster) findProxyHost(proxy string) string {
	address, err := url.Parse(proxy)
	if err != nil {
		return ""
	}
	return c.fleet.Addresses()[ring.Canonical(address.Hostname())]
}

func (n *NodeView) ringDir() string {
	if n.Facts == nil {
		return defaultRingDir
	}
	return cmp.Or(n.Facts.RingDir, defaultRingDir)
}

// Shipment replaces one set of rings and builders with another.
type Shipment struct {
	Old, New RingFiles   `json:"-"` // with the same names
	To       []Recipient `json:"To"`
	Built    time.Time   `json:"Built"` // names the builder's backups

	Older  map[string][]string `json:"-"` // by file name: the checksums of earlier files, which are replaced too
	Missed func(host string)   `json:"-"` // hears of the Optional recipients that failed; may be nil
}

// checkFiles takes a directory, one to prefer, what to tolerate there, the backups' prefix, and
// NAME:OLD...:NEW for each file.
const checkFiles = `set -e
fail() { echo "$*" >&2; exit 1; }
sum() { md5sum <"$1" | cut -c1-32; }
dir=$1 tolerated=$3 backup=$4
[ ! -d "$2" ] || dir=$2
[ -d "$dir" ] || fail "the login sees no ${2:-$dir}: set the cluster's ring_dir to where this host keeps the rings"
shift 4
command -v md5sum >/dev/null && command -v tar >/dev/null || fail "md5sum or tar is missing"
cd -- "$dir" && [ -w . ] || fail "cannot write to $dir: use another login, or set sudo: true"
check() {
	for file; do
		name=${file%%:*}
		[ ! -L "$name" ] || fail "$dir/$name is a link, so something else delivers the rings"
		if [ ! -e "$name" ]; then
			[ "$tolerated" != nothing ] || fail "$dir/$name is missing"
		elif [ "$tolerated" != anything ]; then
			case $file: in *":$(sum "$name"):"*) ;; *) fail "somebody else has changed $dir/$name" ;; esac
		fi
	done
}
check "$@"
if [ "$(id -u)" != 0 ] && [ -n "$(find ./*.ring.gz ! -user "$(id -u)" ! -user 0 ! -perm -004 2>/dev/null)" ]; then
	fail "the rings in $dir would lose their owner, and Swift could not read them: set sudo: true"
fi
echo ringside:
`

// replaceFiles renames nothing until all files are whole. Each keeps its owner and mode, and gets the new
// modification time that makes Swift load it. A file without any backup gets one first, from which others learn what moves.
const replaceFiles = checkFiles + `stage=$(mktemp -d .ringside.XXXXXX)
trap 'rm -rf "$stage"' EXIT
trap 'exit 1' HUP INT TERM PIPE
tar -xmf - -C "$stage"
umask 022
changed=
for file; do
	name=${file%%:*} new=${file##*:}
	if [ -e "$name" ]; then
		[ "$(sum "$name")" != "$new" ] || continue
		cp -p "$name" "$stage/$name.new"
	fi
	cat "$stage/$name" >"$stage/$name.new"
	[ "$(sum "$stage/$name.new")" = "$new" ] || fail "$name arrived damaged"
	sync "$stage/$name.new"
	if [ -n "$backup" ]; then
		[ -d backups ] || { mkdir backups; chown --reference=. backups 2>/dev/null || true; }
		ls backups/*."$name" >/dev/null 2>&1 || cp -p "$name" "backups/$((backup - 1)).$name"
		cp -p "$stage/$name.new" "backups/$backup.$name"
	fi
	changed="$changed $name"
done
check "$@"
for name in $changed; do mv -f "$stage/$name.new" "$name"; done`

const shipmentLimit = 10 * time.Minute // for one host

// CheckShipment changes nothing. It fails if a host could not take the files, or has others than expected.
func (c *Cluster) CheckShipment(ctx context.Context, s Shipment) error {
	s.To = slices.DeleteFunc(slices.Clone(s.To), func(r Recipient) bool { return r.Optional })
	return c.visitRecipients(ctx, s, ssh.Script{Name: "check-rings", Text: checkFiles}, nil)
}

// Deliver saves the builders, and then pushes the rings. It can be repeated. A node that fails does not
// keep them from the others, since nodes with different rings hand partitions back and forth.
func (c *Cluster) Deliver(ctx context.Context, s Shipment) error {
	archives := map[Role][]byte{}
	for _, role := range []Role{keepsBuilders, joins, stores, proxies, holds} {
		var archive bytes.Buffer
		if err := s.pack(&archive, role); err != nil {
			return err
		}
		archives[role] = archive.Bytes()
	}
	return c.visitRecipients(ctx, s, ssh.Script{Name: "push-rings", Text: replaceFiles}, archives)
}

func (s Shipment) listFiles(role Role) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.New)), func(name string) bool { return role != keepsBuilders && !isRing(name) })
}

func (s Shipment) pack(to io.Writer, role Role) error {
	archive := tar.NewWriter(to)
	for _, name := range s.listFiles(role) {
		if err := archive.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(s.New[name]))}); err != nil {
			return err
		}
		if _, err := archive.Write(s.New[name]); err != nil {
			return err
		}
	}
	return archive.Close()
}

// listArguments returns those of checkFiles that follow the directories.
func (s Shipment) listArguments(role Role) []string {
	args := []string{"nothing", ""}
	switch role {
	case keepsBuilders:
		args[1] = fmt.Sprint(s.Built.Unix())
	case joins, holds:
		args[0] = "anything"
	case stores:
		args[0] = "gaps"
	}

	for _, name := range s.listFiles(role) {
		words := slices.Concat([]string{name}, s.Older[name], []string{s.Old.Sum(name), s.New.Sum(name)})
		args = append(args, strings.Join(words, ":"))
	}
	return args
}

func (c *Cluster) visitRecipients(ctx context.Context, s Shipment, script ssh.Script, inputs map[Role][]byte) error {
	visit := func(r Recipient, args []string) (err error) {
		ctx, cancel := context.WithTimeout(ctx, shipmentLimit)
		defer cancel()

		own := script
		own.Args = append([]string{r.Dir, c.spec.RingDir}, args...)
		own.Input = bytes.NewReader(inputs[r.Role])
		switch {
		case r.Role == keepsBuilders:
			own.Args[1] = ""
			_, err = c.runBesideBuilders(ctx, own)
		case c.shell == nil:
			err = errNoSSH
		default:
			_, err = c.shell(ctx, r.Host, own)
		}
		return err
	}
	if err := visit(Recipient{Dir: c.spec.Rings.Path, Role: keepsBuilders}, s.listArguments(keepsBuilders)); err != nil {
		return err
	}

	failures := make([]string, len(s.To))
	for _, role := range []Role{joins, stores, proxies, holds} {
		args := s.listArguments(role)
		safe.Each(c.Name()+" rings", s.To, maxInspected, func(i int, r Recipient) {
			if r.Role != role {
				return
			}
			if err := visit(r, args); err != nil {
				failures[i] = r.Host + ": " + fleet.Reason(err)
			}
		})
	}

	for i, r := range s.To {
		if r.Optional && failures[i] != "" {
			failures[i] = ""
			if s.Missed != nil {
				s.Missed(r.Host)
			}
		}
	}
	if failures = slices.DeleteFunc(failures, func(text string) bool { return text == "" }); len(failures) > 0 {
		return errors.New(human.Few(failures, 3))
	}
	return nil
}

// rsyncScript lists another node's modules, on the port that this node's replicators use.
const rsyncScript = `[ ! -d "$3" ] || set -- "$3" "$2"
port=$(cat "$1"/*-server.conf "$1"/*-server/*.conf "$1"/*-server.conf.d/*.conf 2>/dev/null |
	sed -n 's|^rsync_module *= *rsync://[^/]*:\([0-9]*\)/.*|\1|p' | head -n 1)
rsync --contimeout=15 --timeout=15 "rsync://$2:${port:-873}/" >/dev/null && echo ringside:`

// ReachRsync checks that a node can connect to the rsyncd at an address.
func (c *Cluster) ReachRsync(ctx context.Context, from *NodeView, address string) error {
	if c.shell == nil {
		return errNoSSH
	}
	ctx, cancel := context.WithTimeout(ctx, remoteLimit)
	defer cancel()

	if strings.Contains(address, ":") {
		address = "[" + address + "]"
	}
	_, err := c.shell(ctx, from.Host, ssh.Script{Name: "reach-rsync", Text: rsyncScript, Args: []string{from.ringDir(), address, c.spec.RingDir}})
	return err
}
