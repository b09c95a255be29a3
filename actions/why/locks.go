package why

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/databases"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Lock is the sessions of one PostgreSQL that wait for a lock now. By default, PostgreSQL does not log them.
type Lock struct {
	Of      fleet.Target
	Waiting int
	Holders []string // what the other busy sessions do, one of which has the lock: "idle in transaction from 172.18.0.3"
}

// usualWait is how long a session of a healthy database may wait.
const usualWait = 300 * time.Millisecond

// readLocks reads the titles of the processes, which needs no login and shows no query.
func (x *Inquiry) readLocks(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()

	safe.Each("list a database's sessions", x.listDatabases(), actions.DefaultParallel, func(_ int, c *docker.Container) {
		engine, _ := x.Searcher.Docker.Engine(c.Engine)
		processes, err := engine.Top(ctx, c.ID)
		if err == nil && findLock(processes).Waiting > 0 && retry.Sleep(ctx, usualWait) == nil {
			processes, err = engine.Top(ctx, c.ID)
		}
		x.update(func(r *Report) {
			if err != nil {
				r.noteUnread("the sessions of "+c.Target().String(), err)
			} else if lock := findLock(processes); lock.Waiting > 0 {
				lock.Of = c.Target()
				r.Locks = append(r.Locks, lock)
			}
		})
	})
}

// listDatabases returns the PostgreSQL containers among the parts, unless the question is about the past.
func (q Question) listDatabases() []*docker.Container {
	return slices.DeleteFunc(q.listNeighbours(), func(c *docker.Container) bool {
		return !q.Around.IsZero() || !runsPostgres(c) || !q.isNeeded(c.Target())
	})
}

func runsPostgres(c *docker.Container) bool {
	isServer := func(word string) bool { return databases.ByProgram(word).Family == "PostgreSQL" }
	return c.State == docker.Running && slices.ContainsFunc(strings.Fields(c.Command), isServer)
}

// sessionTitle has the client and the activity in "postgres: shop orders 172.18.0.3(41234) SELECT waiting".
var sessionTitle = lazyregexp.New(`^postgres: .* (\[local\]|\S+\(\d+\)) (.+?)( waiting)?$`)

func findLock(p *docker.Processes) (l Lock) {
	holders := map[string]bool{}
	for _, row := range p.Rows {
		m := sessionTitle.FindStringSubmatch(row[len(row)-1])
		if m == nil {
			continue
		}

		client, _, _ := strings.Cut(m[1], "(")
		switch activity, isWaiting := m[2], m[3] != ""; {
		case isWaiting:
			l.Waiting++
		case !slices.Contains([]string{"idle", "authentication", "startup"}, activity):
			holders[activity+" from "+client] = true
		}
	}
	l.Holders = slices.Sorted(maps.Keys(holders))
	return l
}
