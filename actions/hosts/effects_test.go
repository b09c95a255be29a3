package hosts

import (
	"fmt"
	"strings"
	"testing"

	"ringside/backends/fleet"
)

// Promise (consent): A plain reboot, poweroff or systemctl stop in "hosts run" meets the guards of the action that it stands for.
func TestEffectsOfCommands(t *testing.T) {
	const reboots, powersOff, unknown = "takes down h1 restart", "takes down h1", "runs a command h1"
	for command, want := range map[string]string{
		"reboot":                                   reboots,
		"((reboot) && (reboot))":                   reboots,
		"sudo -n /sbin/reboot -f":                  reboots,
		"shutdown -r +1 'new kernel; sorry'":       reboots,
		"systemctl --no-block reboot":              reboots,
		"sudo sh -c 'reboot'":                      reboots,
		"nohup reboot >/dev/null 2>&1 &":           reboots,
		"apt-get -y upgrade && reboot":             reboots + ", " + unknown,
		"sync\nif true; then reboot; fi":           reboots + ", " + unknown,
		"poweroff # see you":                       powersOff,
		"shutdown -h now":                          powersOff,
		"systemctl stop store.service 2>/dev/null": "takes down h1/store",
		"systemctl stop 'swift-*' docker":          "takes down h1/swift-*, takes down h1/docker",
		"systemctl disable --now store":            "takes down h1/store",
		"systemctl restart docker store":           "takes down h1/docker restart, " + unknown,
		"service swift-object stop":                "takes down h1/swift-object",

		"systemctl stop cron":             unknown,
		"systemctl disable store":         unknown,
		"shutdown -c":                     unknown,
		"last reboot":                     unknown,
		"command -v reboot":               unknown,
		`echo "first this; reboot later"`: unknown,
		"true # ; reboot":                 unknown,
		"cat >job <<EOF\nreboot\nEOF":     unknown,
	} {
		var got []string
		for _, e := range readCommand(command).effectsOn(fleet.Target{Kind: fleet.KindHost, Name: "h1"}, []fleet.Unit{{Name: "store"}}) {
			got = append(got, strings.TrimSpace(fmt.Sprint(e.Verb, " ", e.Target, " ", e.Manner)))
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("%q: got %q, want %q", command, got, want)
		}
	}
}
