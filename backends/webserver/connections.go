package webserver

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/sanitize"
)

// Connections is whom a host talks to, or has within about a minute.
type Connections struct {
	From, To []Contact           // only with the addresses that were asked about
	Held     map[string][]Socket // by unit: those that it has opened
}

// Contact is another machine, and the port at the server's end.
type Contact struct {
	Address string
	Port    int
}

// Socket is one open connection. Runs store it.
type Socket struct {
	Peer string `json:"peer"`
	Port int    `json:"port"` // its own
}

//go:embed connections.sh
var listConnections string

// ReadConnections reads a host's connections. Visitors' addresses stay on the host.
func ReadConnections(ctx context.Context, h Shell, addresses []string) (Connections, error) {
	out, err := runScript(ctx, h, "connections", listConnections, addresses...)

	c := Connections{Held: map[string][]Socket{}}
	for line := range strings.Lines(sanitize.Lines(out)) {
		words := strings.Fields(line)
		if len(words) < 3 {
			continue
		}

		port, _ := strconv.Atoi(words[len(words)-1])
		switch words[0] {
		case "from":
			c.From = append(c.From, Contact{words[1], port})
		case "to":
			c.To = append(c.To, Contact{words[1], port})
		case "held":
			c.Held[words[1]] = append(c.Held[words[1]], Socket{words[2], port})
		}
	}
	return c, err
}

// Words count, not priorities: what a daemon writes to stderr arrives as "info".
const countErrors = `[ -n "$(journalctl --system -qn 1 2>/dev/null)" ] || exit 0
now=$(date +%s)
journalctl -q -o cat --unit="$1" --since="@$((now - $2))" --until="@$((now + 1 - $3))" | head -n 50000 | grep -ciE 'error|fatal'
exit 0
`

// CountErrors returns how many errors a unit has logged, from some time ago until less time ago.
func CountErrors(ctx context.Context, h Shell, unit string, from, until time.Duration) (int, error) {
	out, err := runScript(ctx, h, "unit-errors", countErrors, unit, fmt.Sprintf("%.0f", from.Seconds()), fmt.Sprintf("%.0f", until.Seconds()))
	if err != nil {
		return 0, err
	}

	count, err := strconv.Atoi(strings.TrimSpace(out))
	if err != nil {
		return 0, errors.New("the SSH user cannot read the journal")
	}
	return count, nil
}
