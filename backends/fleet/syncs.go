package fleet

import (
	"slices"
	"strings"
	"time"

	"ringside/backends/base/match"
)

// Sync mirrors images from one registry to another.
type Sync struct {
	Name         string
	Environment  string   // environment of the target registry
	From, To     string   // registry names
	Repositories []string // patterns; see package match
	Tags         []string // patterns; nil for all
	Rename       []Rename
	Accept       []string `json:"-"` // the keys of the warnings that serve passes
	Platforms    []string // "linux/amd64"; nil for all
	DeleteExtra  int      // maximum number of tags to delete at a time; 0 disables deletion
	Every        time.Duration
	Schedule     string // crontab expression; if neither this nor Every is set, the sync runs on demand
	Bandwidth    int64  // bytes per second; 0 means unlimited
	Referrers    bool   // also copy signatures and other referrers
	Origin       string
	Where        Position
}

// Rename maps source repositories to different names at the target. Either both names end in
// * or neither does.
type Rename struct{ From, To string }

// Sync returns the sync with the given name.
func (f *Fleet) Sync(name string) (Sync, bool) {
	for _, s := range f.Syncs {
		if s.Name == name {
			return s, true
		}
	}
	return Sync{}, false
}

// TargetName returns a source repository's name at the target.
func (s Sync) TargetName(repository string) string {
	for _, r := range s.Rename {
		if from, wild := strings.CutSuffix(r.From, "*"); wild {
			if rest, ok := strings.CutPrefix(repository, from); ok {
				return strings.TrimSuffix(r.To, "*") + rest
			}
		} else if r.From == repository {
			return r.To
		}
	}
	return repository
}

// SourceName is the inverse of TargetName. ok is false if no source repository maps to the
// name.
func (s Sync) SourceName(repository string) (name string, ok bool) {
	for _, r := range s.Rename {
		name = r.From
		if to, wild := strings.CutSuffix(r.To, "*"); wild {
			name = strings.TrimSuffix(r.From, "*") + strings.TrimPrefix(repository, to)
		}
		if s.TargetName(name) == repository {
			return name, true
		}
	}
	return repository, s.TargetName(repository) == repository
}

func (d *decoder) syncs(v *value) {
	names := map[string]Position{}
	for _, s := range v.list() {
		if s == nil {
			continue
		}
		out := Sync{
			Name: s.str("name"), From: d.registryRef(s.get("from")), To: d.registryRef(s.get("to")), Platforms: s.get("platforms").texts(),
			Every: d.duration(s.get("every"), time.Minute, 31*24*time.Hour), Schedule: s.str("schedule"), Bandwidth: d.amount(s.get("bandwidth"), true),
			DeleteExtra: s.get("delete_extra").number("max"), Referrers: s.get("referrers") == nil || s.true("referrers"),
			Accept: s.get("accept").texts(), Origin: d.origin(s.at), Where: s.at,
		}
		if first, twice := names[out.Name]; twice && out.Name != "" {
			d.add(s.get("name").at, "", "sync %q is already defined on %s", out.Name, d.line(first))
		}
		names[out.Name] = s.at
		out.Repositories = d.patterns(s.get("repositories"), "repository", match.ParseRepository)
		out.Tags = d.patterns(s.get("tags"), "tag", match.ParseTag)
		d.renames(s.get("rename"), &out)
		if out.Schedule != "" && d.checkSchedule(s.get("schedule")) && out.Every > 0 {
			d.add(s.get("schedule").at, "", "set either every or schedule, not both")
		}
		if i := slices.IndexFunc(d.fleet.Registries, func(r Registry) bool { return r.Name == out.To }); i >= 0 {
			out.Environment = d.fleet.Registries[i].Environment
		}
		if out.From == out.To && out.From != "" && out.Rename == nil {
			d.add(s.get("to").at, "use rename to give the copies different names", "from and to are the same registry")
		}
		d.fleet.Syncs = append(d.fleet.Syncs, out)
	}
}

func (d *decoder) registryRef(v *value) string {
	if v == nil {
		return ""
	}
	if _, ok := d.fleet.Registry(v.text); !ok {
		known := func(yield func(string) bool) {
			for _, r := range d.fleet.Registries {
				if !yield(r.Name) {
					return
				}
			}
		}
		d.none(v.at, `registries are defined under "registries:"`, "registry", v.text, known)
	}
	return v.text
}

