package dynamic

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/base/proxyconf"
	"ringside/backends/fleet"
)

// Directory holds the texts of the files that Traefik loads, by their paths. A text that is no YAML,
// or cannot be read, is Opaque.
type Directory map[string]string

// Opaque stands for the text of a file in which anything may be defined.
const Opaque = "?"

// Site is a service in a Traefik.
type Site struct {
	Name    string // of the service
	Service string // its name in Traefik
	Router  string // set instead of Service if a swap changes that router's service
	File    string // has its router and its servers
	Mount   string // where Traefik sees the directory of File; "" if that is unknown
	Domain  string
	Origin  string // where its redirects lead: https://shop.example
	IP      string // on which its routes are published
}

func (s Site) beside(kind string) string {
	return strings.TrimSuffix(s.File, ".yaml") + "." + kind + ".yaml"
}

// FurtherFile has the routers of routes, further names and redirects.
func (s Site) FurtherFile() string { return s.beside("further") }

// ShippedFile has the user's middlewares and certificates.
func (s Site) ShippedFile() string { return s.beside("shipped") }

// TrialFile has copies of those middlewares while they are tested.
func (s Site) TrialFile() string { return s.beside("trial") }

// CanaryFile has what splits users.
func (s Site) CanaryFile() string { return s.beside("canary") }

// Change is what the site's routers are to become.
type Change struct {
	Files     Directory // only those that differ; "" removes one
	Conflicts []Conflict
	Routers   []RouterChange
}

// Then returns the conflicts and the routers of two changes in a row.
func (c Change) Then(next Change) Change {
	both := Change{Conflicts: slices.Concat(c.Conflicts, next.Conflicts), Routers: slices.Clone(c.Routers)}
	for _, later := range next.Routers {
		i := slices.IndexFunc(both.Routers, func(r RouterChange) bool { return r.Name == later.Name })
		if i < 0 {
			both.Routers = append(both.Routers, later)
			continue
		}
		later.Was = both.Routers[i].Was
		both.Routers[i] = later
	}
	return both
}

// Conflict is a setting that disagrees with an edit on the server. Unless it is overridden, the edit stays.
type Conflict struct {
	File, Entry, Field string
	Setting, Edit      string
}

// ID names a conflict for as long as neither side changes.
func (c Conflict) ID() string { return shortSum(c.Entry, c.Field, c.Setting, c.Edit) }

func (c Conflict) String() string {
	return fmt.Sprintf("%s of %s was edited to %s in %s, but ringside.yaml asks for %s", c.Field, c.Entry, c.Edit, path.Base(c.File), c.Setting)
}

// RouterChange is one router before and after a Change. A side is zero if there is none.
type RouterChange struct {
	Name      string
	Route     string // the route that it serves, or ""
	Host      string // the further name that it serves or redirects, or ""
	Redirects bool
	Was, Will Router
}

// Router is what users notice of a router.
type Router struct {
	Rule        string   `json:"Rule"`
	Middlewares []string `json:"Middlewares"`
}

// Hosts returns the names in its rule.
func (r Router) Hosts() []string { return proxyconf.RuleHosts(r.Rule) }

func describeRouter(o Object) Router {
	return Router{textOf(o, "rule"), namesIn(field(o, "middlewares"))}
}

// Settings is what a deploy asks for, besides the routes of its release.
type Settings struct {
	fleet.Routing
	Live       []fleet.FurtherRoute `json:"live,omitempty"`       // the routes that users have until the release opens
	Next       []fleet.FurtherRoute `json:"next,omitempty"`       // those of the release
	Overridden []string             `json:"overridden,omitempty"` // the IDs of conflicts that the setting wins
}

// ApplySettings gives the site its names and middlewares.
func (s Site) ApplySettings(dir Directory, settings Settings) (Change, error) {
	e, err := s.open(dir, settings.Live)
	if err != nil {
		return Change{}, err
	}

	e.record.Settings = settings.Routing
	e.record.Overridden = settings.Overridden
	e.record.Configured = nil
	for _, r := range settings.Next {
		e.record.Configured = append(e.record.Configured, r.String())
	}

	if err := e.moveSite(); err != nil {
		return Change{}, err
	}
	if err := e.setSiteMiddlewares(); err != nil {
		return Change{}, err
	}
	return e.finish()
}

