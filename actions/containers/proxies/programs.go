package proxies

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/retry"
	"ringside/backends/docker"
)

// program is a proxy that looks up its upstreams only when it loads its configuration.
type program struct {
	name         string
	files        []string // of its configuration, unless test prints that
	test, reload []string // nil if Ringside cannot do that
	argv         []string
	resolves     bool // the exception: it looks them up for each connection
}

// programIn recognises one by the command lines of a container's processes.
func programIn(lines []string) (_ program, found bool) {
	for i, line := range lines {
		line, isNginx := strings.CutPrefix(line, "nginx: master process ")
		argv := strings.Fields(line)
		if len(argv) == 0 {
			continue
		}

		switch name := path.Base(argv[0]); {
		case isNginx:
			call := append([]string{argv[0]}, optionsIn(argv, "-c", "-p", "-e")...)
			if directives := nginxDirectives.FindStringSubmatch(line); directives != nil {
				call = append(call, "-g", directives[1])
			}
			return program{name: "nginx", argv: argv, test: slices.Concat(call, []string{"-T"}), reload: slices.Concat(call, []string{"-s", "reload"})}, true
		case name == "haproxy":
			p := program{name: "HAProxy", argv: argv, files: filesIn(argv)}
			p.test = append([]string{argv[0], "-c"}, optionsIn(argv, "-f")...)
			if isFirstProcess := i == 0; isFirstProcess && slices.Contains(argv, "-W") {
				p.reload = []string{"sh", "-c", "kill -USR2 1"} // Docker may take a signal of its own for a manual stop
			}
			return p, true
		case name == "varnishd":
			return program{name: "Varnish", argv: argv, files: append(filesIn(argv), "/etc/varnish")}, true
		case (name == "httpd" || name == "apache2") && strings.Contains(line, "FOREGROUND"):
			p := program{name: "Apache", argv: argv, files: []string{"/usr/local/apache2/conf", "/etc/apache2", "/etc/httpd"}}
			p.test = append([]string{argv[0], "-t"}, optionsIn(argv, "-f", "-d")...)
			if name == "apache2" {
				p.test[0] = "apache2ctl" // it sets the variables that Debian's files use
			}
			return p, true
		case name == "caddy" && optionsIn(argv, "--config") != nil:
			test := append([]string{argv[0], "validate"}, optionsIn(argv, "--config", "--adapter", "--envfile")...)
			return program{name: "Caddy", argv: argv, test: test, resolves: true}, true
		}
	}
	return program{}, false
}

var nginxDirectives = lazyregexp.New(` -g (.*;)`)

// optionsIn returns some options, each followed by its value.
func optionsIn(argv []string, names ...string) (options []string) {
	for i, word := range argv[:len(argv)-1] {
		if slices.Contains(names, word) {
			options = append(options, word, argv[i+1])
		}
	}
	return options
}

func filesIn(argv []string) []string {
	return slices.DeleteFunc(optionsIn(argv, "-f"), func(word string) bool { return word == "-f" })
}

// Limits on a proxy's configuration, and on the time that it may take to load it.
const (
	configSize  = 8 << 20
	reloadLimit = 15 * time.Second
	pace        = 200 * time.Millisecond
)

func (p Proxy) readConfiguration(ctx context.Context) (configuration, error) {
	var text string
	err := p.unread
	switch {
	case err != nil:
	case p.files == nil && p.test != nil:
		text, err = p.run(ctx, p.test)
	default:
		text, err = p.readFiles(ctx)
	}
	return configuration(comment.ReplaceAllString(text, "")), err
}

func (p Proxy) readFiles(ctx context.Context) (string, error) {
	var text strings.Builder
	for _, file := range p.files {
		archive, err := p.e.ReadArchive(ctx, p.ID, file, configSize)
		for files := tar.NewReader(bytes.NewReader(archive)); err == nil; {
			if _, err = files.Next(); err == nil {
				_, err = io.Copy(&text, io.LimitReader(files, configSize))
			}
		}
		if !errors.Is(err, io.EOF) {
			return "", err
		}
	}
	if text.Len() == 0 {
		return "", errors.New("its configuration was not found")
	}
	return text.String(), nil
}

// exitError is that of a command which ran.
type exitError struct {
	program   string
	code      int
	complaint string
}

func (e *exitError) Error() string {
	return fmt.Sprintf("%s exited with code %d: %.200s", e.program, e.code, e.complaint)
}

// run returns a command's standard output.
func (p Proxy) run(ctx context.Context, argv []string) (string, error) {
	var output strings.Builder
	var complaint string
	code, err := p.e.Exec(ctx, p.ID, argv, func(l docker.LogLine) {
		if l.Stream != docker.Stderr && output.Len() <= configSize {
			output.WriteString(l.Text + "\n")
		}
		if !strings.Contains(complaint, "[emerg]") && !strings.Contains(complaint, "[ALERT]") {
			complaint = l.Text
		}
	})

	switch {
	case err != nil:
		return "", err
	case code != 0:
		return "", &exitError{path.Base(argv[0]), code, complaint}
	case output.Len() > configSize:
		return "", errors.New("its configuration is too large to read")
	}
	return output.String(), nil
}

// testAndReload returns once the proxy has a new worker.
func (p Proxy) testAndReload(ctx context.Context) error {
	if _, err := p.run(ctx, p.test); err != nil {
		return err
	}
	before, err := readProcesses(ctx, p.e, p.ID, "PID")
	if err != nil {
		return err
	}
	if _, err := p.run(ctx, p.reload); err != nil {
		return err
	}

	for until := time.Now().Add(reloadLimit); time.Now().Before(until) && retry.Rest(ctx, pace, nil); {
		now, err := readProcesses(ctx, p.e, p.ID, "PID")
		if err != nil || slices.ContainsFunc(now, func(pid string) bool { return !slices.Contains(before, pid) }) {
			return err
		}
	}
	return errors.New("it started no new worker after a reload")
}

// readProcesses returns one column of a container's processes: the one with the title, or the last.
func readProcesses(ctx context.Context, e *docker.Engine, id, title string) (column []string, _ error) {
	processes, err := e.Top(ctx, id)
	if err != nil {
		return nil, err
	}
	at := slices.Index(processes.Titles, title)
	if at < 0 {
		at = max(0, len(processes.Titles)-1)
	}
	for _, row := range processes.Rows {
		if at < len(row) {
			column = append(column, row[at])
		}
	}
	return column, nil
}
