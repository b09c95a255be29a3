package dump

import (
	"context"
	_ "embed"
	"io"
	"strings"

	"ringside/backends/base/bound"
	"ringside/backends/base/shellquote"
)

//go:embed rights.sql
var rightsQuery string

// printRights defines two functions for PostgreSQL. print_rights DATABASE KEEPS_OWNERS prints the SQL that
// gives the accounts their present rights in a replacement, and grant_rights DATABASE runs that. It passes
// over the objects that the replacement lacks.
var printRights = `print_rights() { printf %s ` + shellquote.Quote(rightsQuery) + ` | sql -d "$1" -v keeps_owners="$2"; }
grant_rights() { sql -d "$1" -v ON_ERROR_STOP=0 2>/dev/null; }
`

// ReadRights returns what the accounts may do in a database, for GrantRights on another server. A dump omits
// the defaults, which differ between versions.
func (s Server) ReadRights(ctx context.Context, database string) (string, error) {
	if s.Kind != PostgreSQL {
		return "", nil
	}

	out := bound.NewOutput(MaxAccounts)
	err := s.run(ctx, printRights+`print_rights "$1" true`, nil, out, database)
	return out.String(), err
}

// GrantRights is the reverse of ReadRights.
func (s Server) GrantRights(ctx context.Context, database, rights string) error {
	if rights == "" {
		return nil
	}
	return s.run(ctx, printRights+`grant_rights "$1"`, strings.NewReader(rights), io.Discard, database)
}