// patterns validates the patterns and returns them as written.
func (d *decoder) patterns(v *value, what string, parse func(string) (match.Pattern, error)) (out []string) {
	for _, w := range v.list() {
		if w == nil {
			continue
		}
		if _, err := parse(w.text); err != nil {
			d.bad(w.at, "", what+" pattern", err)
			continue
		}
		out = append(out, w.text)
	}
	return out
}

func (d *decoder) renames(v *value, s *Sync) {
	if v == nil {
		return
	}
	for i, k := range v.keys {
		to := v.items[i]
		if to == nil {
			continue
		}
		if strings.HasSuffix(k.name, "*") != strings.HasSuffix(to.text, "*") {
			d.add(to.at, `"team/*": "mirror/*"`, "both names must end in *, or neither")
			continue
		}
		s.Rename = append(s.Rename, Rename{k.name, to.text})
	}
}

var (
	repositoriesSyntax = written(`^[a-z0-9._/*-]+$`, "a repository, or a prefix ending in *")
	platformSyntax     = written(`^[a-z0-9]+/[a-z0-9]+(/[a-z0-9]+)?$`, "a platform such as linux/amd64 or linux/arm/v7")
	scheduleSyntax     = written(`^[^ ]+( +[^ ]+){4}$`, `five crontab fields, such as "15 1 * * *"`)
)

var syncShape = &shape{kind: kindObject, doc: "Copies images from one registry to another.", fields: []field{
	{name: "name", required: true, shape: &shape{kind: kindText, syntax: nameSyntax, max: maxName, doc: "Name of the sync in Ringside."}},
	{name: "from", required: true, shape: &shape{kind: kindText, max: maxName, doc: "Name of the source registry."}},
	{name: "to", required: true, shape: &shape{kind: kindText, max: maxName, doc: "Name of the target registry."}},
	{name: "repositories", required: true, shape: &shape{kind: kindTexts, min: 1,
		doc: "Repositories by name, wildcard or /regular expression/: team/web, team/* (one level), team/** (all levels). A leading ! excludes."}},
	{name: "tags", shape: &shape{kind: kindTexts, min: 1,
		doc: `Tags by name, wildcard, version range (">=1.2 <2", "^1.4") or /regular expression/. A leading ! excludes. Default: all.`}},
	{name: "rename", shape: &shape{kind: kindDict, names: repositoriesSyntax, of: &shape{kind: kindText, syntax: repositoriesSyntax, doc: "Name at the target."},
		doc: `Rename repositories at the target: {"team/*": "mirror/team/*"}.`}},
	{name: "platforms", shape: &shape{kind: kindList, min: 1, of: &shape{kind: kindText, syntax: platformSyntax, doc: "Platform: os/architecture."},
		doc: "Copy only these platforms of multi-platform images. The digest stays the same, so the target must accept incomplete indexes."}},
	{name: "accept", shape: warningKeys("Warnings that serve accepts. Without overwrite/newer, it skips a tag whose image is newer at the target.")},
	{name: "delete_extra", shape: &shape{kind: kindObject, doc: "Delete target tags that the source no longer has. Default: off.", fields: []field{
		{name: "max", required: true, shape: &shape{kind: kindNumber, min: 1, max: 1000, doc: "Safety limit: if more tags than this would be deleted, none are."}},
	}}},
	{name: "every", shape: &shape{kind: kindText, syntax: timeSyntax, max: 32, doc: `How often "ringside sync run --watch" copies missing tags.`}},
	{name: "schedule", shape: &shape{kind: kindText, syntax: scheduleSyntax, max: 100,
		doc: "When to copy, as a crontab expression in local time. Without every or schedule, the sync runs only on demand."}},
	{name: "bandwidth", shape: &shape{kind: kindText, max: 20, syntax: rateSyntax, doc: "Maximum transfer rate of this sync, such as 20MB/s."}},
	{name: "referrers", shape: yes("Also copy signatures, attestations and other referrers. Default: true.")},
}}
