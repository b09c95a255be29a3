package command

import (
	"strings"
	"testing"

	"ringside/views/cli"
)

func TestWhyShowsAContainersNewError(t *testing.T) {
	t.Parallel()
	db := spec("db")
	db.LogRate = 0.1 // each command reads the whole hour
	b := newBenchOf(t, engine("dev", "development", db))
	b.expectLine(t, cli.ExitFailed, "why dev/db", "No problem of dev/db is known, and nothing differs in what could be read") // nothing records

	for range 3 {
		b.lab.Engine("dev").Log("db", "stderr", "FATAL: sorry, too many clients already")
	}
	b.expectLine(t, cli.ExitFailed, "why dev/db", "something differs", "New in the logs", "3  db: FATAL: sorry, too many clients already")
	if r := b.run(t, "why", "dev/db", "-o", "json"); !strings.Contains(r.out, `"kind":"pattern","subject":"db"`) {
		t.Errorf("got %+v, want the pattern in JSON", r)
	}

	b.expectLine(t, cli.ExitUsage, "why nobody", "nothing has that name")
	b.expectLine(t, cli.ExitUsage, "why dev/db --around 1h --since 2h", "cannot be combined")
}
