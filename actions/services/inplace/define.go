package inplace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/databases"
	"ringside/backends/base/imagename"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// definition is a release as the files on this machine describe it, or as the server has stored it.
type definition struct {
	*compose.Rendering
	layout   record.Layout
	files    map[string]string
	manifest manifest
	copyOf   string // the stored release; there are no files and no manifest then
}

// readDefinition reads the Compose file. image is what the user has named after the repository, as in ":1.2", or "".
func readDefinition(ctx context.Context, s fleet.Service, on compose.Server, image string) (*definition, error) {
	tag, digest, _ := strings.Cut(strings.TrimPrefix(image, ":"), "@")
	vars := services.ComposeVars(s, s.Engines[0], fleet.Blue, s.Ports.On(s.Engines[0]), tag, digest)
	rendering, err := compose.Render(ctx, compose.Source{File: s.Compose.File, Vars: vars, Settings: s.Compose}, on)
	if err != nil {
		return nil, err
	}

	d := &definition{Rendering: rendering, files: listFiles(rendering)}
	d.layout = record.Layout{Directory: s.Compose.DirectoryOf(d.Document.Name), Data: slices.Sorted(maps.Keys(d.Data)), Routes: s.Routes}
	d.layout.Untracked = d.Untracked[:min(len(d.Untracked), maxUntracked)]
	if ports := d.part(s.Compose.Service).Ports; s.Ports.Container == 0 && len(ports) == 1 {
		s.Ports.Container = ports[0]
		d.layout.Port = ports[0]
	}

	if err := d.checkConfiguration(s); err != nil {
		return nil, err
	}
	if d.manifest, err = readManifest(d.files); err != nil {
		return nil, err
	}
	d.addParents()
	if err := d.nameImages(s, image); err != nil {
		return nil, err
	}

	for _, name := range s.Compose.Disposable {
		d.layout.Emptied = append(d.layout.Emptied, d.Document.Volumes[name].Text("name"))
	}
	for _, part := range d.Parts {
		if part.Scale > 0 {
			d.addMember(s, part)
		}
	}
	d.markLate(s)
	return d, nil
}

func (d *definition) part(name string) compose.RenderedPart {
	if i := slices.IndexFunc(d.Parts, func(p compose.RenderedPart) bool { return p.Name == name }); i >= 0 {
		return d.Parts[i]
	}
	return compose.RenderedPart{}
}

// checkConfiguration compares the configuration with the file.
func (d *definition) checkConfiguration(s fleet.Service) error {
	named := []string{s.Compose.Service, cmp.Or(s.OwnProxy.Part, s.Compose.Service)}
	for _, route := range s.Routes {
		named = append(named, route.Part)
	}
	for _, role := range s.Roles {
		named = append(named, role.Name)
	}
	for _, name := range named {
		if d.part(name).Scale == 0 {
			return fmt.Errorf("%s has no active service named %q: correct ringside.yaml, or set COMPOSE_PROFILES in .env", s.Compose.File, name)
		}
	}

	for _, name := range s.Compose.Disposable {
		if volume := d.Document.Volumes[name]; volume == nil || volume["external"] == true {
			return fmt.Errorf("%s has no volume %q of its own: correct compose.disposable in ringside.yaml", s.Compose.File, name)
		}
	}
	for remotePath := range d.files {
		if !isWithin(remotePath, path.Dir(d.layout.Directory)) {
			return fmt.Errorf("cannot ship %s, which is far outside %s: mount it by its full path on the server", remotePath, d.layout.Directory)
		}
	}

	web := s.Compose.Service
	mode := d.Document.Services[web].Text("network_mode")
	switch {
	case s.Ports.Blue == 0: // Ringside publishes no port
		return nil
	case mode != "" && mode != "bridge":
		return fmt.Errorf("cannot publish the port of %s, which has network_mode %s: remove that, or replace ports and traffic with own_proxy in ringside.yaml", web, mode)
	case d.part(web).Scale > 1:
		return fmt.Errorf("%s has %d containers, but one port behind the proxy: scale it to 1, or use blue-green with ports.count", web, d.part(web).Scale)
	case s.Ports.Container == 0:
		return fmt.Errorf("which port of %s speaks HTTP? Set ports: {container: PORT} in ringside.yaml", web)
	}
	return nil
}

