package dump

import (
	"context"
	"io"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
)

// MaxAccounts limits the SQL that describes a server's accounts.
const MaxAccounts = 16 << 20

// printMySQLAccounts leaves out those of the server and the image. Only root can read the others. MariaDB's
// roles have no host, and its grants repeat the password, which would replace that of an existing account.
const printMySQLAccounts = `if [ "$user" = root ]; then
	questions=$(sql -re "SELECT IF(host = '',
			concat('SELECT ', quote(concat('CREATE ROLE IF NOT EXISTS ', quote(user))), '; SHOW GRANTS FOR ', quote(user), ';'),
			concat('SHOW CREATE USER ', quote(user), '@', quote(host), '; SHOW GRANTS FOR ', quote(user), '@', quote(host), ';'))
		FROM mysql.user WHERE user NOT REGEXP '^(root|healthcheck|PUBLIC|mysql|(mysql|mariadb)[.].*)?$' ORDER BY host")
	answers=$(printf '%s\n' '/*!80017 SET print_identified_with_as_hex = ON */;' "$questions" | sql -r)
	printf '%s\n' "$answers" | sed -E -e '/^$/d' -e 's/^CREATE USER /&IF NOT EXISTS /' -e 's/$/;/' \
		-e '/^GRANT /s/ IDENTIFIED .* WITH GRANT OPTION/ WITH GRANT OPTION/' -e '/^GRANT /s/ IDENTIFIED .*/;/'
fi`

// loadMySQLAccounts passes over grants on tables, columns and routines that are gone. The first pass
// creates the roles that accounts refer to.
const loadMySQLAccounts = `accounts=$(cat)
load() { printf '%s\n' "$accounts" | sql --force 2>&1 | sed -nE '/^ERROR (1146|1054|1305)/d; /^ERROR/p'; }
load >/dev/null
errors=$(load)
[ -z "$errors" ] || { echo "$errors" >&2; exit 1; }`

// acceptMD5 lets roles with passwords from before PostgreSQL 14 log in. For all others, "md5" means SCRAM.
const acceptMD5 = `
if rules=$(sed 's/scram-sha-256$/md5/' "$PGDATA/pg_hba.conf"); then
	printf '%s\n' "$rules" >"$PGDATA/pg_hba.conf"
	sql -c 'SELECT pg_reload_conf()'
fi`

// SaveAccounts writes the server's roles or accounts as SQL.
func (s Server) SaveAccounts(ctx context.Context, to io.Writer) error {
	return s.run(ctx, scripts[s.Kind].accounts, nil, to)
}

// LoadAccounts creates those that the server lacks. The others keep their passwords, which the
// application's settings have.
func (s Server) LoadAccounts(ctx context.Context, saved string) error {
	switch {
	case saved == "":
		return nil
	case s.Kind == MySQL:
		return s.run(ctx, loadMySQLAccounts, strings.NewReader(saved), io.Discard)
	}

	existing, err := s.readLines(ctx, `sql -c 'SELECT quote_ident(rolname) FROM pg_roles'`)
	if err != nil {
		return err
	}

	var missing strings.Builder
	for line := range strings.Lines(saved) {
		isAbout := func(role string) bool {
			return strings.HasPrefix(line, "CREATE ROLE "+role+";") || strings.HasPrefix(line, "ALTER ROLE "+role+" WITH ")
		}
		if !slices.ContainsFunc(existing, isAbout) {
			missing.WriteString(grantor.ReplaceAllString(line, ";"))
		}
	}

	script := "sql"
	if strings.Contains(missing.String(), " PASSWORD 'md5") {
		script += acceptMD5
	}
	return s.run(ctx, script, strings.NewReader(missing.String()), io.Discard)
}

// grantor matches who has granted a role. From PostgreSQL 16 on, that one would need the right to do so.
var grantor = lazyregexp.New(` GRANTED BY .*;`)

// KeepNames reduces saved accounts to PostgreSQL's roles, without a login or any right. Policies refer to them.
func KeepNames(saved string) string {
	var names strings.Builder
	for line := range strings.Lines(saved) {
		if strings.HasPrefix(line, "CREATE ROLE ") && !strings.HasPrefix(line, "CREATE ROLE IF NOT EXISTS ") {
			names.WriteString(line)
		}
	}
	return names.String()
}
