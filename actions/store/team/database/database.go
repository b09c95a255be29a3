// Package database is the client of a team's PostgreSQL database. It only calls the functions of
// the schema, one per round trip, so it also works behind a pooler.
package database

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/secrets"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

const (
	maxAnswer  = 256 << 20 // bytes
	bulkLimit  = time.Minute
	probeEvery = 500 * time.Millisecond
)

// DB is a team's database. It is safe for concurrent use. Once a call has failed to reach it, all
// calls fail at once, until a probe in the background gets an answer.
type DB struct {
	fleet *fleet.Fleet
	life  context.Context
	stop  context.CancelFunc

	opening sync.Mutex
	pool    connections

	mu   sync.Mutex
	away error // nil while the database answers

	witness witness
}

// New returns the database of a fleet that has a team. It connects on first use.
func New(f *fleet.Fleet) *DB {
	d := &DB{fleet: f}
	d.life, d.stop = context.WithCancel(context.Background())
	return d
}

// Close ends the connections, without waiting for a database that does not answer.
func (d *DB) Close() {
	d.stop()
	safe.Go("close the team's database", func() {
		d.opening.Lock()
		defer d.opening.Unlock()
		if d.pool != nil {
			d.pool.Close()
		}
	})
}

func (d *DB) open(ctx context.Context) (connections, error) {
	d.opening.Lock()
	defer d.opening.Unlock()
	if d.pool != nil || d.life.Err() != nil {
		return d.pool, d.life.Err()
	}
	team := d.fleet.Team
	c, err := parseURL(team.Database)
	if err != nil {
		return nil, err
	}
	if login, ok := d.fleet.Credentials[team.Credential]; ok {
		if c.ConnConfig.Password, err = login.Secret(ctx); err != nil {
			return nil, err
		}
		if login.Username != "" {
			c.ConnConfig.User = login.Username
		}
	} else if c.ConnConfig.Password != "" {
		secrets.Login(c.ConnConfig.User, c.ConnConfig.Password)
	}
	dropClientSettings(c.ConnConfig.RuntimeParams)
	c.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeExec // PgBouncer loses prepared statements
	c.ConnConfig.ConnectTimeout, c.ConnConfig.MaxProtocolMessageBodyLen = team.Timeout, maxAnswer
	c.ConnConfig.RuntimeParams["application_name"] = "ringside"
	if c.ConnConfig.ValidateConnect == nil && namesSeveralServers(c.ConnConfig) {
		c.ConnConfig.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
	}
	c.MaxConns = 4
	c.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false } // Call retries instead
	pool, err := pgxpool.NewWithConfig(d.life, c)
	if err != nil {
		return nil, err
	}
	d.pool = pool
	return pool, nil
}

// namesSeveralServers reports whether there may be a primary to look for. That costs a round trip.
func namesSeveralServers(c *pgx.ConnConfig) bool {
	mayHaveAddresses := net.ParseIP(c.Host) == nil && !strings.HasPrefix(c.Host, "/")
	return mayHaveAddresses || slices.ContainsFunc(c.Fallbacks, func(o *pgconn.FallbackConfig) bool { return o.Host != c.Host || o.Port != c.Port })
}

// dropClientSettings removes settings of psql that pgx would send to the server, which refuses them.
// Those that demand protection or choose the server stay, and so remain an error.
func dropClientSettings(params map[string]string) {
	for _, key := range []string{"keepalives", "keepalives_idle", "keepalives_interval", "keepalives_count", "tcp_user_timeout",
		"fallback_application_name", "sslcompression", "gsslib", "gssdelegation"} {
		delete(params, key)
	}
	if mode := params["gssencmode"]; mode == "disable" || mode == "prefer" {
		delete(params, "gssencmode")
	}
}

// Login returns the role that this process asks for. A pooler may replace it.
func (d *DB) Login(ctx context.Context) (string, error) {
	pool, err := d.open(ctx)
	if err != nil {
		return "", unusable(err)
	}
	return pool.Config().ConnConfig.User, nil
}

// Call calls a function of the schema, and decodes its answer into out unless that is nil. Every
// error wraps actions.ErrNoTeam. A call that failed may still have been committed.
func (d *DB) Call(ctx context.Context, function string, in, out any) error {
	return d.call(ctx, d.fleet.Team.Timeout, function, in, out)
}

// Bulk is like Call, with time for a lot of data. Nobody should be waiting for it.
func (d *DB) Bulk(ctx context.Context, function string, in, out any) error {
	return d.call(ctx, max(bulkLimit, d.fleet.Team.Timeout), function, in, out)
}

