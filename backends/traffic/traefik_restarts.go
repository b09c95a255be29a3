package traffic

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// In Traefik's file, a restart turns the line of a server into a comment:
//
//	# ringside: out for a restart (started=1799503123456,grace=10): - url: http://10.0.0.12:19001
//
// That server still belongs to its colour, so a switch ends the mark.
const restartRemark = "# ringside: out for a restart"

var restartLine = lazyregexp.New(`(?m)^([ \t]*)` + restartRemark + ` \(([\w=,-]*)\): (.*)$`)

// withoutRestarts returns the text with all its servers in place, and the marks by server.
func withoutRestarts(text string) (string, map[string]Restart) {
	marks := map[string]Restart{}
	for _, m := range restartLine.FindAllStringSubmatch(text, -1) {
		if server := serverLine.FindStringSubmatch(m[3]); server != nil {
			marks[server[1]] = *parseRestart(m[2])
		}
	}
	return restartLine.ReplaceAllString(text, "${1}${3}"), marks
}

// withRestarts is the reverse of withoutRestarts.
func withRestarts(text string, marks map[string]Restart) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		if server := serverLine.FindStringSubmatch(line); server != nil {
			if mark, isOut := marks[server[1]]; isOut {
				indent := indentOf(line)
				line = fmt.Sprintf("%s%s (%s): %s", line[:indent], restartRemark, mark.encode(), line[indent:])
			}
		}
		b.WriteString(line)
	}
	return b.String()
}

// markRestarts adds the servers that are out to those that the API lists.
func (r routes) markRestarts(side *Side) {
	for _, url := range slices.Sorted(maps.Keys(r.restarts)) {
		mark := r.restarts[url]
		side.Servers = slices.DeleteFunc(side.Servers, func(s Server) bool { return s.Name == url }) // Traefik is about to drop it
		side.Servers = append(side.Servers, Server{Name: sanitize.Line(url), Address: hostOf(url), State: Off, Restart: &mark})
	}
}

func (t *traefik) withdraw(ctx context.Context, c fleet.Colour, server string, mark Restart) error {
	err := t.editRestarts(ctx, func(r routes) error {
		r.restarts[server] = mark
		switch {
		case r.colour != c || !slices.Contains(r.live, server):
			return &reason{why: t.File + " no longer lists that server"}
		case r.end == 0:
			return &reason{why: t.File + ` does not list its servers as lines of "- url: ADDRESS"`}
		case len(r.restarts) >= len(r.live):
			return &reason{why: "it is the last server in " + t.File}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return t.awaitServers(ctx, func(inForce []string) bool { return !slices.Contains(inForce, server) })
}

func (t *traefik) readmit(ctx context.Context, _ fleet.Colour, server string) error {
	isLive := false
	err := t.editRestarts(ctx, func(r routes) error {
		delete(r.restarts, server)
		isLive = slices.Contains(r.live, server)
		return nil
	})
	if err != nil || !isLive {
		return err
	}
	return t.awaitServers(ctx, func(inForce []string) bool { return slices.Contains(inForce, server) })
}

// editRestarts writes the marks as change leaves them.
func (t *traefik) editRestarts(ctx context.Context, change func(routes) error) error {
	_, _, err := t.file.edit(ctx, func(before []byte) ([]byte, error) {
		r, err := t.parseRoutes(string(before))
		if err == nil {
			err = change(r)
		}
		return []byte(withRestarts(r.text, r.restarts)), err
	})
	return err
}

func (t *traefik) awaitServers(ctx context.Context, areAsWanted func(inForce []string) bool) error {
	err := awaitLoading(ctx, func(ctx context.Context) bool {
		inForce, _, err := t.inForce(ctx)
		return err == nil && areAsWanted(inForce)
	})
	if err != nil && ctx.Err() == nil {
		return &reason{why: fmt.Sprintf("the file was written, but Traefik did not pick it up within %s", human.Span(applyLimit)), hint: "check Traefik's log"}
	}
	return err
}
