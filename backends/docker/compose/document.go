package compose

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"ringside/backends/docker"
)

// Document is a Compose file in its canonical form, as "docker compose config" prints it. It holds secrets.
type Document struct {
	Name     string            `json:"name"`
	Services map[string]Object `json:"services"`
	Networks map[string]Object `json:"networks,omitempty"`
	Volumes  map[string]Object `json:"volumes,omitempty"`
	Secrets  map[string]Object `json:"secrets,omitempty"`
	Configs  map[string]Object `json:"configs,omitempty"`
	Models   map[string]Object `json:"models,omitempty"`

	// Variables has the values of secrets and configs, which Compose takes only from its environment.
	Variables map[string]string `json:"x-variables,omitempty"`
}

// Object is a mapping in a Document. It keeps the keys that Ringside does not know.
type Object map[string]any

// Text returns a scalar, or "".
func (o Object) Text(key string) string {
	if o[key] == nil {
		return ""
	}
	return strings.ReplaceAll(fmt.Sprint(o[key]), "$$", "$")
}

// Child returns a mapping, which it adds if there is none.
func (o Object) Child(key string) Object {
	child, exists := o[key].(map[string]any)
	if !exists {
		child = map[string]any{}
		o[key] = child
	}
	return child
}

// List returns the mappings of a list.
func (o Object) List(key string) (list []Object) {
	items, _ := o[key].([]any)
	for _, item := range items {
		if m, ok := item.(map[string]any); ok {
			list = append(list, m)
		}
	}
	return list
}

// SetList is the reverse of List.
func (o Object) SetList(key string, list []Object) {
	items := []any{}
	for _, item := range list {
		items = append(items, map[string]any(item))
	}
	o[key] = items
}

// SetLabel gives a service a label.
func (o Object) SetLabel(name, value string) {
	o.Child("labels")[name] = strings.ReplaceAll(value, "$", "$$")
}

// Unpublish removes a service's bindings of a TCP port.
func (o Object) Unpublish(target int) {
	o.SetList("ports", slices.DeleteFunc(o.List("ports"), func(p Object) bool {
		return p.Text("target") == strconv.Itoa(target) && p.Text("protocol") != "udp"
	}))
}

// Publish binds a service's TCP port to an address of the server.
func (o Object) Publish(ip string, port, target int) {
	o.SetList("ports", append(o.List("ports"), Object{"host_ip": ip, "published": strconv.Itoa(port), "target": target, "protocol": "tcp"}))
}

// Clone returns a deep copy.
func (d Document) Clone() (clone Document) {
	text, _ := json.Marshal(d) // it came from JSON
	_ = json.Unmarshal(text, &clone)
	return clone
}

// DropLocalKeys removes what has been applied, and would lead Compose to files that the server lacks.
func (d Document) DropLocalKeys() {
	for _, s := range d.Services {
		for _, key := range []string{"build", "develop", "env_file", "label_file", "profiles", "pull_policy", "pull_refresh_after"} {
			delete(s, key)
		}
	}
}

// Storage returns a service's named volumes, and its paths on the server.
func (d Document) Storage(service string) (all []docker.Storage) {
	for _, v := range d.Services[service].List("volumes") {
		m := docker.Storage{Path: path.Clean(v.Text("target")), Written: v["read_only"] != true}
		switch source := v.Text("source"); {
		case source == "":
			continue
		case v["type"] == "bind":
			m.OnHost = path.Clean(source)
		default:
			m.Volume = cmp.Or(d.Volumes[source].Text("name"), source)
		}
		all = append(all, m)
	}
	return all
}

// Outline returns what a document still tells of a service that runs an image: its scale and its open ports.
func (d Document) Outline(service, image string) Part {
	s := maps.Clone(d.Services[service])
	var config types.ServiceConfig
	config.Image = image
	for _, port := range s.List("ports") {
		target, _ := strconv.ParseUint(port.Text("target"), 10, 16) // Compose has checked it
		config.Ports = append(config.Ports, types.ServicePortConfig{HostIP: port.Text("host_ip"), Published: port.Text("published"), Target: uint32(target)})
	}

	scale, _ := strconv.Atoi(cmp.Or(s.Text("scale"), s.Child("deploy").Text("replicas"), "1"))
	return Part{Name: service, Image: image, Base: image, Scale: scale, OpenPorts: findOpenPorts(config)}
}

// Mount gives a service an existing volume or a directory, in place of whatever it has at that path.
func (d *Document) Mount(service, source, target string) {
	mount := Object{"type": "bind", "source": source, "target": target}
	if !path.IsAbs(source) {
		if d.Volumes == nil {
			d.Volumes = map[string]Object{}
		}
		mount["type"] = "volume"
		d.Volumes[source] = Object{"name": source, "external": true}
	}

	s := d.Services[service]
	others := slices.DeleteFunc(s.List("volumes"), func(v Object) bool { return path.Clean(v.Text("target")) == target })
	s.SetList("volumes", append(others, mount))
}

// Describe returns all that defines a service's containers, for a checksum.
func (d Document) Describe(service string) string {
	s := maps.Clone(d.Services[service])
	delete(s, "depends_on")

	all := []any{s}
	for _, name := range slices.Sorted(maps.Keys(s.Child("networks"))) {
		all = append(all, d.Networks[name])
	}
	addFiles := func(key string, defined map[string]Object) {
		for _, ref := range s.List(key) {
			def := defined[ref.Text("source")]
			all = append(all, def, d.Variables[def.Text("environment")])
		}
	}
	addFiles("secrets", d.Secrets)
	addFiles("configs", d.Configs)

	text, _ := json.Marshal(all)
	return string(text)
}
