package keymap

import (
	_ "embed"
	"math"
	"slices"
	"strings"
)

// renamed maps the IDs that a release had to their current names. They still work in the
// configuration, but no list shows them.
var renamed = map[ID]ID{
	"go.power": GoTo("machines"),
}

// moved has the default keys that a binding gained after it was released. A configuration may
// already use them for something else.
var moved = map[ID][]string{
	Group: {"z"}, Filter: {"&"}, Save: {">"}, Attach: {"C"}, SafeSet: {"m"},
	Remove: {"delete"}, DropSandbox: {"delete"}, ActDeleteTag: {"X"}, Prune: {"ctrl+x"}, ActCopyTag: {"Y"},
	Preview: {"p"}, RestartOwed: {"T"}, StopStarted: {"X"},
	Install: {"E"}, RetryInstall: {"u"}, SetAside: {"!"}, AssignInstance: {"M"},
	RebuildTraced: {"D"}, DeployBuilt: {"d"},
	NewSandbox: {"ctrl+n"}, SandboxDone: {"E"}, NewEndpoint: {"ctrl+n"},
}

func current(id ID) ID {
	if now, ok := renamed[id]; ok {
		return now
	}
	return id
}

// releasedRows has a line for each release and scope, oldest release first: the release,
// the scope and the IDs that it added there, separated by tabs. The tests in tests/compat
// add to it when they record a release.
//
//go:embed released.txt
var releasedRows string

// history says in which release each row of the table first appeared, counting from 1. The
// scope "" stands for the ID's oldest row.
type history map[row]int

type row struct {
	scope string
	id    ID
}

func readHistory() history {
	h := history{}
	var releases []string
	for line := range strings.Lines(releasedRows) {
		release, rest, _ := strings.Cut(line, "\t")
		scope, ids, _ := strings.Cut(rest, "\t")
		if !slices.Contains(releases, release) {
			releases = append(releases, release)
		}
		for id := range strings.FieldsSeq(ids) {
			for _, r := range []row{{scope, current(ID(id))}, {"", current(ID(id))}} {
				if h[r] == 0 {
					h[r] = len(releases)
				}
			}
		}
	}
	return h
}

func (h history) since(scope Scope, id ID) int {
	if n := h[row{strings.ToLower(string(scope)), id}]; n > 0 {
		return n
	}
	return math.MaxInt
}

// newer reports whether two rows first met in a release after the one that introduced id.
// A configuration that binds id may then be older than their conflict.
func (h history) newer(a, b Binding, id ID) bool {
	return max(h.since(a.Scope, a.ID), h.since(b.Scope, b.ID)) > h.since("", id)
}
