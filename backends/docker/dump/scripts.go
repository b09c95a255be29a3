package dump

// tools are the scripts for one kind of server. Each runs after login.
type tools struct {
	extension string
	login     string // defines the function sql
	list      string // prints the user, the main database, and a line for each database
	save      string // $1 is the database
	load      string // takes the saved name, the new name, whether the saved owners stay, and the collation
	directory string // prints where the files are
	accounts  string // prints the SQL that creates them
	sizes     string // prints the bytes and the name of each database

	savers, loaders []string // the programs that these call
}

// setting prints the first variable that has a value, or the contents of its NAME_FILE, as the
// official images read them. So no password passes through Ringside.
const setting = `setting() {
	for name; do
		eval "value=\${$name-} file=\${${name}_FILE-}"
		if [ -n "$value" ]; then printf %s "$value"; return; fi
		if [ -n "$file" ]; then cat "$file"; return; fi
	done
}
`

// listDirectories prints the directory of each MySQL database, unless root is logged in.
const listDirectories = `if [ "$user" != root ]; then
	data=$(sql -e 'SELECT @@datadir')
	cd "$data"
	for name in */; do
		case ${name%/} in
		mysql | sys | performance_schema | lost+found | '#'*) ;;
		*) echo "${name%/}" | sed s/@002d/-/g ;;
		esac
	done
fi`

const listLocked = `sql -e "SELECT concat(table_schema, '.', table_name), data_length FROM information_schema.tables
	WHERE engine <> 'InnoDB' AND table_schema NOT IN ('mysql', 'information_schema', 'performance_schema', 'sys') ORDER BY 2 DESC"`

