// Package propose works out the configuration of a service from its Compose file and from what its
// servers already run. It changes nothing.
package propose

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/distribution/reference"

	"ringside/actions/services/inplace"
	"ringside/backends/base/databases"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// NoRole leaves a part out of the configuration.
const NoRole fleet.RoleKind = "none"

// Kinds lists the answers to the question of how a part runs.
var Kinds = []string{string(fleet.Job), string(fleet.Worker), string(fleet.Singleton), string(fleet.LongLived), string(NoRole)}

// Answers holds what the user has said in advance.
type Answers struct {
	Web    string
	Port   int
	Health string
	Roles  map[string]string

	Strategy    string
	OwnProxy    string            // the part that takes HTTPS itself, whatever its image
	Routes      []string          // as in /cable=cable:28080
	Directories map[string]string // Data or Ship, by path

	// WhyNotInPlace says what the servers lack for that strategy, or returns "". If it is nil, they lack nothing.
	WhyNotInPlace func() string
}

// Question is something that the Compose file does not say.
type Question struct {
	Text, Help string
	Flag       string   // answers it, with the answer appended
	Choices    []string // nil asks for a port
	Proposal   string   // "" if there is none
	Optional   bool     // without a terminal, the proposal stands
}

// Accepts reports whether an answer is valid.
func (q Question) Accepts(answer string) bool {
	if q.Choices != nil {
		return slices.Contains(q.Choices, answer)
	}
	port, err := strconv.ParseUint(answer, 10, 16)
	return err == nil && port > 0
}

// Asker returns a valid answer to a question.
type Asker func(Question) (string, error)

// App says how the parts of a Compose file are deployed.
type App struct {
	Project    string
	Web        compose.Part
	Port       int
	BuiltFrom  string // the part whose build section makes the image, or ""
	Image      string // that names a release, if it is not built
	Repository string // of an image that is not built
	Health     string
	Within     time.Duration // how long the slowest part may take to turn healthy
	Roles      []Role
	Labels     map[string]map[string]string // of every part of the file

	InPlace    bool
	Reason     string // for the strategy
	Obstacle   string // why it is not in place, though it should be
	OwnProxy   compose.Part
	LosesHTTPS bool // the web part publishes port 443, but the server's proxy gets that
	Routes     []fleet.FurtherRoute
	Data       []string // directories of this machine
	Untracked  []string // those of them that have files
}

// Role is a part besides the one that gets the users.
type Role struct {
	compose.Part
	Kind fleet.RoleKind
}

// ChooseApp decides what each part of a Compose file is, and asks where the file leaves that open.
func ChooseApp(file compose.Outline, given Answers, ask Asker) (app App, err error) {
	if err := given.check(file.Parts); err != nil {
		return app, err
	}
	app.Labels = file.ListLabels()
	if file.Parts, err = app.leaveHTTPSToProxy(file.Parts, given); err != nil {
		return app, err
	}
	if err := app.chooseStrategy(file.Parts, given, ask); err != nil {
		return app, err
	}
	if err := app.chooseEntrance(file.Parts, given, ask); err != nil {
		return app, err
	}
	if err := app.addRoutes(file.Parts, given.Routes); err != nil {
		return app, err
	}

	app.Project, app.Health = file.Project, "/"
	if port, target := findHealthURL(app.Web.HealthTest); port == app.Port && app.OwnProxy.Name == "" {
		app.Health = target
	}
	app.Health = cmp.Or(given.Health, app.Health)

	for _, part := range file.Parts {
		app.Within = max(app.Within, part.HealthTime)
		if part.Name == app.Web.Name {
			continue
		}
		if app.InPlace {
			app.Roles = append(app.Roles, Role{part, cmp.Or(fleet.RoleKind(given.Roles[part.Name]), fleet.LongLived)})
			continue
		}
		kind, err := chooseKind(part, app.Web, given, ask)
		if err != nil {
			return app, err
		}
		app.Roles = append(app.Roles, Role{part, kind})
	}
	err = app.findImage(file.Parts)
	return app, err
}

