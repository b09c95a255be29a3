package survey

import (
	"context"
	"os"
	"slices"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/sshtest"
)

func TestPollsGoOnWhileNewLoginsFail(t *testing.T) {
	t.Parallel()
	farm := sshtest.Start(t, "h1")
	pool := ssh.NewPool(farm.Hosts, "")
	defer pool.Close()
	source := NewSource(&fleet.Fleet{Hosts: farm.Hosts}, pool)
	h := source.Host("h1")
	h.Watched = true
	if err := h.Connect(t.Context()); err != nil {
		t.Fatal(err)
	}

	os.Remove(farm.Hosts[0].SSH.Identity)
	if _, err := h.Facts(t.Context(), Detail{NewLogin: true}); fleet.TroubleOf(err) != ssh.Denied {
		t.Fatalf("a run's reading: got %v, want a refused login", err)
	}

	ctx, stop := context.WithCancel(t.Context())
	source.poll(ctx, h, func(r fleet.Reading) {
		f, _ := r.Facts.(*Facts)
		if r.Err != nil || !slices.ContainsFunc(f.Findings, func(x Finding) bool { return x.Kind == KindLogin }) {
			t.Errorf("got %v and %+v, want facts with a finding about logins", r.Err, f)
		}
		stop()
	})
}
