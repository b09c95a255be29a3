package webserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// Shell runs scripts on a host. *ssh.Host implements it.
type Shell interface {
	Spec() fleet.Host
	Output(context.Context, ssh.Script) ([]byte, error)
}

// runScript returns what a script prints, without what the login shell printed before it.
func runScript(ctx context.Context, h Shell, name, text string, args ...string) (string, error) {
	const mark = "ringside:answers\n"
	out, err := h.Output(ctx, ssh.Script{Name: name, Text: "echo " + mark + text, Args: args, Limit: mostBytes, Sudo: h.Spec().SSH.Sudo})
	_, printed, ran := strings.Cut(string(out), mark)
	if err == nil && !ran {
		err = errors.New("the host did not run the script")
	}
	return printed, err
}

// A process of a container has a further ID in NSpid. Workers have their master's name.
const listServers = `depth() { grep -s ^NSpid "$1/status" | wc -w; }
own=$(depth /proc/$$)
for f in $(grep -lsxE "$1" /proc/[0-9]*/comm); do
	p=${f%/*}
	read -r name <"$f" && read -r _ _ _ parent _ <"$p/stat" || continue
	above=; read -r above <"/proc/$parent/comm"
	[ "$above" = "$name" ] || [ "$(depth "$p")" != "$own" ] || printf '%s %s\n' "$name" "$(tr '\0\n' '  ' <"$p/cmdline")"
done 2>/dev/null
[ -d /proc/1 ] || echo hidden
`

// ErrHidden means that a host may run more web servers than were found.
var ErrHidden = errors.New("other users' processes are hidden")

// ServersOn returns the web servers that run on a host, outside containers.
func ServersOn(ctx context.Context, h Shell) (servers []Server, _ error) {
	out, err := runScript(ctx, h, "web-servers", listServers, strings.Join(slices.Sorted(maps.Keys(readers)), "|"))
	for _, line := range slices.Compact(slices.Sorted(strings.Lines(out))) {
		switch words := append(strings.Fields(line), ""); {
		case words[0] == "hidden":
			err = ErrHidden
		case readers[words[0]] != nil:
			servers = append(servers, Server{Program: words[0], Args: words[1:], Files: filesOn(h)})
		}
	}
	return servers, err
}

const printFiles = `[ ! -d "$1" ] || set -- "$1/*"
dir=${1%/*}
[ ! -d "$dir" ] || [ -r "$dir" ] || printf '\0!%s' "$dir"
IFS=
for f in $1; do
	[ -f "$f" ] || continue
	if [ -r "$f" ]; then printf '\0 '; cat "$f"; else printf '\0!%s' "$f"; fi
done
exit 0
`

func filesOn(h Shell) Files {
	return func(ctx context.Context, pattern string) (texts []string, _ error) {
		out, err := runScript(ctx, h, "web-files", printFiles, pattern)
		for _, part := range strings.Split(out, "\x00")[1:] {
			if file, denied := strings.CutPrefix(part, "!"); denied {
				err = fmt.Errorf("the SSH user cannot read %s", sanitize.Line(file))
			} else {
				texts = append(texts, strings.TrimPrefix(part, " "))
			}
		}
		return texts, err
	}
}

const dockerThere = "docker -H unix:///run/docker.sock "

var publishedPorts = lazyregexp.New(`(\S*:\d+)(?:-\d+)?->(\d+)(?:-(\d+))?/tcp`)

// ContainersOn returns the running containers of a host's own Docker. Program is "" for those that
// are no web servers.
func ContainersOn(ctx context.Context, h Shell) (servers []Server, _ error) {
	out, err := runScript(ctx, h, "web-containers", dockerThere+`ps --no-trunc --format '{{.Names}}\t{{.Image}}\t{{.Networks}}\t{{.Ports}}\t{{.Command}}'`)
	for line := range strings.Lines(out) {
		fields := strings.SplitN(line, "\t", 5)
		if len(fields) < 5 {
			continue
		}

		name, _, _ := strings.Cut(sanitize.Line(fields[0]), ",")
		command := strings.Trim(fields[4], "\"\n")
		s := Server{Container: name, Program: ProgramIn(command, fields[1]), Args: strings.Fields(command)}
		if fields[2] != "host" {
			s.Published = parsePublished(fields[3])
		}
		s.Files = FilesIn(func(ctx context.Context, file string, _ int64) ([]byte, error) {
			archive, err := runScript(ctx, h, "web-files", dockerThere+`cp -- "$1" - 2>/dev/null; exit 0`, name+":"+file)
			return []byte(archive), err
		})
		servers = append(servers, s)
	}
	return servers, err
}

// parsePublished reads a list such as "0.0.0.0:80-81->80-81/tcp, 9000/tcp".
func parsePublished(text string) []Published {
	const widestRange = 16
	ports := []Published{}
	for _, match := range publishedPorts.FindAllStringSubmatch(text, -1) {
		public, _ := parseListener(match[1])
		first, _ := strconv.Atoi(match[2])
		last, _ := strconv.Atoi(cmp.Or(match[3], match[2]))
		for i := range min(last-first+1, widestRange) {
			ports = append(ports, Published{public.Bind, public.Port + i, first + i})
		}
	}
	return ports
}
