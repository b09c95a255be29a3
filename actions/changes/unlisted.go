package changes

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/fleet"
	"ringside/backends/ssh/change"
	"ringside/backends/ssh/survey"
)

// unlistedDaemons returns the running daemons that have no entry under "units:".
func unlistedDaemons(facts *survey.Facts) (names []string) {
	for _, s := range facts.Services.Items {
		if s.Listed == "" && s.Nature == survey.Daemon && s.Runs() {
			names = append(names, s.Name)
		}
	}
	return names
}

// unitFiles has the files of units that "units:" does not list, by unit.
type unitFiles map[string][]string

var otherUnitType = lazyregexp.New(`\.(socket|timer|path|mount|automount|target|swap|slice)$`)

// findUnlisted returns the services that effects act on and that are not listed. The effects supply
// their files too: those that have the service's name in their path, or else all.
func findUnlisted(effects []change.Effect, listed []fleet.Unit) unitFiles {
	var files, services []string
	for _, e := range effects {
		switch {
		case e.Host != "":
		case e.Kind == change.File && !e.Bare:
			if files = append(files, e.Name); strings.HasPrefix(e.Name, "/etc/nginx/") { // a command may reload it
				services = append(services, "nginx")
			}
		case (e.Kind == change.Start || takesDown(e)) && e.Name != "" && !otherUnitType.MatchString(e.Name):
			services = append(services, strings.TrimSuffix(e.Name, ".service"))
		}
	}

	found := unitFiles{}
	for _, name := range services {
		if _, seen := found[name]; seen || slices.ContainsFunc(listed, func(u fleet.Unit) bool { return u.Is(name) }) {
			continue
		}

		stem := name[:strings.IndexAny(name+"-", "-@")]
		switch own := slices.DeleteFunc(slices.Clone(files), func(file string) bool { return !strings.Contains(file, stem) }); {
		case len(own) > 0:
			found[name] = own
		case files == nil && name == "nginx":
			found[name] = []string{"/etc/nginx/*.conf", "/etc/nginx/*/*"}
		default:
			found[name] = files
		}
	}
	return found
}

// withFilesOf completes the listed units that effects act on, and whose "files:" has none of the changed ones.
// Otherwise such a daemon would seem to have loaded what a rollback restores.
func withFilesOf(effects []change.Effect, listed []fleet.Unit) []fleet.Unit {
	listed = slices.Clone(listed)
	for name, changed := range findUnlisted(effects, nil) {
		isChanged := func(pattern string) bool {
			return slices.ContainsFunc(changed, func(file string) bool {
				matches, _ := path.Match(pattern, file)
				return matches
			})
		}
		for i, u := range listed {
			if u.Is(name) && !slices.ContainsFunc(u.Files, isChanged) {
				listed[i].Workers = u.Workers || (u.Is("nginx") && u.Files == nil)
				listed[i].Files = slices.Concat(u.Files, changed)
			}
		}
	}
	return listed
}

// units returns them as "units:" would list them.
func (f unitFiles) units() (units []fleet.Unit) {
	for _, name := range slices.Sorted(maps.Keys(f)) {
		u := fleet.UnitNamed(nil, name)
		u.Files, u.Workers = f[name], u.Is("nginx")
		units = append(units, u)
	}
	return units
}

// with returns the units of both, with the files of both.
func (f unitFiles) with(others unitFiles) unitFiles {
	both := unitFiles{}
	maps.Copy(both, f)
	for name, files := range others {
		both[name] = slices.Compact(slices.Sorted(slices.Values(slices.Concat(f[name], files))))
	}
	return both
}

// only returns the units that have one of the names.
func (f unitFiles) only(names []string) unitFiles {
	kept := maps.Clone(f)
	maps.DeleteFunc(kept, func(name string, _ []string) bool { return !slices.Contains(names, name) })
	return kept
}

// units returns those that the step looks at: the listed ones, those of its preview, and those on hold.
func (x *hostStep) units(holds change.Holds, more unitFiles) []fleet.Unit {
	listed := x.store.Units[x.name()]
	if x.isUndoing {
		listed = withFilesOf(x.effects, listed)
	}
	return holds.WithUnlisted(x.name(), slices.Concat(listed, x.unlisted().with(more).units()))
}

func (x *hostStep) unlisted() unitFiles { return findUnlisted(x.effects, x.store.Units[x.name()]) }

// noteStoppedUnlisted reads the unlisted services that a change reloads, since a tool starts them if they are stopped.
func (s *Set) noteStoppedUnlisted(ctx context.Context, b *change.Store, host string, p *change.Preview) error {
	reloads := slices.DeleteFunc(slices.Clone(p.Effects), func(e change.Effect) bool { return !e.Reload || e.New })
	units := findUnlisted(reloads, b.Units[host]).units()
	if len(units) == 0 || p.Units == nil {
		return nil
	}

	facts, err := s.readUnits(ctx, host, units)
	if err != nil {
		return err
	}
	for _, u := range facts.Units {
		if u.State == survey.Stopped {
			p.Units[u.Name] = u.State
		}
	}
	return nil
}
