package sandbox

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/secrets"
	"ringside/backends/build"
	"ringside/backends/cloud"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// Template returns the template with the given name.
func (s *Set) Template(name string) (fleet.Template, error) {
	var names []string
	for _, t := range fleet.Templates.Of(s.Fleet) {
		if t.Name == name {
			return t, nil
		}
		names = append(names, t.Name)
	}
	if names == nil {
		return fleet.Template{}, errors.New("there are no templates; add one under sandboxes: in ringside.yaml")
	}
	return fleet.Template{}, fmt.Errorf("unknown template %q; the fleet has %s", sanitize.Line(name), strings.Join(names, ", "))
}

// FindRepository returns that of the configuration's checkout, or "". A CI job may keep its configuration
// elsewhere, and runs in its own checkout.
func (s *Set) FindRepository(ctx context.Context, job string) string {
	if s.Fleet.File == "" {
		return ""
	}
	own := build.Checkout(filepath.Dir(s.Fleet.File)).Repository(ctx)
	if own == "" && job != "" {
		return build.Checkout(".").Repository(ctx)
	}
	return own
}

// Recipe is a template as resolved for one sandbox.
type Recipe struct {
	fleet.Template
	Version string         // changes with the settings of a Compose project
	Limit   int64          // memory limit; 0 if unlimited
	Makes   []string       // what it creates, such as "db (postgres:16)"
	Notes   []compose.Note // how it differs from what "docker compose up" would create

	Builder  *build.Builder // an engine's Build needs it
	Revision *Revision      // what an update changes; nil for a new sandbox

	project  *compose.Project
	userData string
	image    fleet.MachineImage

	dir         string // of the Compose file, without symbolic links
	definitions func() definitions
}

// Recipe reads the template of a lease.
func (s *Set) Recipe(ctx context.Context, l *Lease) (r Recipe, err error) {
	if r.Template, err = s.Template(l.Template); err != nil {
		return r, err
	}
	if r.Cloud != "" {
		return s.instance(r, l)
	}
	if r.project, err = compose.ReadProject(ctx, s.path(r.Compose), l.Name, l.Vars()); err != nil {
		return r, err
	}
	r.Notes, r.Version = r.project.Notes, r.project.Version
	r.prepareDefinitions(s.path(r.Compose))
	for _, m := range r.project.Members {
		if m.Supply.Build != nil && m.Supply.Image == "" {
			if _, err := exec.LookPath("docker"); err != nil {
				return r, fmt.Errorf("template %s builds the image of %s, but docker is not installed on this machine: install its command-line client", r.Name, sanitize.Line(m.Service))
			}
		}
		r.Limit += m.Host.Memory
		r.Makes = append(r.Makes, sanitize.Line(m.Service+" ("+cmp.Or(m.Supply.Image, "built")+")"))
	}
	if slices.ContainsFunc(r.project.Members, func(m compose.Member) bool { return m.Host.Memory == 0 }) {
		r.Limit = 0
	}
	return r, nil
}

// Members returns the containers that are made from r.
func (r Recipe) Members() []compose.Member {
	if r.project == nil {
		return nil
	}
	return r.project.Members
}

// Unused returns the lease's variables that its template does not use.
func (s *Set) Unused(r Recipe, l *Lease) (names []string) {
	uses := r.project.Uses
	if r.project == nil {
		t, _ := s.Template(r.Name)                  // r has its variables filled in
		text, _ := ownfile.Read(s.path(t.UserData)) // Recipe reports a missing file
		words := notInVariable.Split(t.Image+" "+string(text), -1)
		uses = func(name string) bool { return slices.Contains(words, name) }
	}
	for word := range strings.FieldsSeq(l.Set) {
		if name, _, _ := strings.Cut(word, "="); !uses(name) {
			names = append(names, name)
		}
	}
	return names
}

var notInVariable = lazyregexp.New(`\W+`)

