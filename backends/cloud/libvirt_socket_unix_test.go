//go:build unix

package cloud

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"ringside/backends/fleet"
	lab "ringside/backends/lab/cloud"
)

func TestSocketsOfASession(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"virtqemud-sock": "1 <nil>", "libvirt-sock": "1 <nil>", "virtlxcd-sock": "or set socket:"} {
		r := start(t, lab.Options{Kind: KVM, Machines: machines(1)})
		dir := filepath.Join(r.dir, ".cache", "libvirt")
		must(t, os.MkdirAll(dir, 0o700))
		must(t, os.Symlink(r.Spec.Socket, filepath.Join(dir, name)))
		all, err := open(t, r.dir, fleet.Cloud{Name: "s", Libvirt: "qemu:///session"}).All()[0].Whole(t.Context())
		if got := fmt.Sprint(len(all), err); !strings.Contains(got, want) {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestSocketsOfAHost(t *testing.T) {
	t.Parallel()
	closed := &fleet.Error{Err: &ssh.OpenChannelError{Reason: ssh.ConnectionFailed}}
	for _, c := range []struct {
		uri   string
		fault error
		want  string
	}{
		{"qemu:///system", nil, "virtqemud-sock "},
		{"qemu:///system", closed, "virtqemud-sock libvirt-sock "},
		{"lxc:///system", closed, "virtlxcd-sock libvirt-sock "},
		{"qemu:///system?mode=legacy", closed, "libvirt-sock "},
		{"qemu:///system", &fleet.Error{Why: "the login was refused"}, "virtqemud-sock "},
		{"qemu:///session", nil, ""},
	} {
		tried := ""
		l := &libvirt{spec: fleet.Cloud{Libvirt: c.uri, Host: "hv"}, dial: func(_ context.Context, _, socket string) (net.Conn, error) {
			tried += strings.TrimPrefix(socket, "/var/run/libvirt/") + " "
			return nil, c.fault
		}}
		if _, _, err := l.open(t.Context()); tried != c.want || (err == nil) != (c.fault == nil && tried != "") {
			t.Errorf("%s, %v: tried %q: %v", c.uri, c.fault, tried, err)
		}
	}
}
