package database

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"ringside/backends/base/lazyregexp"
)

var namesTLSMode = lazyregexp.New(`[?&](sslmode|ssl)=`)

// parseURL verifies TLS where PostgreSQL's own default would send the password to whoever answers. A mode in
// the URL or in PGSSLMODE stands.
func parseURL(address string) (*pgxpool.Config, error) {
	c, err := pgxpool.ParseConfig(address)
	if err != nil || namesTLSMode.MatchString(address) || os.Getenv("PGSSLMODE") != "" {
		return c, err
	}

	hasRemoteFallback := slices.ContainsFunc(c.ConnConfig.Fallbacks, func(f *pgconn.FallbackConfig) bool { return !isLocal(f.Host) })
	if isLocal(c.ConnConfig.Host) && !hasRemoteFallback {
		return c, nil
	}

	separator := "?"
	if strings.Contains(address, "?") {
		separator = "&"
	}
	return pgxpool.ParseConfig(address + separator + "sslmode=verify-full")
}

func isLocal(host string) bool {
	isSocket := strings.HasPrefix(host, "/")
	return isSocket || host == "localhost" || net.ParseIP(host).IsLoopback()
}

// adviseOnTLS returns what to do if a connection has failed for its encryption, and otherwise "".
func adviseOnTLS(err error) string {
	switch {
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return "; add sslrootcert=FILE to the team's URL, with the certificate of the server's authority, and use a host name that the server's certificate has"
	case strings.Contains(err.Error(), "server refused TLS connection"):
		return "; turn TLS on in the server, or, on a network that you trust, set sslmode=disable in the team's URL"
	}
	return ""
}
