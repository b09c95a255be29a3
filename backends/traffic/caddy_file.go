package traffic

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path"
	"strings"
	"time"

	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// started is how Caddy was started, which decides what it loads next.
type started struct {
	known   bool
	config  string // --config
	adapted bool   // the config is a Caddyfile or another format that is not JSON
	resumes bool   // a start loads the config that Caddy saved itself
	at      time.Time
}

// startedBy reads Caddy's command line.
func startedBy(args []string) (s started) {
	for i, arg := range args {
		name, value, joined := strings.Cut(arg, "=")
		if !joined && i+1 < len(args) {
			value = args[i+1]
		}
		switch name {
		case "--config", "-config", "-c":
			s.config = value
		case "--adapter", "-adapter", "-a":
			s.adapted = value != ""
		case "--resume", "-resume", "-r":
			s.resumes = !joined || value != "false"
		}
	}
	name := strings.ToLower(path.Base(s.config))
	s.adapted = s.adapted || strings.Contains(name, "caddyfile") && path.Ext(name) != ".json"
	s.known = len(args) > 0
	return s
}

// start asks Caddy how it was started, at most twice a minute.
func (c *caddy) start(ctx context.Context) started {
	if s := c.started.Load(); s != nil && time.Since(s.at) < 30*time.Second {
		return *s
	}
	var vars struct{ Cmdline []string }
	if _, err := c.do(ctx, http.MethodGet, "/debug/vars", nil, "", &vars); err != nil {
		return started{}
	}
	s := startedBy(vars.Cmdline)
	if s.resumes {
		var admin struct{ Config struct{ Persist *bool } }
		if _, err := c.do(ctx, http.MethodGet, "/config/admin", nil, "", &admin); err != nil {
			return started{}
		}
		s.resumes = admin.Config.Persist == nil || *admin.Config.Persist
	}
	s.at = time.Now()
	c.started.Store(&s)
	return s
}

// kept determines what Caddy loads next.
func (c *caddy) kept(ctx context.Context, v *View) error {
	const adapt = `convert it with "caddy adapt", add the @id, start Caddy with that file and set "file" to it`
	s := c.start(ctx)
	undoes := "a reload or restart of Caddy would undo the switch: "
	if s.resumes {
		undoes = "a reload of Caddy would undo the switch: "
	}
	switch {
	case s.adapted:
		v.lacks(Saves, undoes+"it loads "+sanitize.Line(s.config)+", which is not JSON", adapt)
	case s.known && s.config == "" && !s.resumes:
		v.lacks(Saves, undoes+"it was started without a JSON file", `start it with --config and set "file" to that file, or start it with --resume`)
	case c.File == "" && s.config != "":
		v.lacks(Saves, undoes+"it loads "+sanitize.Line(s.config), `set "file" to that file`)
	case c.File == "" && s.resumes:
		v.Keeps, v.Kept, v.KeptName = true, v.Live, v.LiveName
	case c.File == "":
		v.lacks(Saves, "a reload or restart of Caddy may undo the switch: cannot tell what it loads", `set "file" to its JSON file`)
	case c.loadsAnother(ctx, s.config):
		v.lacks(Saves, undoes+"it loads "+sanitize.Line(s.config)+", not "+c.File, `set "file" to that file`)
	default:
		text, isStale, err := c.file.readAndCheck(ctx)
		if err != nil {
			return err
		}
		found, err := dialsIn(text, c.ID)
		if err != nil {
			v.lacks(Saves, undoes+c.File+": "+err.Error(), "save Caddy's running configuration in that file")
			return nil
		}
		var addresses []string
		for _, d := range found {
			addresses = append(addresses, d.address)
		}
		v.Keeps, v.Kept, v.KeptName = true, colourOf(addresses, c.Upstreams), joined(addresses)
		if isStale {
			c.file.markStale(v, Saves)
		}
	}
	return nil
}