func (a Answers) check(parts []compose.Part) error {
	for _, name := range append(slices.Sorted(maps.Keys(a.Roles)), a.Web, a.OwnProxy) {
		if name != "" && !slices.Contains(namesOf(parts), name) {
			return fmt.Errorf("the Compose file has no active service named %q; it has %s", name, strings.Join(namesOf(parts), ", "))
		}
	}
	for name, kind := range a.Roles {
		if !slices.Contains(Kinds, kind) {
			return fmt.Errorf("--role %s=%s: the kind must be one of %s", name, kind, strings.Join(Kinds, ", "))
		}
		if name == a.Web {
			return fmt.Errorf("--role %s=%s: choose a service other than the one in --web", name, kind)
		}
	}
	return nil
}

func namesOf(parts []compose.Part) (names []string) {
	for _, p := range parts {
		names = append(names, p.Name)
	}
	return names
}

// Well-known images that are not the site, and the usual words for each kind of part.
var (
	toolImage = regexp.MustCompile(`(^|/)(adminer|phpmyadmin|pgadmin4|mailhog|mailpit)([:@]|$)`)
	edgeImage = regexp.MustCompile(`(^|/)(traefik|nginx-proxy|caddy-docker-proxy|acme-companion|certbot)([:@]|$)`)

	webWords    = regexp.MustCompile(`(?i)^(web|www|app|front|site|server)`)
	timerWords  = regexp.MustCompile(`(?i)schedul|cron|beat|clock`)
	workerWords = regexp.MustCompile(`(?i)work|sidekiq|queue|consum|horizon`)
	jobWords    = regexp.MustCompile(`(?i)migrat|db:prepare|collectstatic|flyway|dbmate|liquibase`)
)

func chooseWeb(parts []compose.Part, given Answers, ask Asker) (_ compose.Part, err error) {
	candidates := slices.DeleteFunc(slices.Clone(parts), func(p compose.Part) bool { return given.Roles[p.Name] != "" })
	if len(candidates) == 0 {
		return compose.Part{}, errors.New("the Compose file has no active service that could serve users")
	}
	choices := namesOf(candidates)
	prefer := func(wanted func(compose.Part) bool) {
		if slices.ContainsFunc(candidates, wanted) {
			candidates = slices.DeleteFunc(candidates, func(p compose.Part) bool { return !wanted(p) })
		}
	}

	prefer(func(p compose.Part) bool {
		return !isBacking(p) && !edgeImage.MatchString(p.Base) && !p.Awaited
	})
	prefer(func(p compose.Part) bool { return p.Ports != nil || p.Routed != 0 })
	prefer(func(p compose.Part) bool { return p.Published != nil })
	inDoubt := len(candidates) > 1

	prefer(func(p compose.Part) bool {
		return !slices.ContainsFunc(parts, func(o compose.Part) bool { return o.Published != nil && slices.Contains(o.Needs, p.Name) })
	})
	prefer(func(p compose.Part) bool { return webWords.MatchString(p.Name) })
	prefer(func(p compose.Part) bool { return p.Built })
	name := cmp.Or(given.Web, candidates[0].Name)
	if inDoubt && given.Web == "" {
		if name, err = ask(Question{Text: "Which part serves the users?", Flag: "--web ", Choices: choices, Proposal: name}); err != nil {
			return compose.Part{}, err
		}
	}
	return parts[slices.Index(namesOf(parts), name)], nil
}