// familiarName returns a repository as people write it, and the tag that Docker would pull. Both are empty
// if the name is invalid.
func familiarName(image string) (repository, tag string) {
	named, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return "", ""
	}
	name := imagename.Parse(reference.FamiliarString(reference.TagNameOnly(named)))
	return name.Repository, name.Tag
}

// findNamesake returns the part after which a release is named. That is the web part, unless it is a pulled
// proxy, and the service's image is that of another part.
func (d *definition) findNamesake(s fleet.Service) compose.RenderedPart {
	web := d.part(s.Compose.Service)
	if own, _ := familiarName(web.Image); web.Built || !compose.IsProxyImage(web.Base) || own == s.Image {
		return web
	}

	for _, part := range d.Parts {
		repository, _ := familiarName(part.Image)
		if repository == s.Image || (part.Built && strings.HasPrefix(s.Image, fleet.EngineOnly)) {
			return part
		}
	}
	return web
}

// nameImages gives the user's tag to every part with the repository of the release's namesake.
func (d *definition) nameImages(s fleet.Service, image string) error {
	web := d.findNamesake(s)
	repository, oldTag := familiarName(web.Image)
	if image != "" && repository == "" {
		return refuseArgument("%s sets no image for %s, so a tag cannot be used: check out the version that you want, and deploy without a tag", s.Compose.File, web.Name)
	}

	for i, part := range d.Parts {
		own, tag := familiarName(part.Image)
		switch {
		case own == "" && !part.Built:
			return fmt.Errorf("the image of %s, %q, is not a valid name: set the variables in it, or give a tag", part.Name, part.Image)
		case image == "":
			continue
		case own == repository:
			d.Parts[i].Image = repository + image
			d.Parts[i].Build = nil
			d.Parts[i].FallbackBuild = nil
		case ":"+tag != image && compose.SharesVersion(web.Image, part.Image):
			text := fmt.Sprintf("%s stays on %s, while %s gets another version; to update both, change the version in the Compose file or in .env", part.Name, oldTag, web.Name)
			d.Notes = append(d.Notes, compose.Note{Key: "left-behind", Text: text, Risk: compose.Noticeable})
		}
	}
	return nil
}

func (d *definition) addMember(s fleet.Service, part compose.RenderedPart) {
	service := d.Document.Services[part.Name]
	role, _ := s.Role(part.Name)
	isWeb := part.Name == s.Compose.Service

	m := record.Member{Name: part.Name, Named: part.Image, Job: part.Awaited || role.Kind == fleet.Job}
	isServer := databases.IsImage(part.Base) && !slices.ContainsFunc(part.Needs, func(other string) bool { return slices.Contains(part.Twins, other) })
	m.Database = isServer && !isWeb && !m.Job

	if isWeb && s.Traffic != nil {
		service.Unpublish(s.Ports.Container)
		leaveHTTPSToProxy(s, service)
	}
	for _, route := range s.Routes {
		if route.Part == part.Name {
			service.Unpublish(route.Port)
		}
	}
	for _, route := range s.Routes {
		if route.Part == part.Name {
			service.Publish(s.Ports.On(s.Engines[0]).IP, route.Publish, route.Port)
			m.Public = true
		}
	}
	m.Public = m.Public || part.Name == s.OwnProxy.Part || d.isReachable(service, m)

	if s.LogLimit > 0 && service["logging"] == nil {
		var spec docker.Spec
		spec.LimitLog(s.LogLimit)
		service["logging"] = map[string]any{"driver": spec.Host.LogConfig.Type, "options": spec.Host.LogConfig.Config}
	}

	d.describeData(&m)
	delete(service, "image")
	m.Sum = fmt.Sprintf("%.8s", actions.Hash(d.Document.Describe(part.Name), fmt.Sprint(d.manifest.filesIn(part.Shipped))))
	d.layout.Members = append(d.layout.Members, m)
}

// leaveHTTPSToProxy drops the web part's port 443 if a proxy on the same server has it.
func leaveHTTPSToProxy(s fleet.Service, web compose.Object) {
	hasThatPort := func(t fleet.Traffic) bool {
		u, port, err := fleet.ParseEndpointURL(t.URL)
		return err == nil && u.Scheme == "https" && port == 443 && t.SSH == s.Engines[0]
	}
	if !slices.ContainsFunc(s.Traffic, hasThatPort) {
		return
	}

	isTaken := func(port compose.Object) bool {
		return port.Text("published") == "443" && port.Text("protocol") != "udp" && port.Text("host_ip") == ""
	}
	web.SetList("ports", slices.DeleteFunc(web.List("ports"), isTaken))
}

