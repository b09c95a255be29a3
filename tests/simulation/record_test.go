package simulation

import (
	"path/filepath"
	"slices"
	"strings"
)

// request is a request for a change that has reached the lab.
type request struct {
	by   *process // nil if the server cannot tell, as over SSH
	text string   // the server's name, and what it was asked: "e1 POST /containers/…"
}

// recordRequest adds to the lab's record. The world is locked.
func (w *world) recordRequest(p *process, server, text string) {
	sender := "lab"
	if p != nil {
		sender = filepath.Base(p.link)
	}
	w.note("    %s: %s %.100s", sender, server, text)
	w.record = append(w.record, request{p, server + " " + text})
	w.checkDeclared(p, server, text)
}

// readingScripts change nothing that a host runs or serves.
var readingScripts = []string{"facts", "state", "get", "marker", "sum", "serial", "report", "agent", "noop", "drift", "savable", "readable", "web-servers", "nginx-ages", "web-containers", "connections", "stage", "holdings"}

// watchScripts returns a function that records the scripts that change a host.
func (w *world) watchScripts(host string) func(string, []string) {
	return func(script string, args []string) {
		if slices.Contains(readingScripts, script) {
			return
		}

		w.mu.Lock()
		defer w.mu.Unlock()
		w.recordRequest(nil, host, "ssh "+script+" "+strings.ReplaceAll(strings.Join(args, " "), "\n", " "))
		w.wake()
	}
}
