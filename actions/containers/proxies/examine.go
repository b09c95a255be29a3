package proxies

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/proxyconf"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/webserver"
)

// examineLimit allows for a test that waits for a name server.
const examineLimit = 45 * time.Second

// Examination is what a proxy's configuration is like now. The running process may have loaded another.
type Examination struct {
	Proxy
	Refusal  string // why it would neither reload nor start again
	Untested error  // why that is unknown

	config configuration // "" if it could not be read
	passes []webserver.Pass
	sites  []string
}

// Examine tests the configuration, and changes nothing.
func (p Proxy) Examine(ctx context.Context) Examination {
	ctx, cancel := context.WithTimeout(ctx, examineLimit)
	defer cancel()

	x := Examination{Proxy: p}
	switch {
	case p.unread != nil:
		x.Untested = p.unread
		return x
	case p.test == nil:
		x.Untested = errors.New("there is no test for " + p.name)
		x.config, _ = p.readConfiguration(ctx)
		return x
	}

	output, err := p.run(ctx, p.test)
	if exit, ran := errors.AsType[*exitError](err); ran && exit.hasVerdict() && !p.mayLackRights(ctx, exit) {
		x.Refusal = exit.describe()
	} else {
		x.Untested = err
	}

	if err != nil || p.name != "nginx" {
		output = x.readSetup(ctx)
	}
	x.config = configuration(comment.ReplaceAllString(output, ""))
	x.passes = webserver.PassesIn(p.reader(), output)
	return x
}

// reader is the program's name in the package webserver.
func (p program) reader() string { return cmp.Or(webserver.ProgramIn(p.argv[0], ""), "nginx") }

var logPrefix = lazyregexp.New(`^.*\[emerg\] (\d+#\d+: )?`)

func (e *exitError) describe() string {
	return fmt.Sprintf("%.200s", logPrefix.ReplaceAllString(e.complaint, ""))
}

// hasVerdict is false if the test is missing, or was killed.
func (e *exitError) hasVerdict() bool { return e.code < 126 }

// ownResource matches what only the real process may open: its output, also as a linked log, and its ports.
var ownResource = lazyregexp.New(`/dev/|/proc/|\blogs?\b|\.pid\b|\bbind\b`)

// mayLackRights reports whether the test was denied something that the real process may get.
func (p Proxy) mayLackRights(ctx context.Context, exit *exitError) bool {
	if !strings.Contains(strings.ToLower(exit.complaint), "permission denied") {
		return false
	}
	users, err := readProcesses(ctx, p.e, p.ID, "UID")
	return err != nil || len(slices.Compact(users)) != 1 || ownResource.MatchString(exit.complaint)
}

// readSetup notes the sites, and returns the text of all files, or "" if some are unknown.
func (x *Examination) readSetup(ctx context.Context) string {
	read := webserver.FilesIn(func(ctx context.Context, file string, limit int64) ([]byte, error) {
		return x.e.ReadArchive(ctx, x.ID, file, limit)
	})

	var all []string
	server := webserver.Server{Container: x.Name, Program: x.reader(), Args: x.argv}
	server.Files = func(ctx context.Context, pattern string) ([]string, error) {
		texts, err := read(ctx, pattern)
		all = append(all, texts...)
		return texts, err
	}

	setup, err := server.ReadSetup(ctx)
	for _, site := range setup.Sites {
		x.sites = append(x.sites, site.Name)
	}
	if err != nil {
		return ""
	}
	return strings.Join(all, "\n")
}

// MustLoadFor reports whether the proxy has to load its configuration if c is stopped and started.
func (x Examination) MustLoadFor(c *docker.Container) bool {
	mayBeUpstream := x.config == "" || x.config.mayPassTo(x.namesOf(c))
	return c.ID == x.ID || (x.MayRemember(c) && mayBeUpstream)
}

// UsesPort reports whether the proxy sends requests to that port of c.
func (x Examination) UsesPort(c *docker.Container, port int) bool {
	return CanName(x.Container, c) && x.passesToPort(append(x.namesOf(c), c.Addresses...), port)
}

// FailsFor reports whether the refusal names c, so that its start may be the cure.
func (x Examination) FailsFor(c *docker.Container) bool {
	words := strings.FieldsFunc(x.Refusal, func(r rune) bool { return strings.ContainsRune(` "':`, r) })
	return slices.ContainsFunc(append(x.namesOf(c), c.Service), func(name string) bool { return slices.Contains(words, name) })
}

// DescribeSitesOf names the sites that need c, which is the proxy or an upstream. It is "" if there are none.
func (x Examination) DescribeSitesOf(c *docker.Container) string {
	isUpstream := CanName(x.Container, c) && x.config.passesTo(x.namesOf(c)...)
	if x.config == "" || (c.ID != x.ID && !isUpstream) {
		return ""
	}

	sites, share := x.sites, ""
	switch {
	case x.name == "nginx" && isUpstream:
		sites = x.sitesPassingTo(x.namesOf(c))
	case x.name == "nginx":
		sites = proxyconf.ServerNames(proxyconf.ParseNginx(string(x.config)))
	case isUpstream:
		share = "one or more of "
	}

	sites = slices.Compact(slices.Sorted(slices.Values(sites)))
	sites = slices.DeleteFunc(sites, func(name string) bool { return name == "" || name == "_" })
	switch len(sites) {
	case 0:
		if c.ID == x.ID {
			return "the sites in its configuration"
		}
		return "a site behind " + x.Name
	case 1:
		share = ""
	}
	return sanitize.Line(share + human.Few(sites, 8))
}

// HasOnlyPathsFor reports whether c is an upstream, but of no front page.
func (x Examination) HasOnlyPathsFor(c *docker.Container) bool {
	return CanName(x.Container, c) && x.passesOnlyPathsTo(x.namesOf(c))
}