func choosePort(web compose.Part, given int, ask Asker) (int, error) {
	tested, _ := findHealthURL(web.HealthTest)
	usual := slices.DeleteFunc(slices.Clone(web.Ports), func(port int) bool { return !compose.IsWebPort(port) })
	switch {
	case given != 0:
		return given, nil
	case len(web.Ports) == 1, len(usual) == 1:
		return web.Ports[0], nil
	case web.Ports == nil && cmp.Or(web.Routed, tested) != 0:
		return cmp.Or(web.Routed, tested), nil
	}

	q := Question{Text: "On which port does " + web.Name + " speak HTTP?", Flag: "--port "}
	if web.Ports != nil {
		q.Proposal = strconv.Itoa(web.Ports[0])
	}
	answer, err := ask(q)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(answer)
}

var localURL = regexp.MustCompile(`(?:http://|\s)((?:localhost|127\.0\.0\.1|0\.0\.0\.0|\[::1\])[^\s'"|;),]*)`)

// findHealthURL returns what a container's own health check requests, or the port 0. A query or a
// login may hold a secret, so such a check is not copied.
func findHealthURL(test string) (port int, target string) {
	m := localURL.FindStringSubmatch(strings.ReplaceAll(test, "--noproxy ", "--noproxy="))
	if m == nil || strings.ContainsAny(m[1], "?$") || !strings.ContainsAny(m[0], ":/") {
		return 0, ""
	}
	u, err := url.Parse("http://" + m[1])
	if err != nil {
		return 0, ""
	}
	port, _ = strconv.Atoi(cmp.Or(u.Port(), "80"))
	return port, cmp.Or(u.EscapedPath(), "/")
}

const kindsHelp = `  job         runs to its end once for each release, as a migration does
  worker      keeps running; old and new overlap during a swap
  singleton   keeps running, but never twice, as a scheduler must
  long-lived  is started once, and no deploy replaces it
  none        is left out`

func chooseKind(part, web compose.Part, given Answers, ask Asker) (fleet.RoleKind, error) {
	kind, ofRelease := fleet.RoleKind(given.Roles[part.Name]), slices.Contains(web.Twins, part.Name)
	switch {
	case !ofRelease && kind.Lasts():
		return "", fmt.Errorf("%s cannot be a %s: it would run the image of %s instead of its own; make it long-lived, or use --strategy in-place", part.Name, kind, web.Name)
	case kind != "":
		return kind, nil
	case part.Awaited && slices.Contains(web.Needs, part.Name) && jobWords.MatchString(part.Name+" "+part.Image+" "+part.Command):
		return fleet.Job, nil
	case part.Scale == 0, edgeImage.MatchString(part.Image), part.Awaited && !ofRelease:
		return NoRole, nil
	case !ofRelease:
		return fleet.LongLived, nil
	case part.Awaited:
		return fleet.Job, nil
	case part.Scale > 1:
		return fleet.Worker, nil
	}

	answer, err := ask(Question{Text: fmt.Sprintf("%s has the image of %s. How does it run?", part.Name, web.Name), Help: kindsHelp,
		Flag: "--role " + part.Name + "=", Choices: Kinds, Proposal: string(guessKind(part))})
	return fleet.RoleKind(answer), err
}

// guessKind goes by a part's name and command. In doubt, it must not run twice.
func guessKind(part compose.Part) fleet.RoleKind {
	switch words := part.Name + " " + part.Command; {
	case timerWords.MatchString(words):
	case workerWords.MatchString(words):
		return fleet.Worker
	case jobWords.MatchString(words) && !part.Restarts:
		return fleet.Job
	case isTemplate(part):
		return NoRole
	}
	return fleet.Singleton
}

// isTemplate reports whether a part only exists for others to inherit from.
func isTemplate(part compose.Part) bool {
	return part.Command == "" && !part.Restarts && slices.Contains([]string{"base", "common", "defaults"}, part.Name)
}

var (
	oneOffName    = regexp.MustCompile(`(?i)(^|[-_.])(init|initdb|initiali[sz]er?|seed(er|s)?|setup|create[a-z]*|install(er)?|bootstrap|configurator|provision|migrat[a-z]*|fixtures|permissions|chown)($|[-_.])`)
	oneOffCommand = regexp.MustCompile(`(?i)db:(seed|migrate|prepare|setup)|\bmigrate\b|collectstatic|\bchown\b|\bnew-site\b`)
)

