package webserver

import (
	"context"
	_ "embed"
	"strconv"
	"strings"
	"time"

	"ringside/backends/ssh/survey"
)

//go:embed streams.sh
var printSessions string

// CountStreams returns, by server, how many of its open sessions may never end by themselves: TCP
// connections, WebSockets and event streams. A session that HAProxy does not describe is not among them.
func (b *Balancer) CountStreams(ctx context.Context, servers []string) (map[string]int, error) {
	args := append([]string{b.Client.Socket}, servers...)
	out, err := runScript(ctx, b.host, "web-sessions", survey.HAProxyClient+printSessions, args...)
	return countStreams(out), err
}

// countStreams reads lines such as "shop/web1 http MSG_DATA 0x0e 176 1m26s".
func countStreams(sessions string) map[string]int {
	counts := map[string]int{}
	for line := range strings.Lines(sessions) {
		cells := strings.Fields(line)
		if len(cells) != 6 {
			continue
		}

		server, mode, state := cells[0], cells[1], cells[2]
		if mode == "tcp" || state == "MSG_TUNNEL" || (state == "MSG_DATA" && isEventStream(cells[3], cells[4], cells[5])) {
			counts[server]++
		}
	}
	return counts
}

// isEventStream takes a response for one if it has no length and only trickles. HAProxy does not keep its type.
func isEventStream(flags, bytes, age string) bool {
	const (
		hasContentLength = 0x01
		slowestDownload  = 1000 // bytes a second
	)

	bits, badFlags := strconv.ParseUint(flags, 0, 32)
	sent, badBytes := strconv.ParseFloat(bytes, 64)
	if badFlags != nil || badBytes != nil || bits&hasContentLength != 0 {
		return false
	}

	if strings.Contains(age, "d") { // days, which Go does not parse
		return true
	}
	open, _ := time.ParseDuration(age) // without an age, it counts as a download
	return sent < slowestDownload*open.Seconds()
}