func (d *DB) call(ctx context.Context, limit time.Duration, function string, in, out any) error {
	d.mu.Lock()
	away := d.away
	d.mu.Unlock()
	if away != nil {
		return away
	}
	text, err := json.Marshal(in)
	if err == nil {
		text, err = d.ask(ctx, limit, function, text)
	}
	switch {
	case err == nil && out == nil:
		return nil
	case err == nil:
		err = json.Unmarshal(text, out)
	case ctx.Err() == nil && !answered(err):
		return d.lost(unusable(err))
	}
	return unusable(err)
}

func (d *DB) ask(ctx context.Context, limit time.Duration, function string, in []byte) (out []byte, err error) {
	pool, err := d.open(ctx)
	if err != nil {
		return nil, err
	}
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	var heard []byte
	asked := time.Now()
	query := fmt.Sprintf("SELECT heard, ringside.%s($1::jsonb) FROM ringside.attend(ringside.expect(%d, $2::jsonb)) heard", function, Version)
	for range 2 { // the connections in the pool may be from before a restart
		err = pool.QueryRow(limited, query, string(in), d.witness.greeting(d.fleet, function)).Scan(&heard, &out)
		if err == nil || answered(err) || limited.Err() != nil || errors.As(err, new(*pgconn.ConnectError)) {
			break
		}
		pool.Reset()
	}
	if err != nil && ctx.Err() == nil && (limited.Err() != nil || pgconn.Timeout(err)) {
		pool.Reset()
		err = fmt.Errorf("no answer within %s", human.Span(limit))
	}
	if err == nil {
		err = d.witness.hear(heard, asked)
	}
	return out, err
}

// answered reports whether an error is the answer of a working database to a statement. One that
// refuses writes counts as gone.
func answered(err error) bool {
	var e *pgconn.PgError
	if !errors.As(err, &e) || errors.As(err, new(*pgconn.ConnectError)) {
		return false
	}

	const connection, readOnly, noResources, shutdown, inputOutput = "08", "25006", "53", "57", "58"
	return !slices.ContainsFunc([]string{connection, readOnly, noResources, shutdown, inputOutput}, func(class string) bool { return strings.HasPrefix(e.Code, class) })
}

// lost remembers that the database does not answer, and returns the first reason.
func (d *DB) lost(why error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.away == nil {
		d.away = why
		safe.Go("probe the team's database", d.probe)
	}
	return d.away
}

func (d *DB) probe() {
	for pause := probeEvery; d.life.Err() == nil; pause = min(pause+probeEvery/2, 10*probeEvery) {
		retry.Rest(d.life, pause, nil)
		if _, err := d.ask(d.life, d.fleet.Team.Timeout, "texts", []byte("[]")); err == nil || answered(err) {
			break
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.away = nil
}

// denied is PostgreSQL's code for a missing right.
const denied = "42501"

// explainRefusal adds what to do to the errors of PostgreSQL that a setup can cause.
func explainRefusal(e *pgconn.PgError) error {
	err := fmt.Errorf("%w: %s", actions.ErrNoTeam, sanitize.Line(e.Message))
	switch e.Code {
	case "RS001":
		return otherFleetError{advice.Errorf("%w; give this fleet a database of its own, or if it is the same fleet, run %s as the database's owner", err, adoptFleet())}
	case "42883":
		return advice.Errorf("%w: its schema is older than this ringside's; run %s as its owner", actions.ErrNoTeam, advice.Command("team init"))
	case "3F000":
		return advice.Errorf("%w; run %s", err, advice.Command("team init"))
	case denied:
		return advice.Errorf("%w; %s prints the grants that your role needs", err, advice.Command("team init"))
	case "28P01":
		passwords := "~/.pgpass"
		if fleet.IsServeAccount() {
			passwords = fleet.ServeHome + "/.pgpass"
		}
		return fmt.Errorf(`%w; check your role, and its password in "credential:" or %s`, err, passwords)
	}
	return err
}

func unusable(err error) error {
	if err == nil {
		return nil
	}
	why := err.Error()
	var e *pgconn.PgError
	if errors.As(err, &e) {
		return explainRefusal(e)
	}
	if c := new(*pgconn.ConnectError); errors.As(err, c) {
		lines := strings.Split((*c).Unwrap().Error(), "\n") // one for each address and TLS mode
		why = lines[len(lines)-1] + adviseOnTLS(err)
	}
	return fmt.Errorf("%w: %s", actions.ErrNoTeam, sanitize.Line(why))
}

// Text returns a string as the database may have it: without secrets, and without NUL.
func Text(s string) string { return strings.ReplaceAll(secrets.Mask(s), "\x00", "") }

// connections is what Ringside uses of pgx's pool. Behind an interface, its generic types are not compiled
// again in each package that uses a DB.
type connections interface {
	Begin(context.Context) (pgx.Tx, error)
	Exec(ctx context.Context, query string, args ...any) (pgconn.CommandTag, error)
	QueryRow(ctx context.Context, query string, args ...any) pgx.Row
	Config() *pgxpool.Config
	Reset()
	Close()
}
