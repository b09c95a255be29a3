package change

import "testing"

func TestClosedModes(t *testing.T) {
	for mode, want := range map[string]bool{
		"": false, "0644": false, "755": false, "u=rw,go=r": false, "a+r": false, "u+x": false,
		"0600": true, "640": true, "u=rw,g=r,o=": true, "go-rwx": true, "preserve": true, "{{ item.mode }}": true,
	} {
		if got := isClosedMode(mode); got != want {
			t.Errorf("isClosedMode(%q) = %v, want %v", mode, got, want)
		}
	}
}
