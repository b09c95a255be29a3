package actions_test

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"ringside/actions"
)

// Promise (consent): A confirmation, an override and an approval cover the findings, subjects and affected targets that were shown, and no more.
func TestConsentCovers(t *testing.T) {
	containers := func(host string, names ...string) actions.Finding {
		return actions.NewFinding("containers/running", actions.Warn, host, "runs containers").Affecting(names...)
	}
	partitions := func(key string, level actions.Level, n int, within ...string) actions.Finding {
		f := actions.NewFinding("partitions/"+key, level, "main", fmt.Sprint(n, " partitions"))
		f.Extent, f.Within = n, within
		return f
	}
	plain := func(level actions.Level, text string) actions.Finding {
		return actions.NewFinding("some/thing", level, "web", text)
	}
	folded := actions.Fold([]actions.Finding{containers("h1", "a"), containers("h2", "a"), containers("h3", "a")})[0]

	for _, c := range []struct {
		name       string
		shown, now actions.Finding
		covered    bool
	}{
		{"fewer victims", containers("h1", "a", "b"), containers("h1", "b"), true},
		{"one more victim", containers("h1", "a", "b"), containers("h1", "a", "b", "c"), false},
		{"another victim in the same words", containers("h1", "a"), containers("h1", "b"), false},
		{"another subject", containers("h1", "a"), containers("h2", "a"), false},
		{"part of a range", folded, containers("h[2-3]", "a"), true},
		{"past the end of a range", folded, containers("h[3-4]", "a"), false},
		{"fewer partitions", partitions("quorum", actions.Warn, 48), partitions("quorum", actions.Warn, 12), true},
		{"more partitions", partitions("quorum", actions.Warn, 48), partitions("quorum", actions.Warn, 49), false},
		{"a worse kind", partitions("quorum", actions.Warn, 48), partitions("unreadable", actions.Block, 1), false},
		{"a milder kind", partitions("unreadable", actions.Block, 48), partitions("quorum", actions.Warn, 9, "partitions/unreadable"), true},
		{"a warning with a new age", plain(actions.Warn, "5 s ago"), plain(actions.Warn, "9 s ago"), true},
		{"a warning that becomes a block", plain(actions.Warn, "down"), plain(actions.Block, "down"), false},
		{"a note that becomes a warning", plain(actions.Note, "down"), plain(actions.Warn, "down"), false},
		{"a block for another reason", plain(actions.Block, "one"), plain(actions.Block, "two"), false},
		{"a new note", containers("h1", "a"), plain(actions.Note, "new"), true},
	} {
		// As the ledger stores it.
		var consent actions.Consent
		stored, _ := json.Marshal((&actions.Plan{Findings: []actions.Finding{c.shown}}).Consent(time.Now()))
		if err := json.Unmarshal(stored, &consent); err != nil {
			t.Fatal(err)
		}

		if got := consent.Covers(c.now); got != c.covered {
			t.Errorf("%s: covered is %v, want %v", c.name, got, c.covered)
		}
	}
}
