package docker

import (
	"maps"
	"os"
	"slices"
	"strings"

	"ringside/backends/base/secrets"
)

// HasProxies reports whether Docker's config.json sets proxies for containers.
func HasProxies() (bool, error) {
	conf, err := dockerConfig(os.Getenv)
	return err == nil && len(conf.Proxies) > 0, err
}

// withProxies adds the proxies of Docker's config.json for an engine to a container's
// variables, unless those name them already. Like Compose, it goes on without a file that it
// cannot read.
func withProxies(getenv func(string) string, address string, env []string) []string {
	conf, err := dockerConfig(getenv)
	if err != nil {
		return env
	}
	if strings.HasPrefix(address, "ssh://") { // Docker's clients do not look these up by address
		address = "default"
	}
	proxies, out := conf.ParseProxyConfig(address, nil), slices.Clone(env)
	for _, name := range slices.Sorted(maps.Keys(proxies)) {
		secrets.Proxy(*proxies[name])
		if !slices.ContainsFunc(env, func(own string) bool { return strings.HasPrefix(own+"=", name+"=") }) {
			out = append(out, name+"="+*proxies[name])
		}
	}
	return out
}
