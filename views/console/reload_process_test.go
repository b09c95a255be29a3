//go:build linux

package console_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestAChangedInventoryIsLoaded(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	list := func(text string) {
		os.WriteFile(filepath.Join(dir, "next"), []byte(text), 0o600)
		os.Rename(filepath.Join(dir, "next"), filepath.Join(dir, "list"))
	}
	list(`{"all": {"vars": {"ansible_host": "127.0.0.1"}}, "db": ["h1"]}`)
	s := open(t, write(t, dir, "hosts_from: {command: [cat, list], every: 200ms, ssh: {config: none, port: 1, watch: true}}"), state(t))
	s.See("1 of 1 host")
	for _, step := range [][2]string{{`"h1", "h2"`, "2 of 2 hosts"}, {`"h1", "h2", "h3"`, "3 of 3 hosts"}} {
		list(`{"all": {"vars": {"ansible_host": "127.0.0.1"}}, "db": [` + step[0] + `]}`)
		s.See("the hosts have changed")
		s.Press("r")
		s.See(step[1])
		s.Unsee("the hosts have changed")
	}
	s.Press("q")
	if code := s.Exit(time.Minute); code != 0 {
		t.Errorf("exit code %d", code)
	}
}
