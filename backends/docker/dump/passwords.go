package dump

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/url"
	"slices"
	"strings"
)

// Login is what an official image makes of its variables. It reads them only while its volume is empty.
type Login struct {
	User, Database         string
	Password, RootPassword string
}

// ReadLogin takes a server's variables. read returns a file of its container, as a NAME_FILE names one.
func ReadLogin(kind string, variables []string, read func(file string) string) Login {
	values := map[string]string{}
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		values[name] = value
	}
	get := func(name string) string {
		if file := values[name+"_FILE"]; file != "" && values[name] == "" {
			return strings.TrimRight(read(file), "\n")
		}
		return values[name]
	}

	if kind == PostgreSQL {
		user := cmp.Or(get("POSTGRES_USER"), "postgres")
		return Login{User: user, Database: cmp.Or(get("POSTGRES_DB"), user), Password: get("POSTGRES_PASSWORD")}
	}

	either := func(ending string) string { return cmp.Or(get("MARIADB_"+ending), get("MYSQL_"+ending)) }
	return Login{User: either("USER"), Database: either("DATABASE"), Password: either("PASSWORD"), RootPassword: either("ROOT_PASSWORD")}
}

// HasPasswordIn reports whether a client's variables have the password, alone or in a URL.
func (l Login) HasPasswordIn(variables []string) bool {
	return slices.ContainsFunc(variables, func(variable string) bool {
		return strings.Contains(variable, l.Password) || strings.Contains(variable, url.QueryEscape(l.Password))
	})
}

// ChangesPassword reports whether the other login sets another password for the same accounts.
func (l Login) ChangesPassword(other Login) bool {
	differs := func(was, is string) bool { return is != "" && is != was }
	return l.User == other.User && (differs(l.Password, other.Password) || differs(l.RootPassword, other.RootPassword))
}

const readPasswords = `for name in was now root_was root_now; do IFS= read -r "$name"; done
`

// Both scripts log in with whichever password works, so they can be repeated and reversed.
var setPasswords = map[string]string{
	PostgreSQL: readPasswords + `for PGPASSWORD in "$was" "$now"; do ! sql -c '' 2>/dev/null || break; done
printf "SET log_statement = none; ALTER ROLE CURRENT_USER PASSWORD '%s';" "$(printf %s "$now" | sed "s/'/''/g")" | sql`,

	MySQL: readPasswords + `try() { user=$1 MYSQL_PWD=$2; sql -e 'DO 1' 2>/dev/null; }
alter() {
	[ -n "$2" ] || return 0
	accounts='USER()'
	[ "$user" != root ] || accounts=$(sql -re "SELECT concat(quote(user), '@', quote(host)) FROM mysql.user WHERE user = '$1'")
	for account in $accounts; do
		form='ALTER USER %s IDENTIFIED BY %s;'
		[ "$user" = root ] || [ "$client" = mysql ] || form='SET PASSWORD = %.0sPASSWORD(%s);'
		printf "SET sql_mode = NO_BACKSLASH_ESCAPES;\n$form\n" "$account" "'$(printf %s "$2" | sed "s/'/''/g")'"
	done | sql
}
try root "$root_was" || try root "$root_now" || try "$other" "$was" || try "$other" "$now" || sql -e 'DO 1'
[ "$user" = root ] || [ "$root_now" = "$root_was" ] || { echo "root's present password is unknown" >&2; exit 1; }
[ -z "$other" ] || alter "$other" "$now"
[ "$user" != root ] || alter root "$root_now"`,
}

// SetPasswords changes the server's passwords from those of one login to the other's.
func (s Server) SetPasswords(ctx context.Context, from, to Login) error {
	if !from.ChangesPassword(to) {
		return nil
	}

	passwords := []string{from.Password, to.Password, from.RootPassword, to.RootPassword}
	if strings.Contains(strings.Join(passwords, ""), "\n") {
		return errors.New("cannot set a password of several lines")
	}
	return s.run(ctx, setPasswords[s.Kind], strings.NewReader(strings.Join(passwords, "\n")+"\n"), io.Discard)
}
