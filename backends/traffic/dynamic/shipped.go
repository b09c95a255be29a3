package dynamic

import (
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"path"
	"slices"
	"strings"
)

const shippedHead = "# Ringside ships this file. Edit its source, which ringside.yaml names under dynamic:.\n"

// Shipment is the user's file as Traefik gets it.
type Shipment struct {
	Text string // "" if the site needs none
	Mark string // a middleware in it that shows when Traefik has loaded this very text

	UsersFiles Directory // those that Text names; see moveUsersOut

	// Edited lists the entries that somebody has changed on the server, and that Text has otherwise.
	Edited []string

	Certified []string // the names that have a certificate in Text, and had none in the server's file
	DropsTLS  bool     // the server has certificates or TLS options, and Text has none

	// Certificates with their issuers: those that the server does not have yet, those that it loses, and all in Text.
	NewChains, RemovedChains, Chains [][]*x509.Certificate

	Hosts []string // the names in the site's own file, also hand-written ones

	data, stored Object // with the users, and as Text has it
}

func shortSum(parts ...string) string {
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(strings.Join(parts, "\x00"))))
}

func (s Site) markPrefix() string { return s.Name + "-shipped-" }

func (s Site) markOf(data Object) string { return s.markPrefix() + shortSum(encode(data, "")) }

// emptyChain is a middleware that does nothing.
func emptyChain() Object { return Object{"chain": Object{"middlewares": []any{}}} }

// readShipped returns what the server has, without its mark.
func (s Site) readShipped(dir Directory) (data Object, isEdited bool, _ error) {
	f, err := parse(dir[s.ShippedFile()])
	if err != nil {
		return nil, true, fmt.Errorf("cannot read %s: %w; correct or delete it", s.ShippedFile(), err)
	}

	mark := ""
	for name := range f.section(middlewares) {
		if strings.HasPrefix(name, s.markPrefix()) {
			mark = name
			setAt(f.data, []string{"http", middlewares, name}, nil)
		}
	}
	isEdited = len(f.data) > 0 && mark != s.markOf(f.data)
	hasEditedUsers := s.moveUsersIn(f.data, dir)
	return f.data, isEdited || hasEditedUsers, nil
}

// Ship returns the file for the server. local may be nil. A middleware that it no longer has stays for
// as long as a router uses it, since Traefik would switch that router off.
func (s Site) Ship(dir Directory, local Object) (Shipment, error) {
	has, isEdited, err := s.readShipped(dir)
	if err != nil {
		return Shipment{}, err
	}

	shipment := Shipment{data: clone(local).(Object)}
	elsewhere := s.findDefinitions(dir)
	for _, name := range withMembers(s.listUsedMiddlewares(dir), child(has, "http", middlewares)) {
		old := child(has, "http", middlewares)[name]
		isDefined := child(shipment.data, "http", middlewares)[name] != nil || elsewhere[middlewares+"/"+name].value != nil
		if old != nil && !isDefined {
			setAt(shipment.data, []string{"http", middlewares, name}, old)
		}
	}
	shipment.DropsTLS = child(has, "tls") != nil && child(local, "tls") == nil
	hadCertificate := func(name string) bool { return slices.Contains(listCertified(has), name) }
	shipment.Certified = slices.DeleteFunc(listCertified(local), hadCertificate)
	shipment.NewChains = subtractChains(local, has)
	shipment.RemovedChains = subtractChains(has, local)
	shipment.Chains = listChains(local)
	shipment.Hosts = s.listServedNames(Directory{s.File: dir[s.File]})
	if isEdited {
		shipment.Edited = listDifferences(has, shipment.data, "")
	}
	if len(shipment.data) == 0 {
		return shipment, nil
	}

	shipment.stored = clone(shipment.data).(Object)
	shipment.UsersFiles = s.moveUsersOut(shipment.stored)
	shipment.Mark = s.markOf(shipment.stored)
	marked := clone(shipment.stored).(Object)
	setAt(marked, []string{"http", middlewares, shipment.Mark}, emptyChain())
	shipment.Text = shippedHead + encode(marked, "  ") + "\n"
	return shipment, nil
}

// listDifferences gives keys and no values, which may be secret.
func listDifferences(a, b Object, prefix string) (paths []string) {
	for _, key := range keysOf(a, b) {
		switch first, second := child(a, key), child(b, key); {
		case isSame(field(a, key), field(b, key)):
		case first != nil && second != nil:
			paths = append(paths, listDifferences(first, second, prefix+key+".")...)
		default:
			paths = append(paths, prefix+key)
		}
	}
	return paths
}

// listUsedMiddlewares includes those of the routes that a rollback may bring back.
func (s Site) listUsedMiddlewares(dir Directory) (names []string) {
	for name, text := range dir {
		if name == s.ShippedFile() || name == s.TrialFile() {
			continue
		}
		f, _ := parse(text) // nothing is known of an opaque file
		for router := range f.section(routers) {
			names = append(names, describeRouter(f.entry(routers, router)).Middlewares...)
		}
		for middleware := range f.section(middlewares) {
			names = append(names, membersOf(f.entry(middlewares, middleware))...)
		}
	}

	r := readRecord(dir[s.FurtherFile()])
	for _, edits := range r.Kept {
		names = append(names, describeRouter(edits).Middlewares...)
	}
	for _, known := range r.Routes {
		if known.Listed != nil {
			names = append(names, namesIn(listOf(*known.Listed))...)
		}
	}
	return names
}

