package changes

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/ssh/change"
	"ringside/backends/ssh/survey"
)

// testWrittenFiles has daemons test the configuration files that a change has written and that nothing has
// loaded. It returns the files that no test has read, or an error if a daemon could not start with its own.
func (x *hostStep) testWrittenFiles(ctx context.Context, effects []change.Effect, facts *survey.Facts) (untested []string, _ error) {
	listed := x.store.Units[x.name()]
	untested = listUnloadedFiles(effects, listed)
	if untested == nil {
		return nil, nil
	}

	for _, u := range withRunningDaemons(listed, facts) {
		isItsOwn := func(file string) bool { return isConfigOf(u, file) }
		if !slices.ContainsFunc(untested, isItsOwn) {
			continue
		}

		limited, cancel := context.WithTimeout(ctx, callLimit)
		test, err := x.set.hosts[x.name()].TestConfig(limited, u, x.set.usesSudo(x.run.Host.Spec()))
		cancel()
		switch {
		case err != nil, test.Command == "", test.Untested != "": // the verdict names its files
		case test.Complaint != "":
			return nil, fmt.Errorf("%s could not start with its new configuration; %s says: %s", u.Name, test.Command, test.Complaint)
		default:
			untested = slices.DeleteFunc(untested, isItsOwn)
		}
	}
	return untested, nil
}

// withRunningDaemons returns the listed units and the other daemons. It ignores Service.Listed, since a
// step reads the daemons of its preview as if they were listed.
func withRunningDaemons(listed []fleet.Unit, facts *survey.Facts) []fleet.Unit {
	units := slices.Clone(listed)
	for _, s := range facts.Services.Items {
		isListed := slices.ContainsFunc(listed, func(u fleet.Unit) bool { return u.Is(s.Name) })
		if s.Runs() && !isListed {
			units = append(units, fleet.UnitNamed(nil, s.Name))
		}
	}
	return units
}

func isConfigOf(u fleet.Unit, file string) bool {
	isListed := change.Effect{Kind: change.File, Name: file}.On(u, change.File)
	return isListed || survey.ReadsConfig(u.Systemd, file)
}

// listUnloadedFiles returns the configuration files among a host's effects, except those of the daemons that
// the effects start, restart or reload.
func listUnloadedFiles(effects []change.Effect, listed []fleet.Unit) (files []string) {
	for _, e := range effects {
		isInEtc := strings.HasPrefix(e.Name, "/etc/") || strings.HasPrefix(e.Name, "/usr/local/etc/")
		isConfig := isInEtc || slices.ContainsFunc(listed, func(u fleet.Unit) bool { return e.On(u, change.File) })
		isOwnFile := e.Kind == change.File && e.Host == "" && !e.Bare
		if !isOwnFile || !isConfig || slices.Contains(files, e.Name) {
			continue
		}

		if !slices.ContainsFunc(effects, func(other change.Effect) bool { return loads(other, e.Name, listed) }) {
			files = append(files, e.Name)
		}
	}
	return files
}

// loads reports whether an effect makes a daemon read a file: one of its own, or one that has its name in the path.
func loads(e change.Effect, file string, listed []fleet.Unit) bool {
	if e.Host != "" || e.Name == "" || (e.Kind != change.Start && e.Kind != change.Restart) {
		return false
	}

	name := strings.TrimSuffix(e.Name, ".service")
	stem := name[:strings.IndexAny(name+"-", "-@")]
	return isConfigOf(fleet.UnitNamed(listed, name), file) || strings.Contains(file, "/"+stem)
}

func describeUntested(files []string) string {
	return "Not checked: " + human.Few(files, 8) + ", which no test has read."
}
