package compose

import (
	"fmt"
	"testing"

	"github.com/compose-spec/compose-go/v2/types"
)

func TestOpenPorts(t *testing.T) {
	for _, c := range []struct{ image, port, want string }{
		{"postgres:18", "5432:5432", "[{5432 5432 database}]"},
		{"postgres:18", "127.0.0.1:5432:5432", "[]"},
		{"postgres:18", "10.0.0.5:5432:5432", "[]"},
		{"adminer", "80:8080", "[{8080 80 console}]"},
		{"team/mail", "8025:8025", "[{8025 8025 console}]"},
		{"gitea/gitea", "2222:22", "[{22 2222 }]"},
		{"caddy", "443:443", "[]"},
	} {
		ports, err := types.ParsePortConfig(c.port)
		if err != nil {
			t.Fatal(err)
		}

		var s types.ServiceConfig
		s.Image, s.Ports = c.image, ports
		if got := fmt.Sprint(findOpenPorts(s)); got != c.want {
			t.Errorf("%s with %s: got %s, want %s", c.image, c.port, got, c.want)
		}
	}
}
