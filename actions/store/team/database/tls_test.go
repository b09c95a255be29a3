package database

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

func TestTLSIsVerifiedUnlessTheServerIsLocalOrAModeIsNamed(t *testing.T) {
	for _, c := range []struct {
		address, variable string
		want              bool
	}{
		{address: "postgres://db.example/ringside", want: true},
		{address: "postgres://192.0.2.1/ringside?application_name=x", want: true},
		{address: "postgres://localhost:5432,db.example:5432/ringside", want: true},
		{address: "postgres:///ringside?host=db.example", want: true},
		{address: "postgres://db.example/ringside?sslmode=prefer"},
		{address: "postgres://db.example/ringside", variable: "disable"},
		{address: "postgres://127.0.0.1/ringside"},
		{address: "postgres://[::1]/ringside"},
		{address: "postgres:///ringside?host=/run/postgresql"},
	} {
		t.Setenv("PGSSLMODE", c.variable)
		config, err := parseURL(c.address)
		if err != nil {
			t.Fatal(err)
		}

		isVerified := config.ConnConfig.TLSConfig != nil && !config.ConnConfig.TLSConfig.InsecureSkipVerify
		for _, fallback := range config.ConnConfig.Fallbacks {
			isVerified = isVerified && fallback.TLSConfig != nil && !fallback.TLSConfig.InsecureSkipVerify
		}
		if isVerified != c.want {
			t.Errorf("%+v: got verified: %t", c, isVerified)
		}
	}
}

func TestAServerWithoutTrustedTLSGetsNoLogin(t *testing.T) {
	t.Setenv("PGSSLMODE", "")
	stranger := httptest.NewTLSServer(nil) // for its certificate
	defer stranger.Close()

	for answer, want := range map[string]string{"N": "set sslmode=disable", "S": "add sslrootcert=FILE"} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer listener.Close()

		heard := make(chan []byte, 1)
		go func() {
			conn, err := listener.Accept()
			if err != nil {
				heard <- nil
				return
			}
			defer conn.Close()

			io.ReadFull(conn, make([]byte, 8)) // the request for TLS
			io.WriteString(conn, answer)
			if answer == "S" {
				conn = tls.Server(conn, stranger.TLS)
			}
			rest, _ := io.ReadAll(conn)
			heard <- rest
		}()

		config, err := parseURL("postgres://ops:hunter2@db.example/ringside")
		if err != nil {
			t.Fatal(err)
		}
		config.ConnConfig.LookupFunc = func(context.Context, string) ([]string, error) { return []string{listener.Addr().String()}, nil }

		_, err = pgconn.ConnectConfig(t.Context(), &config.ConnConfig.Config)
		if got := unusable(err); got == nil || !strings.Contains(got.Error(), want) {
			t.Errorf("the server answers %s: got %v, want the advice %q", answer, got, want)
		}
		if rest := <-heard; len(rest) > 0 {
			t.Errorf("the server answers %s: it has heard %q, want nothing", answer, rest)
		}
	}
}
