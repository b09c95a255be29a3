package ledger

import (
	"context"
	"database/sql"
	"database/sql/driver"

	"modernc.org/sqlite"

	"ringside/backends/base/secrets"
)

// maskingConnector is the only connector to the database. It masks known secrets in every string
// argument, so that they are never written to the file.
type maskingConnector struct{ dsn string }

func openDB(dsn string) *sql.DB { return sql.OpenDB(maskingConnector{dsn}) }

// Driver implements driver.Connector.
func (d maskingConnector) Driver() driver.Driver { return &sqlite.Driver{} }

// Connect implements driver.Connector.
func (d maskingConnector) Connect(context.Context) (driver.Conn, error) {
	c, err := d.Driver().Open(d.dsn)
	if err != nil {
		return nil, err
	}
	return masking{c.(connection)}, nil
}

// connection is the part of SQLite's connection that database/sql uses.
type connection interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.QueryerContext
	driver.Pinger
	driver.SessionResetter
	driver.Validator
}

type masking struct{ connection }

// CheckNamedValue implements driver.NamedValueChecker.
func (masking) CheckNamedValue(v *driver.NamedValue) (err error) {
	v.Value, err = driver.DefaultParameterConverter.ConvertValue(v.Value)
	if s, ok := v.Value.(string); ok {
		v.Value = secrets.Mask(s)
	}
	return err
}