// ListShippedInUse returns the shipped middlewares that some router has.
func (s Site) ListShippedInUse(dir Directory) []string {
	f, _ := parse(dir[s.ShippedFile()]) // Ship reports that
	used := s.listUsedMiddlewares(dir)
	return slices.DeleteFunc(sortedKeys(f.section(middlewares)), func(name string) bool { return !slices.Contains(used, name) })
}

// SharesShipped reports whether another site uses a middleware of the shipped file.
func (s Site) SharesShipped(dir Directory) bool {
	others := dir.With(Directory{s.File: "", s.FurtherFile(): "", s.CanaryFile(): ""})
	shipment, err := s.Ship(others, nil)
	return err == nil && shipment.Text != ""
}

func membersOf(middleware Object) []string {
	return namesIn(field(child(middleware, "chain"), "middlewares"))
}

// withMembers adds the members of the chains among some middlewares.
func withMembers(names []string, defined Object) []string {
	names = slices.Clone(names)
	for i := 0; i < len(names); i++ {
		middleware, _ := defined[names[i]].(Object)
		for _, member := range membersOf(middleware) {
			if !slices.Contains(names, member) {
				names = append(names, member)
			}
		}
	}
	return names
}

// definition is an entry of another file than the shipped one.
type definition struct {
	file  string
	value any
}

// findDefinitions returns them by section and name.
func (s Site) findDefinitions(dir Directory) map[string]definition {
	found := map[string]definition{}
	for _, name := range sortedKeys(dir) {
		if name == s.ShippedFile() || name == s.TrialFile() {
			continue
		}
		f, _ := parse(dir[name]) // nothing is known of an opaque file
		s.moveUsersIn(f.data, dir)
		for key, value := range listNamed(f.data) {
			found[key] = definition{name, value}
		}
	}
	return found
}

// listNamed returns what a file defines under a name, by section and name.
func listNamed(data Object) Object {
	named := Object{}
	for _, sections := range []Object{child(data, "http"), child(data, "tls")} {
		for section := range sections {
			for name, value := range child(sections, section) {
				named[strings.ToLower(section)+"/"+name] = value
			}
		}
	}
	return named
}

// FindClashes describes the entries of a shipment that another file has otherwise. All files share their
// names, and Traefik would silently use only one, such as another site's password.
func (s Site) FindClashes(dir Directory, shipment Shipment) (clashes []string) {
	elsewhere := s.findDefinitions(dir)
	own := listNamed(shipment.data)
	for _, key := range sortedKeys(own) {
		if other, isTaken := elsewhere[key]; isTaken && !isSame(other.value, own[key]) {
			section, name, _ := strings.Cut(key, "/")
			clashes = append(clashes, fmt.Sprintf("%s under %s: in %s", name, section, path.Base(other.file)))
		}
	}
	return clashes
}

// FindUndefined returns the names that neither the user's file nor one on the server defines. It returns
// none if some file is opaque.
func (s Site) FindUndefined(dir Directory, local Object, names []string) (undefined []string) {
	for name, text := range dir {
		if _, err := parse(text); err != nil && name != s.ShippedFile() && !isUsersFile(name) {
			return nil
		}
	}

	own := child(local, "http", middlewares)
	elsewhere := s.findDefinitions(dir)
	for _, name := range withMembers(namesIn(listOf(names)), own) {
		isOfOtherProvider := strings.Contains(name, "@")
		isDefined := own[name] != nil || elsewhere[middlewares+"/"+name].value != nil
		if !isOfOtherProvider && !isDefined && !slices.Contains(undefined, name) {
			undefined = append(undefined, name)
		}
	}
	return undefined
}

// FindOtherSite returns the file of another service that has a router for all paths of a name, or "".
func (s Site) FindOtherSite(dir Directory, host string) string {
	for _, name := range sortedKeys(dir) {
		if slices.Contains([]string{s.File, s.FurtherFile(), s.CanaryFile()}, name) {
			continue
		}
		f, _ := parse(dir[name]) // nothing is known of an opaque file
		for router := range f.section(routers) {
			entry := f.entry(routers, router)
			r := describeRouter(entry)
			takesAllPaths := !strings.Contains(strings.ReplaceAll(r.Rule, "PathPrefix(`/`)", ""), "Path")
			if takesAllPaths && slices.Contains(r.Hosts(), host) && !s.isOwnService(entry) {
				return name
			}
		}
	}
	return ""
}

// Trial returns a file with a copy of each shipped middleware, behind a router that no request matches.
// Traefik tests a middleware only once a router uses it, and a bad one switches that router off.
func (s Site) Trial(shipment Shipment) (text string, routerNames map[string]string) {
	own := child(shipment.stored, "http", middlewares)
	prefix := s.Name + "-trial-" + shortSum(shipment.Text) + "-"

	data := Object{}
	routerNames = map[string]string{}
	for name, middleware := range own {
		copied, _ := clone(middleware).(Object)
		if child(copied, "errors") != nil { // its service may be in the shipment too
			continue
		}
		if members := membersOf(copied); members != nil { // each is tested by itself
			continue
		}

		setAt(data, []string{"http", middlewares, prefix + name}, copied)
		router := Object{"rule": "ClientIP(`0.0.0.0`)", "priority": 1, "service": "noop@internal", "middlewares": []any{prefix + name}, "tls": Object{}}
		setAt(data, []string{"http", routers, prefix + name}, router)
		routerNames[prefix+name] = name
	}
	if len(data) == 0 {
		return "", nil
	}
	return encode(data, "  ") + "\n", routerNames
}
