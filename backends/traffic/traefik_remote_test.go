package traffic

import (
	"bytes"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/sshtest"
)

func TestARemoteSwitchKeepsALateEdit(t *testing.T) {
	t.Parallel()
	farm := sshtest.Start(t, "h1")
	pool := ssh.NewPool(farm.Hosts, "")
	defer pool.Close()
	proxy := newTraefik(fleet.Traefik{File: farm.Path("h1", "routes.yaml"), Blue: []string{"http://blue:1"}, Green: []string{"http://green:2"}}, remote{pool.All()[0]})

	for _, edit := range []string{"", "# it's new\n"} {
		farm.Write("h1", "routes.yaml", "url: http://blue:1\n")
		was, err := proxy.look(t.Context())
		if err != nil {
			t.Fatal(err)
		}

		farm.Write("h1", "routes.yaml", edit+"url: http://blue:1\n")
		toGreen := func(text []byte) ([]byte, error) {
			return bytes.ReplaceAll(text, []byte("blue:1"), []byte("green:2")), nil
		}
		if _, _, written := proxy.file.editUnread(t.Context(), toGreen); written != (edit == "") {
			t.Errorf("after the edit %q: written in one step: %t", edit, written)
		}
		err = proxy.swap(t.Context(), was, fleet.Green)
		if got, want := farm.Read("h1", "routes.yaml"), edit+"url: http://green:2"; got != want || err != nil {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
}