// isOneOff reports whether a part is likely to end by itself. A restart policy would repeat it for ever.
func isOneOff(part compose.Part) bool {
	goesOn := strings.Contains(part.Command, "&&") || strings.Contains(part.Command, ";")
	hasSign := part.NeverRestarts || oneOffName.MatchString(part.Name) || (oneOffCommand.MatchString(part.Command) && !goesOn)
	return part.Awaited || (hasSign && !part.Restarts && part.Published == nil)
}

func isBacking(p compose.Part) bool {
	return databases.IsImage(p.Base) || toolImage.MatchString(p.Base)
}

func (app *App) findImage(parts []compose.Part) error {
	for _, part := range append([]compose.Part{app.Web}, parts...) {
		if part.Built && (part.Name == app.Web.Name || slices.Contains(app.Web.Twins, part.Name)) {
			app.BuiltFrom = part.Name
			return nil
		}
	}

	// A release is named after the application, and not after the nginx in front of it.
	namesake := app.Web
	if behind := findApplication(parts, app.Web); app.InPlace && compose.IsProxyImage(app.Web.Base) && behind.Name != "" {
		namesake = behind
	}
	if namesake.Built {
		app.BuiltFrom = namesake.Name
		return nil
	}

	named, err := reference.ParseNormalizedNamed(namesake.Image)
	if err != nil {
		return fmt.Errorf("the image of %s, %q, is not a valid name; set the variables in it", namesake.Name, namesake.Image)
	}
	app.Image = namesake.Image
	app.Repository = reference.FamiliarName(named)
	return nil
}

// isWorker reports whether a deploy gives a part a restart policy, if its file names none.
func (app App) isWorker(r Role) bool {
	if app.InPlace { // such a service's roles are not written
		return slices.Contains(r.Twins, app.Web.Name) && inplace.IsWorkerName(r.Name)
	}
	return r.Kind.Lasts()
}

// Remarks returns what is fine on a developer's machine, but may surprise on a server.
func (app App) Remarks() (remarks []string) {
	var stayDown []string
	if app.Web.NeverRestarts {
		stayDown = append(stayDown, app.Web.Name)
	}
	for _, r := range app.Roles {
		if !r.Restarts && !app.isWorker(r) && r.Kind != fleet.Job && r.Kind != NoRole && !isOneOff(r.Part) && !isTemplate(r.Part) {
			stayDown = append(stayDown, r.Name)
		}
		if r.Kind != fleet.LongLived {
			continue
		}

		if r.Built && !app.InPlace {
			remarks = append(remarks, fmt.Sprintf("%s is built once, and later deploys do not update it: a release has only one image, the image of %s", r.Name, app.Web.Name))
		}
		for _, port := range r.Published {
			if !port.Local && (!app.InPlace || isBacking(r.Part)) {
				remarks = append(remarks, fmt.Sprintf("%s opens port %d to everyone who can reach the server; remove the port, or put 127.0.0.1: before it", r.Name, port.Number))
			}
		}
	}

	remarks = slices.Concat(remarks, app.describeUntracked(), app.describeUnrouted())
	if app.LosesHTTPS {
		remarks = append(remarks, fmt.Sprintf("%s does not get port 443, because the server's proxy serves HTTPS; if it has its own certificate, run init again with --own-proxy %[1]s", app.Web.Name))
	}
	if app.Obstacle != "" {
		remarks = append(remarks, app.Obstacle)
	}
	if stayDown != nil {
		remarks = append(remarks, fmt.Sprintf("a reboot leaves %s stopped; add restart: unless-stopped in the Compose file", strings.Join(stayDown, ", ")))
	}
	return remarks
}
