package ring

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Kind is the type of data that a ring is used for.
type Kind string

// Kinds of rings.
const (
	Account   Kind = "account"
	Container Kind = "container"
	Object    Kind = "object"
)

// Named is a ring together with its name and its policy from swift.conf.
type Named struct {
	*Ring
	Name   string // "account", "container", "object", "object-1"
	Kind   Kind
	Policy Policy // object rings only
	// Assumed is true if swift.conf does not define the policy, in which case the ring is
	// treated as replicated.
	Assumed bool
}

// Title returns the ring's display name: its policy's name, or a name such as "account".
func (n Named) Title() string {
	if n.Kind == Object && n.Policy.Name != "" {
		return n.Policy.Name
	}
	return n.Name
}

// Quorum returns the quorum of the ring's policy.
func (n Named) Quorum() Quorum { return n.Policy.Quorum }

// Dir is the contents of a directory such as /etc/swift.
type Dir struct {
	Path    string
	Conf    *Conf // nil if there is no swift.conf
	Rings   []Named
	Notices []string // warnings
}

// LoadDir reads the rings in dir and the policies in conf, which defaults to the swift.conf
// in dir. It is an error if there are no rings or any ring is unreadable, because a partial
// cluster gives wrong answers. Whatever could be read is returned along with the error.
func LoadDir(dir, conf string) (*Dir, error) {
	out := &Dir{Path: dir}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	switch {
	case conf != "":
		out.Conf, err = LoadConf(conf)
	default:
		out.Conf, err = LoadConf(filepath.Join(dir, "swift.conf"))
		if errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
	}
	if err != nil {
		return nil, err
	}
	var errs []error
	for _, e := range entries {
		name, is := strings.CutSuffix(e.Name(), ".ring.gz")
		if !is || !ringNames.MatchString(name) {
			continue
		}
		r, err := Load(filepath.Join(dir, e.Name()))
		if err != nil {
			errs = append(errs, err)
			continue
		}
		switch n, err := Name(r, name, out.Conf); {
		case errors.Is(err, errNoPolicy):
			out.Notices = append(out.Notices, fmt.Sprintf("%v: skipped", err))
		case err != nil:
			errs = append(errs, err)
		default:
			out.Rings = append(out.Rings, n)
		}
	}
	slices.SortStableFunc(out.Rings, func(a, b Named) int { return a.order() - b.order() })
	out.tell()
	err = errors.Join(errs...)
	if err == nil && len(out.Rings) == 0 {
		err = fmt.Errorf("%s contains no rings; expected account.ring.gz, container.ring.gz, object.ring.gz, object-N.ring.gz", dir)
	}
	return out, err
}

// order sorts account first, then container, then object rings by policy.
func (n Named) order() int {
	return slices.Index([]Kind{Account, Container, Object}, n.Kind)*1_000_000 + n.Policy.Index
}

// errNoPolicy means that an object ring's policy is not in swift.conf.
var errNoPolicy = errors.New("no matching storage policy")

var ringNames = regexp.MustCompile(`^(account|container|object|object-([1-9][0-9]*))$`)

// Name attaches a name to r, along with its policy from conf. If conf is nil, object rings
// are assumed to be replicated. An unrecognized name is treated as an object ring with no
// policy.
func Name(r *Ring, name string, conf *Conf) (Named, error) {
	n := Named{Ring: r, Name: name, Kind: Object, Assumed: true}
	m := ringNames.FindStringSubmatch(name)
	switch {
	case m == nil:
		return n, nil
	case name == string(Account) || name == string(Container):
		n.Kind, n.Assumed = Kind(name), false
		return n, nil
	}
	n.Policy.Index, _ = strconv.Atoi(m[2])
	if conf == nil {
		return n, nil
	}
	i := slices.IndexFunc(conf.Policies, func(p Policy) bool { return p.Index == n.Policy.Index })
	if i < 0 {
		return n, fmt.Errorf("%s: %w in %s", r.file.Name, errNoPolicy, conf.File)
	}
	n.Policy, n.Assumed = conf.Policies[i], false
	if want := n.Quorum().Replicas(); want > 0 && r.Replicas() != float64(want) {
		return n, fmt.Errorf("%s has %g replicas, but policy %s (%s) needs exactly %d: Swift refuses this ring", r.file.Name, r.Replicas(), n.Policy.Name, n.Quorum(), want)
	}
	return n, nil
}

// tell collects the directory's warnings.
func (d *Dir) tell() {
	if d.Conf == nil {
		d.Notices = append(d.Notices, fmt.Sprintf("%s has no swift.conf: object rings are assumed to be replicated, and paths cannot be located", d.Path))
		return
	}
	d.Notices = append(d.Notices, d.Conf.Notices...)
	for _, p := range d.Conf.Policies {
		if !slices.ContainsFunc(d.Rings, func(n Named) bool { return n.Name == p.RingName() }) {
			d.Notices = append(d.Notices, fmt.Sprintf("policy %s has no ring in %s", p.Name, d.Path))
		}
	}
}