// ApplyRoutes gives the site the routes of a release. It goes by the settings on the server, so that
// a rollback from any checkout removes no name and no middleware.
func (s Site) ApplyRoutes(dir Directory, routes []fleet.FurtherRoute) (Change, error) {
	e, err := s.open(dir, nil)
	if err != nil {
		return Change{}, err
	}

	e.record.Routes = assignRouters(e.record.Routes, routes, s.Name)
	return e.finish()
}

// editor makes one Change.
type editor struct {
	Site
	dir        Directory
	site       file
	siteRouter string // its name; "" if the file has none that Ringside can read
	further    file
	record     record
	conflicts  []Conflict
}

func (s Site) open(dir Directory, live []fleet.FurtherRoute) (*editor, error) {
	e := &editor{Site: s, dir: dir, record: readRecord(dir[s.FurtherFile()])}

	var err error
	if e.further, err = parse(dir[s.FurtherFile()]); err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", s.FurtherFile(), err)
	}
	if e.record.Wrote == nil {
		e.adoptUnrecorded(live)
	}

	e.site, _ = parse(dir[s.File]) // a template is fine for as long as no setting needs the file
	e.site.text = dir[s.File]
	e.siteRouter = e.findSiteRouter()
	return e, nil
}

// findSiteRouter also finds one that was renamed.
func (e *editor) findSiteRouter() string {
	if e.site.entry(routers, e.Service) != nil {
		return e.Service
	}
	for _, name := range sortedKeys(e.site.section(routers)) {
		router := e.site.entry(routers, name)
		if e.isOwnService(router) && slices.Contains(describeRouter(router).Hosts(), e.Domain) {
			return name
		}
	}
	return ""
}

func (s Site) isOwnService(router Object) bool {
	return strings.TrimSuffix(textOf(router, "service"), "@file") == s.Service
}

// moveSite gives the site a new name of its own, once the settings list its old one as a further name.
func (e *editor) moveSite() error {
	rule := textOf(e.site.entry(routers, e.siteRouter), "rule")
	isOldName := func(name string) bool { return rule == HostRule(name) }
	if !slices.ContainsFunc(slices.Concat(e.record.Settings.Names, e.record.Settings.Redirects), isOldName) {
		return nil
	}

	if err := e.site.set(HostRule(e.Domain), "http", routers, e.siteRouter, "rule"); err != nil {
		return fmt.Errorf("%s: %w", e.File, err)
	}
	return nil
}

func (e *editor) setSiteMiddlewares() error {
	settings := e.record.Settings
	if e.siteRouter == "" {
		if len(settings.Middlewares)+len(settings.Names) > 0 {
			return fmt.Errorf("%s has no router named %s that Ringside can read; restore that name, and remove any template", e.File, e.Service)
		}
		return nil
	}

	wrote := readRecord(e.site.text).Middlewares
	has := namesIn(field(e.site.entry(routers, e.siteRouter), "middlewares"))
	want := namesIn(listOf(settings.Middlewares))

	isEdited := !slices.Equal(has, wrote) && !slices.Equal(has, want)
	conflict := Conflict{e.File, e.siteRouter, "middlewares", describeList(want), describeList(has)}
	switch {
	case isEdited && want == nil: // no setting disagrees
		wrote = nil
	case isEdited && !e.isOverridden(conflict):
		return nil
	default:
		wrote = want
		if err := e.replaceSiteMiddlewares(has, want); err != nil {
			return err
		}
	}
	e.site.text = withRecord(e.site.text, record{Middlewares: wrote})
	return nil
}

func (e *editor) replaceSiteMiddlewares(has, want []string) error {
	if slices.Equal(has, want) {
		return nil
	}
	if err := e.site.set(listOrNil(want), "http", routers, e.siteRouter, "middlewares"); err != nil {
		return fmt.Errorf("%s: %w", e.File, err)
	}
	return nil
}

func listOrNil(names []string) any {
	if len(names) == 0 {
		return nil
	}
	return listOf(names)
}

