package alerts

import (
	"strings"
	"testing"

	"ringside/actions/problem"
)

func TestAnnotationsAreRedacted(t *testing.T) {
	const said = "cannot reach postgres://shop:planted@db"
	got := notes(problem.Problem{Text: said, Why: said, Do: said, Before: said})
	for _, name := range []string{"summary", "description", "action", "before"} {
		if !strings.HasSuffix(got[name], "shop:********@db") {
			t.Errorf("%s is %q, want the password masked", name, got[name])
		}
	}
}