// loadsAnother reports whether config, from Caddy's command line, is a different file with
// the same handler. A path that does not exist here proves nothing: it may be a container's.
func (c *caddy) loadsAnother(ctx context.Context, config string) bool {
	if !path.IsAbs(config) || config == c.File {
		return false
	}
	its, err := c.file.on.stat(ctx, config)
	ours, missing := c.file.on.stat(ctx, c.File)
	if err != nil || missing != nil || its.id == ours.id || c.file.mounted() != unmounted {
		return false
	}
	text, err := c.file.on.read(ctx, config, maxFile)
	if err == nil {
		_, err = dialsIn(text, c.ID)
	}
	return err == nil
}

func (c *caddy) leave(ctx context.Context, to fleet.Colour) error {
	if c.File == "" {
		return &reason{why: "cannot access its saved config"}
	}

	_, _, err := c.file.edit(ctx, func(before []byte) ([]byte, error) {
		after, err := setDials(before, c.ID, c.Upstreams(to))
		if err != nil {
			return nil, &reason{why: c.File + ": " + err.Error()}
		}
		return after, nil
	})
	return err
}

// dial is one upstream in the text of a JSON file.
type dial struct {
	address  string
	from, to int // the quoted address
	object   [2]int
}

// dialsIn returns the upstreams of the handler with the given @id, or the upstream that has
// the @id itself.
func dialsIn(text []byte, id string) (found []dial, err error) {
	if !json.Valid(text) {
		return nil, errors.New("it is not JSON")
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	ids := 0
	// value reads the next value. It returns its first token, and the upstreams that it is or lists.
	var value func() (json.Token, []dial)
	value = func() (json.Token, []dial) {
		first, _ := d.Token() // the text is valid
		var own, listed []dial
		begin, named := int(d.InputOffset())-1, false
		switch first {
		case json.Delim('['):
			for d.More() {
				_, item := value()
				own = append(own, item...)
			}
		case json.Delim('{'):
			for d.More() {
				key, _ := d.Token()
				from := int(d.InputOffset())
				v, inside := value()
				switch s, _ := v.(string); {
				case key == "@id":
					named = s == id
				case key == "upstreams":
					listed = inside
				case key == "dial" && s != "":
					from += bytes.IndexByte(text[from:], '"')
					own = []dial{{address: s, from: from, to: int(d.InputOffset())}}
				}
			}
		default:
			return first, nil
		}
		_, _ = d.Token() // the closing bracket
		if first == json.Delim('{') && own != nil {
			own[0].object = [2]int{begin, int(d.InputOffset())}
		}
		if named {
			ids++
			found = append(listed, own...)
		}
		return first, own
	}
	value()
	switch {
	case ids > 1:
		return nil, fmt.Errorf("it has the @id %s %d times", id, ids)
	case len(found) == 0:
		return nil, fmt.Errorf("it has no upstreams with the @id %s", id)
	}
	return found, nil
}

// setDials changes the upstreams with the given @id, preserving the rest of the text.
func setDials(text []byte, id string, to []string) ([]byte, error) {
	found, err := dialsIn(text, id)
	if err != nil {
		return nil, err
	}
	var out []byte
	at := 0
	for i, d := range found[:min(len(found), len(to))] {
		quoted, _ := json.Marshal(to[i])
		out = append(append(out, text[at:d.from]...), quoted...)
		out, at = append(out, text[d.to:d.object[1]]...), d.object[1]
	}
	for _, address := range to[min(len(found), len(to)):] {
		quoted, _ := json.Marshal(address)
		out = fmt.Appendf(out, `, {"dial": %s}`, quoted)
	}
	out = append(out, text[found[len(found)-1].object[1]:]...)
	if now, err := dialsIn(out, id); err != nil || len(now) != len(to) {
		return nil, errors.New("the @id names one upstream, but the release has several addresses; put @id on the reverse_proxy handler")
	}
	return out, nil
}
