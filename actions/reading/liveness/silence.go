package liveness

import (
	"slices"

	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// IsSSHSilent reports whether an error leaves open that sshd runs. A refused login does not.
func IsSSHSilent(err error) bool {
	return ssh.WayOf(err).Broken || slices.Contains([]fleet.Trouble{ssh.Mute, ssh.Slow, ssh.Unreachable, ssh.Lost, ssh.Refused}, fleet.TroubleOf(err))
}

// IsLoginRefused reports whether sshd answers, but the keys of either side are not accepted.
func IsLoginRefused(err error) bool {
	return !ssh.WayOf(err).Broken && slices.Contains([]fleet.Trouble{ssh.Denied, ssh.UnknownKey, ssh.ChangedKey}, fleet.TroubleOf(err))
}
