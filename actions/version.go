package actions

// actionVersions has the actions whose steps have changed their meaning since release 0.9. All others
// have version 0. Raise an action's version when a run that the last release left could no longer be
// finished rightly from its parameters and step keys. Write no code to finish such a run.
var actionVersions = map[string]int{
	// 1: they store their pools, so that a host which they break is taken out. A change also has Ansible's options.
	"changes.apply":   1,
	"changes.preview": 1,
	"units.reload":    1,
	"units.restart":   1,
	"units.start":     1,
}

// Unversioned is the version of a run from before versions were recorded, unless its record shows that
// release 0.9 wrote it.
const Unversioned = -1

// VersionOf returns the version that new runs of an action record.
func VersionOf(kind string) int { return actionVersions[kind] }

// HasOtherVersion reports whether the run's steps may mean something else today. Such a run can be
// shown, rolled back and dismissed, but not resumed.
func (r RunRecord) HasOtherVersion() bool { return r.Version != VersionOf(r.Kind) }

// DescribeVersion says why a run that HasOtherVersion cannot be resumed.
func (r RunRecord) DescribeVersion() string {
	if r.Version > VersionOf(r.Kind) {
		return "a newer Ringside started it"
	}
	return "an older Ringside started it"
}
