package docker

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"ringside/backends/fleet"
)

func TestAnEngineThatIsShuttingDownIsLost(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Api-Version", "1.44") }))
	defer server.Close()
	e := New(fleet.Engine{Name: "e", Address: "tcp://" + server.Listener.Addr().String(), Plain: true})
	defer e.Close()

	if err := e.probe(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := server.Listener.Close(); err != nil { // its connections stay open
		t.Fatal(err)
	}
	if e.probe(t.Context()) == nil {
		t.Error("got an answer, want none from an engine that takes no new connection")
	}
}
