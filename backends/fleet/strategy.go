package fleet

import (
	"cmp"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// Strategies, as ringside.yaml spells them.
const (
	BlueGreen = "blue-green"
	InPlace   = "in-place"
)

// OwnProxy is the part of a Compose file that takes users itself, with no proxy in front.
type OwnProxy struct{ Part, URL string }

// FurtherRoute sends a path or a host name to another port than the web part's.
type FurtherRoute struct {
	Host    string `json:"Host"`
	Path    string `json:"Path"`
	Part    string `json:"Part"`
	Port    int    `json:"Port"`    // in the container
	Publish int    `json:"Publish"` // on the server
}

func (r FurtherRoute) String() string { return r.Host + r.Path }

// ProjectsHome holds the lasting directories of Compose projects on a server.
const ProjectsHome = "/srv/ringside"

// DirectoryOf returns where a project's relative paths lead on its server.
func (c Compose) DirectoryOf(project string) string {
	return cmp.Or(c.Directory, path.Join(ProjectsHome, project))
}

// JoinFiles makes one value of several Compose files.
func JoinFiles(files []string) string { return strings.Join(files, string(filepath.ListSeparator)) }

// SplitFiles is the reverse of JoinFiles. The name of a file that exists may contain the separator.
func SplitFiles(joined string) []string {
	if _, err := os.Stat(joined); err == nil || joined == "" {
		return []string{joined}
	}
	return filepath.SplitList(joined)
}

func oneOrMore(text *shape) *shape {
	list := *text
	list.kind = kindTexts
	list.min = 1
	return &list
}

var ownProxy = &shape{kind: kindObject, doc: "For a service deployed in place, instead of traffic: the Compose service that is the site's own proxy.", fields: []field{
	{name: "part", required: true, shape: word("Its name in the Compose file. It starts last.")},
	{name: "url", required: true, shape: word("URL of the site, for test requests.")},
}}

var furtherRoutes = &shape{kind: kindMany, min: 1, doc: "For a service deployed in place: more paths or host names, and the parts that serve them.",
	of: &shape{kind: kindObject, doc: "One route.", fields: []field{
		{name: "host", shape: &shape{kind: kindText, max: 253, syntax: written(`^[a-z0-9][a-z0-9.-]*$`, "a host name"), doc: "Host name. Default: the site's."}},
		{name: "path", shape: &shape{kind: kindText, max: 1024, syntax: written(`^/[A-Za-z0-9_.~/-]*$`, "a path, such as /cable"), doc: "Start of the path. Default: all paths."}},
		{name: "part", required: true, shape: word("The part's name in the Compose file.")},
		{name: "port", required: true, shape: &shape{kind: kindNumber, min: 1, max: 65535, doc: "Its port inside the container."}},
		{name: "publish", required: true, shape: &shape{kind: kindNumber, min: 1, max: 65535, doc: "The server's port at which the proxy reaches it."}},
		{name: "middlewares", shape: middlewareNames("Traefik middlewares for this route, instead of the site's. [] means none.")},
	}}}

// composePaths decodes the files and directories under compose:.
func (d *decoder) composePaths(v *value, c *Compose) {
	var files []string
	for _, file := range v.get("file").texts() {
		files = append(files, d.path(file))
	}
	c.File = JoinFiles(files)

	for _, dir := range v.get("data").texts() {
		c.Data = append(c.Data, d.path(dir))
	}
	c.Disposable = v.get("disposable").texts()

	if dir := v.str("directory"); dir != "" {
		if c.Directory = path.Clean(dir); !path.IsAbs(dir) || c.Directory == "/" {
			d.add(v.get("directory").at, "", "directory must be a full path on the server, such as /srv/shop")
		}
	}
}

// RestorePolicy says when the data goes back unasked with a failed release in place. "" means RestoreAuto.
type RestorePolicy string

// Values of restore_data.
const (
	RestoreAuto   RestorePolicy = "auto"
	RestoreAlways RestorePolicy = "always"
	RestoreNever  RestorePolicy = "never"
)

// strategy decodes how releases replace each other.
func (d *decoder) strategy(v *value, s *Service) {
	s.InPlace = v.str("strategy") == InPlace
	s.StopOld = s.Machines == nil && (v.get("stop_old") == nil || v.true("stop_old"))
	s.RestoreData = RestorePolicy(v.str("restore_data"))
	s.FromCompose = s.FromCompose || s.InPlace

	for _, name := range []string{"own_proxy", "routes", "restore_data"} {
		if v.get(name) != nil && !s.InPlace {
			d.add(v.get(name).at, "", `%q needs "strategy: in-place"`, name)
		}
	}
	if s.InPlace && (len(s.Engines) > 1 || s.Ports.Count > 1) {
		d.add(v.get("strategy").at, "use blue-green for several engines or web containers", "a service that is deployed in place has one engine, and one web container")
	}

	if own := v.get("own_proxy"); own != nil {
		s.OwnProxy = OwnProxy{Part: own.str("part"), URL: strings.TrimSuffix(own.str("url"), "/")}
		d.httpURL(own.get("url"))
		if v.get("traffic") != nil || v.get("routes") != nil {
			d.add(own.at, "the site's own proxy does all the routing", `"own_proxy" cannot be used with "traffic" or "routes"`)
		}
	}

	for _, item := range v.get("routes").list() {
		if item != nil {
			d.furtherRoute(item, s)
		}
	}
}

func (d *decoder) furtherRoute(v *value, s *Service) {
	r := FurtherRoute{Host: v.str("host"), Path: v.str("path"), Part: v.str("part"), Port: v.number("port"), Publish: v.number("publish")}
	hasItsPort := func(other FurtherRoute) bool { return other.Publish == r.Publish }

	switch {
	case r.Host == "" && len(r.Path) < 2:
		d.add(v.at, "", `a route needs a "host", or a "path" other than /`)
	case r.Publish == s.Ports.Blue, r.Publish == s.Ports.Green, slices.ContainsFunc(s.Routes, hasItsPort):
		d.add(v.at, "each route needs its own port", "port %d is already used by this service", r.Publish)
	}
	s.Routes = append(s.Routes, r)
	d.routeMiddlewares(v, r, s)
}
