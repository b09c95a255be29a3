//go:build linux

package terminal

import (
	"strings"
	"testing"
	"time"
)

func TestAnUnwatchedHostIsNotAllOK(t *testing.T) {
	t.Parallel()
	s := open(t, write(t, t.TempDir(), "hosts: [{name: h, ssh: {address: 127.0.0.1, port: 1}}]\n"), state(t))
	s.See("nothing is monitored")
	s.Unsee("0 of 1 read")
	if screen := s.Screen(); strings.Contains(screen, "all OK") {
		t.Error(screen)
	}
	s.Press("ctrl+c")
	s.Exit(time.Minute)
}