func describeList(names []string) string { return "[" + strings.Join(names, ", ") + "]" }

// isOverridden records the conflict if it is not.
func (e *editor) isOverridden(c Conflict) bool {
	if slices.Contains(e.record.Overridden, c.ID()) {
		return true
	}
	e.conflicts = append(e.conflicts, c)
	return false
}

// priorityOf returns a router's rank. Without a priority, that is the length of its rule.
func priorityOf(router Object) int {
	if own, err := strconv.ParseFloat(textOf(router, "priority"), 64); err == nil && own != 0 {
		return int(own)
	}
	return len(textOf(router, "rule"))
}

// pinSitePriority writes down the rank that the site has, so that a longer rule cannot take its routes' paths.
func (e *editor) pinSitePriority() {
	router := e.site.entry(routers, e.siteRouter)
	hasRoutes := slices.ContainsFunc(e.record.Routes, func(r route) bool { return !r.Retired })
	if hasRoutes && router != nil && field(router, "priority") == nil {
		_ = e.site.set(priorityOf(router), "http", routers, e.siteRouter, "priority") // the routes outrank it either way
	}
}

const furtherHead = "# Ringside writes the routers of routes, names and redirects here. A deploy keeps your edits.\n"

func (e *editor) finish() (Change, error) {
	e.pinSitePriority()
	if router := e.site.entry(routers, e.siteRouter); router != nil {
		e.record.Site = router
	}
	if e.further.text == "" {
		e.further.text = furtherHead
	}
	if err := e.mergeFurther(); err != nil {
		return Change{}, fmt.Errorf("%s: %w", e.FurtherFile(), err)
	}

	further := withRecord(e.further.text, e.record)
	isUnused := len(e.further.data) == 0 && len(e.record.Routes)+len(e.record.Kept) == 0
	if isUnused && len(e.record.Settings.OfRoutes)+len(e.record.Settings.Middlewares) == 0 {
		further = ""
	}

	change := Change{Files: Directory{}, Conflicts: e.conflicts}
	for name, text := range (Directory{e.File: e.site.text, e.FurtherFile(): further}) {
		if text != e.dir[name] {
			change.Files[name] = text
		}
	}
	change.Routers = append(e.compareRouters(e.File, e.site), e.compareRouters(e.FurtherFile(), e.further)...)
	return change, nil
}

func (e *editor) compareRouters(name string, after file) (changes []RouterChange) {
	before, _ := parse(e.dir[name]) // then it is unchanged
	names := slices.Concat(sortedKeys(before.section(routers)), sortedKeys(after.section(routers)))
	slices.Sort(names)

	for _, router := range slices.Compact(names) {
		c := RouterChange{Name: router, Was: describeRouter(before.entry(routers, router)), Will: describeRouter(after.entry(routers, router))}
		for _, r := range e.record.Routes {
			if router == r.Router || strings.HasPrefix(router, r.Router+"-on-") {
				c.Route = r.String()
			}
		}
		if m := nameRouter.FindStringSubmatch(strings.TrimPrefix(router, e.Name)); m != nil {
			c.Host = hostOfLabel(m[2])
			c.Redirects = m[1] == "from"
		}
		if !isSame(c.Was, c.Will) {
			changes = append(changes, c)
		}
	}
	return changes
}

// ListHosts returns the names that lead to the site, with wildcards.
func (s Site) ListHosts(dir Directory) (hosts []string) {
	for _, name := range []string{s.File, s.FurtherFile()} {
		f, _ := parse(dir[name]) // nothing is known of an opaque file
		for router := range f.section(routers) {
			hosts = append(hosts, describeRouter(f.entry(routers, router)).Hosts()...)
		}
	}
	return append(hosts, readRecord(dir[s.FurtherFile()]).Settings.Names...)
}

// With returns the directory after some of its files have changed.
func (dir Directory) With(changed Directory) Directory {
	after := Directory{}
	for _, files := range []Directory{dir, changed} {
		for name, text := range files {
			after[name] = text
			if text == "" {
				delete(after, name)
			}
		}
	}
	return after
}