// instance completes an instance's recipe. Only the lease's variables are substituted, so a
// script in the user data keeps its own variables.
func (s *Set) instance(r Recipe, l *Lease) (Recipe, error) {
	if c, known := s.Cloud(r.Cloud); known && c.Kind == cloud.KVM && r.HasLaunchOptions() {
		return r, fmt.Errorf("template %s: KVM has no security_groups, key_pair or disk_gb; put a key into user_data", r.Name)
	}

	var pairs []string
	for name, value := range l.Vars() {
		pairs = append(pairs, "${"+name+"}", value)
	}
	fill := strings.NewReplacer(pairs...).Replace
	if r.UserData != "" {
		text, err := ownfile.Read(s.path(r.UserData))
		if err != nil {
			return r, fmt.Errorf("cannot read the user data of template %s: %w", r.Name, err)
		}
		r.userData = fill(string(text))
	}
	if r.Image = fill(r.Image); strings.Contains(r.Image, "${") {
		return r, fmt.Errorf("template %s %w for its image %s: use --set", r.Name, compose.ErrUnset, r.Image)
	}
	r.image.Ref = r.Image
	if name, ok := strings.CutPrefix(r.Image, "build:"); ok {
		clouds := fleet.Clouds.Of(s.Fleet)
		i := slices.IndexFunc(clouds, func(c fleet.Cloud) bool { return c.Name == r.Cloud })
		if i < 0 {
			return r, Nowhere(r.Template)
		}
		var err error
		if r.image, err = s.BuiltImage(name, clouds[i]); err != nil {
			return r, fmt.Errorf("template %s has no image: %w", r.Name, err)
		}
		r.Image = r.image.Ref
	}
	r.Limit, _ = fleet.ParseBytes(r.Memory, false) // 0 if there is no limit
	r.Makes = []string{"an instance (" + r.Image + ", " + r.Size + ")"}
	return r, nil
}

// NewLease returns a lease with a new ID and a template's terms.
func NewLease(t fleet.Template, now time.Time) Lease {
	span := func(text string) time.Duration {
		d, _ := fleet.ParseLifetime(cmp.Or(text, "1d")) // validated when the file was read
		return d
	}
	id := make([]byte, 6)
	rand.Read(id)
	now = now.Truncate(time.Second)
	return Lease{Price: float64(t.Price), ID: hex.EncodeToString(id), Template: t.Name, Created: now, Awake: now, Ends: now.Add(span(t.Keep)), Warn: span(t.Warn), Grace: span(t.Grace)}
}

var notInName = lazyregexp.New(`[^a-z0-9]+`)

// NameFrom builds a sandbox name from words. If it has to replace anything other than dots,
// as in a version number, it appends a hash so that different jobs get different names.
func NameFrom(words ...string) string {
	whole := strings.Join(words, "-")
	name := strings.Trim(notInName.ReplaceAllString(strings.ToLower(whole), "-"), "-")
	if name == strings.ReplaceAll(whole, ".", "-") && validName.MatchString(name) {
		return name
	}
	sum := sha256.Sum256([]byte(whole))
	return strings.TrimPrefix(strings.TrimRight(name[:min(len(name), 39)], "-")+"-"+hex.EncodeToString(sum[:4]), "-")
}

// CheckName rejects a name that engines or Compose would not accept.
func CheckName(name string) error {
	if !validName.MatchString(name) {
		return errors.New("use up to 48 lowercase letters, digits and hyphens")
	}
	return nil
}

var assignment = lazyregexp.New(`^[A-Za-z_][A-Za-z0-9_]*=`)

// CheckSet rejects variables that are malformed or hold secrets, since the lease is public.
func CheckSet(set string) error {
	for word := range strings.FieldsSeq(set) {
		name, value, _ := strings.Cut(word, "=")
		if !assignment.MatchString(word) {
			return errors.New("expected NAME=VALUE, without spaces")
		}
		if strings.Contains(redact.Value(name, value, true), secrets.Masked) {
			return fmt.Errorf("%s looks like a secret, and anyone can read a sandbox's settings; put it in the environment instead", name)
		}
	}
	return nil
}

// Check reads a template as if for a new sandbox, and describes it.
func (s *Set) Check(ctx context.Context, t fleet.Template) (string, error) {
	if !slices.ContainsFunc(s.Providers, func(p Provider) bool { return p.Takes(t) }) {
		return "", Nowhere(t)
	}
	r, err := s.Recipe(ctx, &Lease{Name: "check", Template: t.Name})
	for _, m := range r.Members() {
		if isBuilt := m.Supply.Build != nil && m.Supply.Image == ""; isBuilt && err == nil {
			err = build.CheckClient(ctx, *m.Supply.Build)
		}
	}
	return strings.Join(r.Makes, ", "), err
}

// Nowhere returns the error for a template that no place accepts.
func Nowhere(t fleet.Template) error {
	if t.Cloud != "" {
		return fmt.Errorf("template %s uses the cloud %s, which is not under clouds: in ringside.yaml", t.Name, t.Cloud)
	}
	return fmt.Errorf("template %s has no engine to run on; production engines are used only if its \"engines\" lists them", t.Name)
}
