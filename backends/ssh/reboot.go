package ssh

import (
	"context"

	"ringside/backends/fleet"
)

// reboot does nothing if the host has booted since boot $1, or is shutting down.
const reboot = `read -r id </proc/sys/kernel/random/boot_id || exit 1
[ "$id" = "$1" ] || exit 0
PATH=$PATH:/usr/sbin:/sbin
[ -d /run/systemd/system ] || exec reboot
[ "$(systemctl is-system-running)" = stopping ] && exit 0
` + uninhibited + `
exec systemctl reboot`

// uninhibited fails unless nothing inhibits a shutdown. systemctl ignores inhibitors without a
// terminal, and its --check-inhibitors also minds other logins. Without logind there are none.
const uninhibited = `if blocked=$(busctl get-property org.freedesktop.login1 /org/freedesktop/login1 org.freedesktop.login1.Manager BlockInhibited 2>&1); then
	case $blocked in
	*shutdown*)
		echo "a program inhibits the shutdown; systemd-inhibit --list names it" >&2
		exit 75
	esac
elif systemctl is-active --quiet systemd-logind.service; then
	echo "cannot ask logind whether a program inhibits the shutdown: $blocked" >&2
	exit 1
fi`

// exitInhibited is the exit code of uninhibited if it finds an inhibitor.
const exitInhibited = 75

// InhibitedError is a host's refusal to reboot because a program on it must not be interrupted.
type InhibitedError struct{ Err error }

func (e InhibitedError) Error() string { return e.Err.Error() }
func (e InhibitedError) Unwrap() error { return e.Err }

// Reboot asks the host to reboot, unless its boot ID is no longer the given one. So it is safe to
// call again. refused is true if the host answered that it will not; after any other error it may
// be on its way down.
func (h *Host) Reboot(ctx context.Context, bootID string, sudo bool) (refused bool, err error) {
	s := Script{Name: "reboot", Text: reboot, Args: []string{bootID}, Sudo: sudo}
	r, err := h.Run(ctx, s)
	if err != nil {
		return fleet.TroubleOf(err) == Failed, err
	}
	if r.Code == exitInhibited {
		return true, InhibitedError{h.Check(s, r)}
	}
	return r.Code > 0 && r.Code < 128, h.Check(s, r) // above that, the shutdown killed it
}

// SetFlag creates or removes an empty file.
func (h *Host) SetFlag(ctx context.Context, path string, on, sudo bool) error {
	s := Script{Name: "unflag", Text: `rm -f -- "$1"`, Args: []string{path}, Sudo: sudo}
	if on {
		s.Name, s.Text = "flag", `touch -- "$1"`
	}
	_, err := h.Output(ctx, s)
	return err
}
