package fleet

import (
	"fmt"
	"strings"
	"testing"
)

func TestProfilesAreChecked(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		`report: /ks/done, tests: t, tests_at_least: 2`: "<nil>",

		`report: /`:                         `"report" matches every request`,
		`kernel: /`:                         `"kernel" matches every request`,
		`report: /vmlinuz`:                  `"report" also matches the requests for "kernel"`,
		`answers: /boot/, kernel: /boot/a`:  `"answers" also matches the requests for "kernel"`,
		`local_tests: t, tests_at_least: 2`: `"tests_at_least" needs "tests"`,
		`tests: t, local_tests_at_least: 2`: `"local_tests_at_least" needs "local_tests"`,
	} {
		text := "installs: [{name: p, machines: m, logs: [l], " + keys + "}]"
		if _, err := Parse("ringside.yaml", []byte(text)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", keys, err)
		}
	}
}
