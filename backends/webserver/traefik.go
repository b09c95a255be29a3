package webserver

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"
	"github.com/goccy/go-yaml"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/proxyconf"
	"ringside/backends/base/sanitize"
	"ringside/backends/sitecheck"
)

// settings has Traefik's flags, labels and files in one form, with keys such as "http.routers.web.rule".
// A list is joined by commas.
type settings map[string]string

func readTraefik(c *config) (sites []sitecheck.Site) {
	s := readTraefikSettings(c)
	entryPoints := s.namesUnder("entrypoints.")
	if entryPoints == nil {
		c.err = cmp.Or(c.err, errors.New("its entry points were not found"))
	}

	for _, service := range s.namesUnder("http.services.") {
		servers := "http.services." + service + ".loadbalancer.servers"
		for _, address := range serverURL.FindAllString(s[servers], -1) {
			c.addAddress(service, address)
		}
	}

	for _, router := range s.namesUnder("http.routers.") {
		router = "http.routers." + router
		hosts := slices.DeleteFunc(proxyconf.RuleHosts(s[router+".rule"]), func(name string) bool { return strings.Contains(name, unknownValue) })
		for _, name := range entryPoints {
			site, isTCP := parseListener(strings.TrimSuffix(s["entrypoints."+name+".address"], "/tcp"))
			if isTCP && s.uses(router, name) && s.isOnlyForHTTP(name) {
				site.TLS = s.isOn(router+".tls") || s.isOn("entrypoints."+name+".http.tls")
				sites = append(sites, withNames([]sitecheck.Site{site}, hosts)...)
			}
		}
	}
	return sites
}

func readTraefikSettings(c *config) settings {
	s := settings{}
	for _, arg := range c.Args {
		flag, _, _ := strings.Cut(arg, "=")
		if key, isFlag := strings.CutPrefix(flag, "--"); isFlag {
			s[strings.ToLower(key)] = append(c.flagValues(flag), "")[0]
		}
	}

	load := func(pattern string) {
		if pattern == "" {
			return
		}
		for _, text := range c.read("/", pattern) {
			if !s.addFile(text) {
				c.err = cmp.Or(c.err, fmt.Errorf("a file of %s is neither YAML nor TOML", sanitize.Line(pattern)))
			}
		}
	}
	if s.namesUnder("entrypoints.") == nil {
		load(cmp.Or(s["configfile"], "/etc/traefik/traefik.*ml"))
	}
	load(s["providers.file.filename"])
	if dir := s["providers.file.directory"]; dir != "" {
		load(path.Join(dir, "*.[yt]*ml"))
	}

	for _, labels := range c.Labels {
		for label, value := range labels {
			if key, isTraefiks := strings.CutPrefix(strings.ToLower(label), "traefik."); isTraefiks && labels["traefik.enable"] != "false" {
				s[key] = value
			}
		}
	}
	return s
}

var serverURL = lazyregexp.New(`\w+://[^\s,}]+`)

// addFile takes YAML or TOML, which Traefik runs as a Go template.
func (s settings) addFile(text string) (isRead bool) {
	own := settings{}
	for _, expanded := range expandTemplate(text) {
		var tree map[string]any
		if toml.Unmarshal([]byte(expanded), &tree) == nil || yaml.Unmarshal([]byte(expanded), &tree) == nil {
			isRead = true
			branch := settings{}
			branch.addTree("", tree)
			own.unite(branch)
		}
	}
	maps.Copy(s, own)
	return isRead
}

// unite adds what another branch of a template says, since either may apply.
func (s settings) unite(other settings) {
	for key, value := range other {
		own, isSet := s[key]
		switch {
		case !isSet:
			s[key] = value
		case own == value:
		case strings.HasSuffix(key, ".rule"):
			s[key] = own + " || " + value
		case strings.HasSuffix(key, ".entrypoints"), strings.HasSuffix(key, ".servers"):
			s[key] = own + "," + value
		}
	}
}

func (s settings) addTree(prefix string, tree map[string]any) {
	const mostSettings = 50_000 // aliases can make a small file huge
	for key, value := range tree {
		key = prefix + strings.ToLower(key)
		switch s[key] = ""; value := value.(type) {
		case map[string]any:
			if len(s) < mostSettings {
				s.addTree(key+".", value)
			}
		case []map[string]any: // TOML's [[…]]
			for _, server := range value {
				s[key] += fmt.Sprint(server["url"], ",")
			}
		case []any:
			for _, item := range value {
				if server, isTable := item.(map[string]any); isTable {
					item = server["url"]
				}
				name, _ := item.(string)
				s[key] += name + ","
			}
		default:
			s[key] = fmt.Sprint(value)
		}
	}
}

func (s settings) namesUnder(prefix string) (names []string) {
	for key := range s {
		if rest, ok := strings.CutPrefix(key, prefix); ok {
			name, _, _ := strings.Cut(rest, ".")
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (s settings) isOn(key string) bool {
	value, isSet := s[key]
	return value != "false" && (isSet || s.namesUnder(key+".") != nil)
}

// uses reports whether a router is on an entry point. One that names none, or an unknown one, is on all but Traefik's own.
func (s settings) uses(router, entryPoint string) bool {
	named := strings.Fields(strings.ToLower(strings.ReplaceAll(s[router+".entrypoints"], ",", " ")))
	isUnknown := strings.Contains(s[router+".entrypoints"], unknownValue)
	return slices.Contains(named, entryPoint) || ((len(named) == 0 || isUnknown) && entryPoint != "traefik")
}

// isOnlyForHTTP is false where a TCP router would pass any bytes on, perhaps to a database.
func (s settings) isOnlyForHTTP(entryPoint string) bool {
	return !s.isOn("entrypoints."+entryPoint+".proxyprotocol") && !slices.ContainsFunc(s.namesUnder("tcp.routers."), func(name string) bool {
		rule := s["tcp.routers."+name+".rule"]
		needsItsName := strings.Contains(rule, "HostSNI(") && !strings.Contains(rule, "*")
		return s.uses("tcp.routers."+name, entryPoint) && !needsItsName
	})
}
