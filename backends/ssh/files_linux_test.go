package ssh

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"ringside/backends/ssh/sshtest"
)

func TestAReplacedFileKeepsItsAttributes(t *testing.T) {
	t.Parallel()
	farm := sshtest.Start(t, "h1")
	farm.Write("h1", "my site.conf", "old")
	f := File{Path: farm.Path("h1", "my site.conf"), Content: strings.NewReader("new"), Sum: fmt.Sprintf("%x", sha256.Sum256([]byte("new"))), Backup: "run"}
	if err := unix.Setxattr(f.Path, "user.label", []byte("web"), 0); err != nil {
		t.Skip("needs extended attributes: ", err)
	}

	h := connect(t, farm.Hosts[0])
	for i, replace := range []func(context.Context, File) error{h.WriteFile, h.Restore} {
		err := replace(t.Context(), f)
		label := make([]byte, 3)
		unix.Getxattr(f.Path, "user.label", label)
		if got, want := farm.Read("h1", "my site.conf"), []string{"new", "old"}[i]; got != want || string(label) != "web" {
			t.Errorf("got %q with the label %q, %v; want %q with web", got, label, err, want)
		}
	}
}
