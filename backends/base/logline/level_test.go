package logline

import "testing"

func TestAnExceptionAfterAMessageIsAnError(t *testing.T) {
	for line, want := range map[string]Level{
		"cart failed TypeError: Cannot read properties of null": Error,
		"Unhandled rejection: Error: connect ECONNREFUSED":      Error,
		"WARN retrying after TimeoutError: 5 s":                 Warning,
		"state lastError: none":                                 Plain,
	} {
		if got := LevelOf(line); got != want {
			t.Errorf("%s: got level %d, want %d", line, got, want)
		}
	}
}
