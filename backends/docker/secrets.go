package docker

import (
	"net/url"
	"slices"
	"strings"

	"github.com/moby/moby/api/types/container"

	"ringside/backends/base/redact"
	masks "ringside/backends/base/secrets"
	"ringside/backends/fleet"
)

// secretsOf returns a function that masks a container's own secrets in text about it. They
// are what an inspection masks in its variables and its command, such as a password in a URL.
func secretsOf(c *container.Config, inFiles ...string) func(string) string {
	if c == nil {
		return unchanged
	}
	var secrets []string
	var pairs [][2]string
	names := namesIn(c)
	add := func(plain, shown string) {
		for _, part := range redact.Parts(plain, shown) {
			isName := masks.IsName(part, names)
			if !isName {
				secrets = append(secrets, part)
			}
			if decoded, err := url.PathUnescape(part); err == nil && decoded != part {
				secrets = append(secrets, decoded)
			}
			if !masks.Common(part) && !isName {
				pairs = append(pairs, [2]string{part, masks.Masked}) // Mask looks only at the start of a long secret
			} else { // masked only where it cannot be an ordinary word
				if shown != masks.Masked {
					pairs = append(pairs, [2]string{plain, shown})
				}
				pairs = append(pairs, [2]string{":" + part + "@", ":" + masks.Masked + "@"})
			}
		}
	}
	for _, v := range c.Env {
		name, value, _ := strings.Cut(v, "=")
		add(value, redact.Value(name, value, true))
	}
	for _, secret := range inFiles {
		add(secret, masks.Masked)
	}
	args := slices.Concat(c.Entrypoint, c.Cmd)
	for i, shown := range redact.Args(slices.Clone(args)) {
		add(args[i], shown)
	}
	if pairs == nil {
		return unchanged
	}
	slices.SortStableFunc(pairs, func(a, b [2]string) int { return len(b[0]) - len(a[0]) }) // one secret may begin with another
	var flat []string
	for _, p := range pairs {
		flat = append(flat, p[:]...)
	}
	own, inPlace := masks.Own(secrets), strings.NewReplacer(flat...)
	return func(text string) string { return own(inPlace.Replace(text)) }
}

func unchanged(text string) string { return text }

// namesIn returns the names that everyone sees of a container.
func namesIn(c *container.Config) string {
	project, part := c.Labels["com.docker.compose.project"], c.Labels["com.docker.compose.service"]
	return strings.Join([]string{c.Image, project + "-" + part, project + "_" + part, c.Labels[fleet.LabelService], c.Labels[fleet.LabelImage]}, ",")
}
