package traffic

import (
	"bytes"
	"context"
	"fmt"
	"net/url"
	"path"
	"strconv"
	"strings"

	"ringside/backends/base/bound"
	"ringside/backends/base/proc"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/traffic/dynamic"
)

// maxDirectory limits all of a Traefik's files together.
const maxDirectory = 16 << 20

// runPrivately runs a script whose input and output may hold secrets. It prints "ringside:" first.
func runPrivately(ctx context.Context, on machine, script string, input []byte, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*remoteLimit)
	defer cancel()

	if r, isRemote := on.(remote); isRemote {
		s := ssh.Script{Name: "proxy", Text: "printf ringside:\n" + script, Args: args, Limit: maxDirectory, Repeatable: input == nil}
		if input != nil {
			s.Input = bytes.NewReader(input)
		}
		return r.host.Answer(ctx, s)
	}

	out, complaint := bound.NewOutput(maxDirectory), bound.NewOutput(4<<10)
	cmd := proc.Command(ctx, "sh", append([]string{"-c", script, "sh"}, args...)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(input), out, complaint
	if err := proc.Run(cmd); err != nil {
		return nil, fmt.Errorf("%s: %w", strings.TrimSpace(complaint.String()), err)
	}
	return []byte(out.String()), nil
}

// directoryScript prints each file's name and text, with a NUL before both.
const directoryScript = `for f in "$1"*.yaml "$1"*.yml "$1"*.toml "$1"*/*.yaml "$1"*/*.yml "$1"*/*.toml "$1"` + dynamic.UsersPrefix + `????????????????; do
	[ -f "$f" ] || continue
	printf '\000%s\000' "$f"
	case $f in *.toml) false ;; *) tr -d '\000' 2>/dev/null <"$f" ;; esac || printf %s "$2"
done`

func (t *traefik) readDirectory(ctx context.Context) (dynamic.Directory, error) {
	out, err := runPrivately(ctx, t.file.on, directoryScript, nil, t.File[:strings.LastIndexByte(t.File, '/')+1], dynamic.Opaque)
	if err != nil {
		return nil, err
	}

	dir := dynamic.Directory{}
	parts := strings.Split(string(out), "\x00")
	for i := 1; i+1 < len(parts); i += 2 {
		dir[parts[i]] = parts[i+1]
	}
	return dir, nil
}

// ReadDirectory returns the files beside that of a Traefik. They may hold secrets.
func (p *Proxy) ReadDirectory(ctx context.Context) (dynamic.Directory, error) {
	dir, err := p.drv.(*traefik).readDirectory(ctx)
	return dir, p.fail("read "+path.Dir(p.spec.Traefik.File), err)
}

// Site describes the service to the functions that work out the files of a proxy which OwnsFile.
func (p *Proxy) Site() dynamic.Site { return p.drv.(*traefik).site }

func (p *Proxy) describeSite(s fleet.Service) dynamic.Site {
	t := p.spec.Traefik
	site := dynamic.Site{Name: s.Name, Service: strings.TrimSuffix(t.Service, "@file"), Router: strings.TrimSuffix(t.Router, "@file"), File: t.File, Domain: p.Domain()}
	if path.Base(path.Dir(t.File)) == RoutesDir {
		site.Mount = RoutesMount
	}
	if u, err := url.Parse(p.spec.URL); err == nil {
		site.Origin = u.Scheme + "://" + p.userHost()
	}
	if len(s.Engines) > 0 {
		site.IP = s.Ports.On(s.Engines[0]).IP
	}
	return site
}

// PresumeFile returns the directory as it is once CreateFile has run.
func (p *Proxy) PresumeFile(dir dynamic.Directory) dynamic.Directory {
	if _, exists := dir[p.spec.Traefik.File]; exists {
		return dir
	}
	return dir.With(dynamic.Directory{p.spec.Traefik.File: TraefikRoutes(*p.spec.Traefik, p.Domain(), p.gate)})
}

// writeFiles goes from the files that were read to those that are wanted. The site's own comes last, so
// that a new name never lacks a middleware that the site has.
func (t *traefik) writeFiles(ctx context.Context, was, will dynamic.Directory) error {
	further := t.site.FurtherFile()
	if text, changes := will[further]; changes {
		if err := t.putFile(ctx, further, text); err != nil {
			return err
		}
	}

	text, changes := will[t.File]
	if !changes {
		return nil
	}
	_, _, err := t.file.edit(ctx, func(before []byte) ([]byte, error) {
		if string(before) != was[t.File] && string(before) != text {
			return nil, &reason{why: "someone else changed " + t.File + " at the same time", hint: "run the command again"}
		}
		return []byte(text), nil
	})
	return err
}

// putScript needs only the right to write to the directory, since an edit may have left the file to root.
// The copy keeps its mode, and a file that has not arrived whole is not used.
const putScript = `set -e; f=$(readlink -f "$1"); rm -f "$f.new"
[ ! -e "$f" ] || { cp "$f" "$f.new"; chmod u+w "$f.new"; }
cat >"$f.new"; [ "$(wc -c <"$f.new")" -eq "$2" ]; mv -f "$f.new" "$f"`

// putFile removes the file for "".
func (t *traefik) putFile(ctx context.Context, name, text string) (err error) {
	ctx = context.WithoutCancel(ctx) // it also rolls back
	if text == "" {
		_, err = runPrivately(ctx, t.file.on, `rm -f "$1"`, nil, name)
	} else {
		_, err = runPrivately(ctx, t.file.on, putScript, []byte(text), name, strconv.Itoa(len(text)))
	}
	return err
}

// SetRoutes gives a proxy which OwnsFile the further routes of a release. An edit always wins here, since
// nothing may keep a site closed; the plan of a deploy has shown the conflicts.
func (p *Proxy) SetRoutes(ctx context.Context, routes []fleet.FurtherRoute) error {
	t := p.drv.(*traefik)
	p.mu.Lock()
	defer p.mu.Unlock()

	dir, err := t.readDirectory(ctx)
	if err != nil {
		return p.fail("set the routes", err)
	}
	change, err := t.site.ApplyRoutes(dir, routes)
	if err == nil {
		err = t.writeFiles(ctx, dir, change.Files)
	}
	return p.fail("set the routes", err)
}
