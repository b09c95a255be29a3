package traffic

import (
	"fmt"
	"slices"
	"testing"
)

func TestSlotSettings(t *testing.T) {
	const slots = "server-template vm 4 unset.invalid:80 check"
	for config, want := range map[string]string{
		"global\nserver-state-file /s\ndefaults\nload-server-state-from-file global\nbackend b\n" + slots + " init-addr last,127.0.0.2": "/s global true",
		"global\nserver-state-base /d\nserver-state-file s\nbackend b\ndefault-server init-addr last,127.0.0.2\n" + slots:               "/d/s  true",
		"defaults a\nload-server-state-from-file global\ndefaults z\nbackend b from a\n" + slots:                                        " global false",
		"defaults\nload-server-state-from-file global\ndefaults\nbackend b\n" + slots + " init-addr libc,last":                          "  false",
		"backend other\nload-server-state-from-file global\nbackend b\n" + slots + " init-addr last,127.0.0.2 resolvers dns":            "  false",
		"backend b\n# load-server-state-from-file global\nfrontend f\nload-server-state-from-file global":                               "  false",
	} {
		s := readSlotSettings(config, "b")
		if got := fmt.Sprint(s.stateFile, " ", s.load, " ", s.keepsAddresses()); got != want {
			t.Errorf("%q: got %q; want %q", config, got, want)
		}
	}
}

func TestSlotSettingsThatDependOnTheStart(t *testing.T) {
	for config, isInDoubt := range map[string]bool{
		"global\n.if defined(A)\nserver-state-file /s\n.endif\nbackend b":                      true,
		"global\nserver-state-file \"${STATE}\"\nbackend b":                                    true,
		"global\nserver-state-file s\nbackend b":                                               true,
		"defaults\n.if defined(A)\nload-server-state-from-file global\n.endif\nbackend b":      true,
		"backend a\n.if defined(A)\nserver s x\n.endif\nbackend b\nserver s \"x:$PORT\" check": false,
	} {
		if got := readSlotSettings(config, "b").doubt; (got != "") != isInDoubt {
			t.Errorf("%q: got the doubt %q; want one: %v", config, got, isInDoubt)
		}
	}
}

func TestAMachineKeepsItsSlot(t *testing.T) {
	slots := []slot{{host: "192.0.2.1", port: "80"}, {host: "192.0.2.2", port: "80"}, {host: SpareHost, port: "80"}}
	got := assignSlots(slots, []string{"192.0.2.3:80", "192.0.2.2:80"})
	if want := []string{"192.0.2.3:80", "192.0.2.2:80", ""}; !slices.Equal(got, want) {
		t.Errorf("got %q; want %q", got, want)
	}
}
