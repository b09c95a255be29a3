package compose

import (
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
)

// siblings records how the service relates to the others of its file.
func (c *conversion) siblings() {
	all, hosts := c.project.AllServices(), c.hosts()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		other := all[name]
		if name == c.Service {
			continue
		}
		if shareImage(c.s, other) {
			c.out.Twins = append(c.out.Twins, name)
		}
		if hosts[name] || other.ContainerName != "" && hosts[other.ContainerName] {
			c.out.Addresses = append(c.out.Addresses, name)
		}
	}
}

func shareImage(a, b types.ServiceConfig) bool {
	sameName := a.Image != "" && a.Image == b.Image
	return sameName || a.Build != nil && b.Build != nil && recipe(a.Build) == recipe(b.Build)
}

func recipe(b *types.BuildConfig) [4]string {
	return [4]string{b.Context, b.Dockerfile, b.DockerfileInline, b.Target}
}

// hosts returns the hosts in the service's variables: those of URLs, and the values of variables
// such as DB_HOST. It leaves out names that something besides the project's networks may resolve.
func (c *conversion) hosts() map[string]bool {
	for key := range c.s.Networks {
		if c.project.Networks[key].External || c.project.Networks[key].Driver == "overlay" {
			return nil
		}
	}
	if c.s.NetworkMode == "host" || len(c.s.DNSSearch) > 0 {
		return nil
	}
	out := map[string]bool{}
	for key, value := range c.s.Environment.ToMapping() {
		if u, err := url.Parse(value); err == nil && u.Host != "" {
			out[u.Hostname()] = true
		} else if strings.HasSuffix(strings.ToUpper(key), "HOST") {
			host, _, _ := strings.Cut(value, ":")
			out[host] = true
		}
	}
	maps.DeleteFunc(out, func(host string, _ bool) bool { return c.s.ExtraHosts[host] != nil })
	return out
}
