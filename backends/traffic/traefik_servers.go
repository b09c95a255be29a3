package traffic

import (
	"context"
	"errors"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/fleet"
)

// routes is what Traefik's file says of a service.
//
// After a server is added, the new release has it and the one before does not. A switch must know that
// from any machine, and without the engines. So the file keeps the idle colour's servers in a comment,
// whenever they are not on the same engines as the live colour's.
type routes struct {
	text       string // as it would be without restarts
	restarts   map[string]Restart
	colour     fleet.Colour
	live, idle []string
	begin, end int // of the lines that list the live servers; 0 if they have another form
}

const idleRemark = "# ringside: the idle colour has "

var (
	idleLine    = lazyregexp.New(`(?m)^` + idleRemark + `(.*)\n?`)
	serverLine  = lazyregexp.New(serverPattern)
	serverLines = lazyregexp.New(`(?:` + serverPattern + `)+`)
)

const serverPattern = `(?m:^[ \t]*- +\{? *url: *["']?([\w.:/@\[\]-]+)["']? *\}?[ \t]*(?:#.*)?\r?(?:\n|\z))`

func (t *traefik) parseRoutes(text string) (r routes, _ error) {
	text, r.restarts = withoutRestarts(text)
	r.text = text
	for _, server := range slices.Concat(t.Blue, t.Green) {
		r.live = append(r.live, slices.Repeat([]string{server}, len(named(text, server)))...)
	}

	switch r.colour = t.colourAmong(r.live); {
	case len(r.live) == 0:
		return routes{}, &reason{why: t.File + ": it lists neither colour; " + ToAdopt}
	case r.colour == "", len(slices.Compact(slices.Clone(r.live))) < len(r.live):
		return routes{}, &reason{why: t.File + ": it must list the addresses of one colour exactly once, and none of the other"}
	}

	r.findLines()
	r.idle = t.counterparts(r.colour, r.live)
	if m := idleLine.FindStringSubmatch(text); m != nil {
		if noted := common(t.Values(r.colour.Other()), strings.Fields(m[1])); len(noted) > 0 {
			r.idle = noted
		}
	}
	return r, nil
}

// findLines also adds the servers in them that the configuration no longer has.
func (r *routes) findLines() {
	for _, lines := range serverLines.FindAllString(r.text, -1) {
		var listed []string
		for _, m := range serverLine.FindAllStringSubmatch(lines, -1) {
			listed = append(listed, m[1])
		}
		if len(common(r.live, listed)) < len(r.live) {
			continue
		}

		r.live = append(r.live, slices.DeleteFunc(listed, func(server string) bool { return slices.Contains(r.live, server) })...)
		begin := strings.Index(r.text, "\n"+lines) + 1
		if next, _, _ := strings.Cut(r.text[begin+len(lines):], "\n"); indentOf(next) <= indentOf(lines) || strings.TrimSpace(next) == "" { // no weight follows
			r.begin, r.end = begin, begin+len(lines)
		}
		return
	}
}

func indentOf(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }

func common(these, those []string) []string {
	return slices.DeleteFunc(slices.Clone(these), func(s string) bool { return !slices.Contains(those, s) })
}

// colourAmong returns the only colour that has some of the servers, or "".
func (t *traefik) colourAmong(servers []string) fleet.Colour {
	for _, c := range fleet.Colours {
		if len(common(servers, t.Values(c))) > 0 && len(common(servers, t.Values(c.Other()))) == 0 {
			return c
		}
	}
	return ""
}

// counterparts returns the other colour's servers on the same engines.
func (t *traefik) counterparts(c fleet.Colour, servers []string) (others []string) {
	own, other := t.Values(c), t.Values(c.Other())
	if len(own) != len(other) {
		return other
	}
	for i, server := range own {
		if slices.Contains(servers, server) {
			others = append(others, other[i])
		}
	}
	return others
}

// switchRoutes returns the text that sends users to the idle colour.
func (t *traefik) switchRoutes(r routes) (string, error) {
	text, err := exchange(r.text, r.live, r.idle)
	if err != nil && r.end > 0 {
		first := serverLine.FindStringSubmatch(r.text[r.begin:])
		text, err = r.text[:r.begin], nil
		for _, server := range r.idle {
			text += strings.Replace(strings.TrimSuffix(first[0], "\n"), first[1], server, 1) + "\n"
		}
		text += r.text[r.end:]
	}
	return t.noteIdle(routes{text: text, colour: r.colour.Other(), live: r.idle, idle: r.live}), err
}

// noteIdle returns the text with its comment up to date.
func (t *traefik) noteIdle(r routes) string {
	text := idleLine.ReplaceAllString(r.text, "")
	if sameSet(r.idle, t.counterparts(r.colour, r.live)) {
		return text
	}
	return strings.TrimSuffix(text, "\n") + "\n" + idleRemark + strings.Join(r.idle, " ") + "\n"
}

// describe adds the file's part to a view.
func (t *traefik) describe(r routes, v *View) {
	v.Kept, v.KeptName = r.colour, joined(r.live)
	if t.Router != "" {
		return
	}

	v.Fixed = r.end == 0
	r.markRestarts(v.side(r.colour))
	for c, listed := range map[fleet.Colour][]string{r.colour: r.live, r.colour.Other(): r.idle} {
		side := v.side(c)
		side.Listed = listed
		for i, server := range t.Values(c) {
			if !slices.Contains(listed, server) {
				side.Lacks = slices.Compact(append(side.Lacks, t.engineOf(c, i)))
			}
		}
	}
}

// engineOf returns the engine of a colour's ith server: by its address, or else by its place in the list.
func (t *traefik) engineOf(c fleet.Colour, i int) string {
	server, engines, ports := t.Values(c)[i], t.service.EnginesOf(c), t.service.Ports
	for _, engine := range engines {
		if ports.On(engine).Address(c) == hostOf(server) {
			return engine
		}
	}
	if len(t.Values(c)) == len(engines)*ports.Replicas() {
		return engines[i/ports.Replicas()]
	}
	return server
}

// Enlist sets the servers that the idle colour gets users on, once it is live.
func (p *Proxy) Enlist(ctx context.Context, idle fleet.Colour, servers []string) error {
	op := "list the servers of " + string(idle)
	t, ok := p.drv.(*traefik)
	if !ok {
		return p.fail(op, errors.ErrUnsupported)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	r, err := t.readKept(ctx)
	if err == nil && r.colour == idle {
		err = &reason{why: string(idle) + " has the users"}
	}
	if err != nil {
		return p.fail(op, err)
	}

	r.idle = servers
	after := t.noteIdle(r)
	if !strings.Contains(after, "healthCheck") {
		after = strings.Replace(after, serversLine, healthCheck(t.Traefik, p.Domain(), p.gate)+serversLine, 1)
	}
	return p.fail(op, t.file.write([]byte(withRestarts(r.text, r.restarts)), []byte(withRestarts(after, r.restarts))))
}