// isReachable reports whether users may get to a part by its own ports, or through a proxy on a shared network.
// A database's port on loopback is for its administrator.
func (d *definition) isReachable(service compose.Object, m record.Member) bool {
	if d.isBareCache(m) {
		return false
	}
	for network := range maps.Clone(service).Child("networks") {
		if d.Document.Networks[network]["external"] == true && !m.Database {
			return true
		}
	}
	isOpen := func(port compose.Object) bool { return !m.Database || !strings.HasPrefix(port.Text("host_ip"), "127.") }
	return service["network_mode"] == "host" || slices.ContainsFunc(service.List("ports"), isOpen)
}

// markLate holds back the parts that users can reach, unless the web part needs them.
func (d *definition) markLate(s fleet.Service) {
	needed := append([]string{s.Compose.Service}, d.part(s.Compose.Service).Calls...)
	for _, part := range slices.Backward(d.Parts) {
		if slices.Contains(needed, part.Name) {
			needed = append(needed, part.Needs...)
		}
	}

	// A proxy may need any other part, and says so only in its own configuration.
	webIsProxy := compose.IsProxyImage(d.part(s.Compose.Service).Base)
	for i, m := range d.layout.Members {
		waitsForLate := slices.ContainsFunc(d.part(m.Name).Needs, func(name string) bool { return d.layout.Member(name).Late })
		isEntrance := m.Name == s.OwnProxy.Part || slices.ContainsFunc(s.Routes, func(r fleet.FurtherRoute) bool { return r.Part == m.Name })
		usesEarlyPart := slices.ContainsFunc(d.part(m.Name).Needs, func(name string) bool { return slices.Contains(needed, name) })
		isPublicClient := m.Public && !webIsProxy && usesEarlyPart

		mayWait := isEntrance || isPublicClient || waitsForLate
		mustStartEarly := m.Database || slices.Contains(needed, m.Name)
		d.layout.Members[i].Late = mayWait && !mustStartEarly
	}
}

// Surprises returns what a deploy would reject in a service's Compose file, or warn of.
func Surprises(ctx context.Context, s fleet.Service) (list []string) {
	d, err := readDefinition(ctx, s, compose.Server{}, "")
	if err != nil {
		return strings.Split(err.Error(), "\n")
	}
	for _, n := range append(d.Notes, d.findStaleAssets()...) {
		if n.Risk != compose.Harmless || n.IsAboutShipping() {
			list = append(list, n.Text)
		}
	}
	return list
}

var assetsPath = lazyregexp.New(`/(public/(build|assets|packs)|dist|\.next/static)$`)

// findStaleAssets names the volumes that hide what a build makes. An engine fills a volume only while it is empty.
func (d *definition) findStaleAssets() (notes []compose.Note) {
	for _, key := range slices.Sorted(maps.Keys(d.Document.Volumes)) {
		name := d.Document.Volumes[key].Text("name")
		hidesAssets := func(part compose.RenderedPart) bool {
			return part.Built && slices.ContainsFunc(d.Document.Storage(part.Name), func(m docker.Storage) bool { return m.Volume == name && assetsPath.MatchString(m.Path) })
		}
		if slices.ContainsFunc(d.Parts, hidesAssets) && !slices.Contains(d.layout.Emptied, name) {
			text := fmt.Sprintf("the volume %s keeps the assets of the first release; if it holds nothing else, add disposable: [%[1]s] under compose: in ringside.yaml", key)
			notes = append(notes, compose.Note{Key: "stale-volume", Text: text, Risk: compose.Noticeable})
		}
	}
	return notes
}

// Check returns what is in the way of a deploy: in the Compose file, or a server without Compose.
func (strategy Strategy) Check(ctx context.Context, s fleet.Service) error {
	srv, err := strategy.findServer(s)
	if err != nil {
		return err
	}
	home, unready := srv.findHome(ctx)
	_, err = readDefinition(ctx, s, compose.Server{Home: home}, "")
	return errors.Join(unready, err)
}
