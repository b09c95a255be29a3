package ledger

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"os"
	"os/user"
	"sync"
	"time"

	"ringside/actions"
	"ringside/backends/base/sanitize"
)

// SelfAs returns this process as an actor. face is "console" or "command". name is the
// person's name; if empty, it is taken from the environment.
func SelfAs(face, name string) actions.Actor {
	started, _ := process(os.Getpid())
	a := actions.Actor{
		Host: hostname(), PID: os.Getpid(), Started: started, Session: rand.Text(), Machine: machine(), Console: face,
		Person: cmp.Or(name, behind()), From: from(os.Getenv),
	}
	a.User = actions.Named(account(), a.Person)
	return a
}

var behind = sync.OnceValue(func() string { return person(os.Getenv, os.Getenv("HOME")) })

func account() string {
	if u, err := user.Current(); err == nil {
		return sanitize.Line(u.Username)
	}
	return cmp.Or(sanitize.Line(os.Getenv("USER")), fmt.Sprintf("uid %d", os.Getuid()))
}

var hostname = sync.OnceValue(func() string {
	h, err := os.Hostname()
	if err != nil || h == "" {
		return "localhost"
	}
	return sanitize.Line(h)
})

// machine is equal for the processes that can look each other up by their IDs. /etc/machine-id would
// not do: clones and containers share it, and would take each other's runs for dead.
var machine = sync.OnceValue(func() string {
	id := processTableID()
	if id == "" {
		return ""
	}
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(id)))
})

// IsHere reports whether an actor is a process of this machine, whose name may have changed since.
func IsHere(a actions.Actor) bool {
	return a.Host == hostname() || a.SharesMachine(actions.Actor{Machine: machine()})
}

// HasEnded reports whether an actor is certain to be gone. A host's name is no proof that it ran here.
func HasEnded(a actions.Actor) bool {
	return a.SharesMachine(actions.Actor{Machine: machine()}) && !liveness{}.of(a, time.Time{})
}

// liveness caches, for the duration of one query, which processes are alive.
type liveness map[actions.Actor]bool

// elsewhere is how long a run on another host counts as alive after its last write, since
// its process cannot be checked. This applies when the state directory is shared.
const elsewhere = time.Hour

func (l liveness) of(a actions.Actor, touched time.Time) bool {
	if !IsHere(a) {
		return time.Since(touched) < elsewhere
	}
	alive, known := l[a]
	if !known {
		var started int64
		started, alive = process(a.PID)
		// A reused PID has a different start time.
		alive = alive && (started == 0 || a.Started == 0 || started == a.Started)
		l[a] = alive
	}
	return alive
}
