package actions

import "slices"

// What a comparison can never cover in some set-ups. Runs store these texts among NoteUncompared.
const (
	LimitJumpHost  = "whether ports answer from outside, since the host is behind a jump host or a gateway"
	LimitNotLinux  = "whether ports answer from outside, since only Linux can test them without disturbing their daemons"
	LimitNoProbes  = `whether ports and sites answer, since "no_probes" is set`
	LimitNoSSH     = "what runs there, since it has no SSH address"
	LimitNoSystemd = `daemons that "units:" does not list, since there is no systemd`
)

// IsLimit reports whether a text is one of those. Anything else should have answered.
func IsLimit(uncompared string) bool {
	return slices.Contains([]string{LimitJumpHost, LimitNotLinux, LimitNoProbes, LimitNoSSH, LimitNoSystemd}, uncompared)
}
