package ssh

import (
	"errors"
	"fmt"
	"net"
	"os"
	"testing"

	gossh "golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"ringside/backends/fleet"
	"ringside/backends/ssh/sshtest"
)

func TestALostAgentIsNamedAndNotHammered(t *testing.T) {
	t.Parallel()
	farm := sshtest.Start(t, "h1")
	relay, identity := farm.Relay(), farm.Hosts[0].SSH.Identity
	text, _ := os.ReadFile(identity)
	key, _ := gossh.ParseRawPrivateKey(text)
	ring := agent.NewKeyring()
	ring.Add(agent.AddedKey{PrivateKey: key})
	os.Remove(identity)

	socket := farm.Path("", "agent")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		for c, err := listener.Accept(); err == nil; c, err = listener.Accept() {
			go agent.ServeAgent(ring, c)
		}
	}()

	config := farm.Config(fmt.Sprintf("IdentityAgent %s\nIdentitiesOnly no\nGSSAPIAuthentication no\nPort %d\n", socket, relay.Port))
	h := connect(t, fleet.Host{Name: "h1", SSH: &fleet.SSH{Address: "h1", Config: config}})
	if err := errors.Join(h.Connect(t.Context()), h.pool.CheckCredentials(t.Context())); err != nil {
		t.Fatal(err)
	}

	ring.RemoveAll()
	for range 5 {
		for _, err := range []error{h.pool.CheckCredentials(t.Context()), h.Verify(t.Context(), 0)} {
			if !errors.Is(err, errAgentGone) {
				t.Fatalf("got %v, want errAgentGone", err)
			}
		}
	}
	if n := relay.Connections.Load(); n != 2 {
		t.Errorf("%d logins, want one with the agent and one without", n)
	}

	ring.Add(agent.AddedKey{PrivateKey: key})
	if err := errors.Join(h.pool.CheckCredentials(t.Context()), h.Verify(t.Context(), 0)); err != nil {
		t.Errorf("with the agent back: %v", err)
	}
}