// While an official image sets a server up, that listens only on its socket. Both lists wait for TCP.
var scripts = map[string]tools{
	PostgreSQL: {
		extension: ".pgdump",
		directory: `sql -c 'SHOW data_directory'`,
		accounts:  `pg_dumpall -w --roles-only`,
		sizes:     `sql -F ' ' -c "SELECT pg_database_size(oid), datname FROM pg_database WHERE NOT datistemplate AND has_database_privilege(oid, 'CONNECT')"`,
		savers:    []string{"pg_dump", "pg_dumpall"},
		loaders:   []string{"psql", "pg_isready", "pg_restore", "cat"},
		login: setting + `unset PGHOST PGHOSTADDR PGDATABASE
user=$(setting POSTGRES_USER POSTGRESQL_USERNAME PGUSER)
PGUSER=${user:-postgres} PGPASSWORD=$(setting POSTGRES_PASSWORD POSTGRESQL_PASSWORD PGPASSWORD)
export PGUSER PGPASSWORD PGOPTIONS='-c statement_timeout=0 -c lock_timeout=0'
if port=$(sed -n 4p "$PGDATA/postmaster.pid" 2>/dev/null); then export PGPORT="$port"; fi
sql() { psql -XqAtw -v ON_ERROR_STOP=1 -d template1 "$@"; }
`,
		list: `pg_isready -h 127.0.0.1 -d template1 >&2
main=$(setting POSTGRES_DB POSTGRESQL_DATABASE)
printf '%s\n' "$PGUSER" "${main:-$PGUSER}"
sql -c 'SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate ORDER BY 1'`,
		save: `pg_dump -w -Fc -Z0 --lock-wait-timeout=600000 -d "$1"`,

		// TimescaleDB must be told of a restore, and of its end. Other servers ignore the setting.
		// The file keeps the rights for the next attempt, in case this one ends without the database.
		load: printRights + `$3 || owners='--no-owner --no-acl'
restore() { PGOPTIONS='-c timescaledb.restoring=on' pg_restore -w --exit-on-error $owners "$@"; }
owner=$(sql -c "SELECT datdba::regrole FROM pg_database WHERE datname = '$2'" </dev/null)
noted=/tmp/ringside-rights-$2.sql
if ! rights=$(cat "$noted" 2>/dev/null) && [ -n "$owner" ]; then
	rights=$(print_rights "$2" "$3")
	(printf '%s\n' "$rights" >"$noted") 2>/dev/null || true
fi
sql -c "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '$2'" -c "DROP DATABASE IF EXISTS \"$2\"" </dev/null
if [ "$1" = "$2" ]; then
	restore --create -d template1
else
	sql -c "CREATE DATABASE \"$2\" TEMPLATE template0 OWNER ${owner:-DEFAULT}" </dev/null
	restore -d "$2"
fi
cat >/dev/null
printf '%s\n' "$rights" | grant_rights "$2"
rm -f "$noted" || true
timescale=$(sql -d "$2" -c "SELECT extnamespace::regnamespace FROM pg_extension WHERE extname = 'timescaledb'")
[ -z "$timescale" ] || sql -d "$2" -c "SELECT $timescale.timescaledb_post_restore()"
sql -d "$2" -c ANALYZE`,
	},

	MySQL: {
		extension: ".sql",
		directory: `sql -e 'SELECT @@datadir'`,
		accounts:  printMySQLAccounts,
		sizes:     `sql -e "/*!80003 SET information_schema_stats_expiry = 0 */; SELECT concat(sum(data_length + index_length), ' ', table_schema) FROM information_schema.tables GROUP BY table_schema"`,
		savers:    []string{"mariadb-dump or mysqldump"},
		loaders:   []string{"mariadb or mysql", "cat", "sed"},
		login: setting + `unset MYSQL_HOST MARIADB_HOST
client=$(command -v mariadb || echo mysql)
sql() { "$client" -u"$user" --default-character-set=utf8mb4 --max-allowed-packet=1G -NB "$@"; }
user=root MYSQL_PWD=$(setting MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD)
export MYSQL_PWD
other=$(setting MARIADB_USER MYSQL_USER)
if [ -n "$other" ] && ! sql -e 'DO 1' 2>/dev/null; then
	user=$other MYSQL_PWD=$(setting MARIADB_PASSWORD MYSQL_PASSWORD)
fi
`,
		list: `isolated=$(sql -e 'SELECT @@skip_networking')
[ "$isolated" = 0 ] || { echo 'the server is still being set up' >&2; exit 1; }
printf '%s\n' "${other:-root}" "$(setting MARIADB_DATABASE MYSQL_DATABASE)"
sql -e "SELECT schema_name, default_collation_name FROM information_schema.schemata
	WHERE schema_name NOT IN ('mysql', 'information_schema', 'performance_schema', 'sys') AND schema_name NOT LIKE '#%' ORDER BY 1"`,

		// Only InnoDB has snapshots. Other tables are locked, and go into a file so that no link delays their writers,
		// provided that the server has room for it.
		save: `dump=$(command -v mariadb-dump || echo mysqldump) database=$1
case $("$dump" --help) in
*set-gtid-purged*) how=--set-gtid-purged=OFF ;;
*dump-history*) how=--dump-history ;;
esac
save() { "$dump" -u"$user" $how --default-character-set=utf8mb4 --max-allowed-packet=1G --hex-blob --no-tablespaces "$@"; }
locked=$(sql -re "SELECT table_name FROM information_schema.tables WHERE table_schema = '$database' AND engine <> 'InnoDB'")
IFS='
'
set -f
shift
if [ -n "$locked" ]; then
	file=$(sql -e 'SELECT @@tmpdir')/ringside-$$.sql
	need=$(sql -e "SELECT coalesce(sum(data_length), 0) * 3 DIV 1024 + 65536 FROM information_schema.tables WHERE table_schema = '$database' AND engine <> 'InnoDB'")
	free=$(df -Pk "${file%/*}" 2>/dev/null | { read -r _ && IFS=' ' read -r _ _ _ free _ && echo "$free"; }) || free=0
	if [ "$free" -gt "$need" ]; then
		(umask 077; exec 3>"$file" 4<"$file"; rm "$file"; save --lock-tables -- "$database" $locked >&3; cat <&4)
	else
		save --lock-tables -- "$database" $locked
	fi
	for table in $locked; do set -- "$@" "--ignore-table=$database.$table"; done
fi
save --single-transaction --routines --events "$@" "$database"`,

		// Views and triggers would fail if their definer does not exist on this server, and only root may name another.
		load: `for id in $(sql -e "SELECT id FROM information_schema.processlist WHERE db = '$2'"); do sql -e "KILL $id" || true; done
sql -e "SET sql_mode = ANSI_QUOTES, foreign_key_checks = 0; DROP DATABASE IF EXISTS \"$2\"; CREATE DATABASE \"$2\" COLLATE $4"
if $3 && [ "$user" = root ]; then
	sql --binary-mode "$2"
else
	{ LC_ALL=C sed -E '/^(\/\*!|CREATE )/s/DEFINER=[^ *]+@[^ *]+//' || echo 'sed has failed;'; } | sql --binary-mode "$2"
fi`,
	},
}
