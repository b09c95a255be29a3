package redact

import (
	"testing"

	"ringside/backends/base/secrets"
)

func TestARejectedStatementLosesAllAfterItsKeywords(t *testing.T) {
	for line, want := range map[string]string{
		"STATEMENT:  ALTER USER app WITH PASSWORD MADEUP;":           "STATEMENT:  ALTER USER app WITH PASSWORD " + secrets.Masked,
		"STATEMENT:  create role app login createdb MADE UP":         "STATEMENT:  create role app login createdb " + secrets.Masked,
		"LINE 1: SELECT nme FROM users WHERE state = 'new' LIMIT 1;": "LINE 1: SELECT nme FROM users WHERE state = " + secrets.Masked + " LIMIT 1;",
		`ERROR:  syntax error at or near "MADEUP" at character 30`:   `ERROR:  syntax error at or near "` + secrets.Masked + `" at character 30`,
	} {
		if got := Log(line); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
