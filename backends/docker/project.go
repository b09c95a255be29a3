package docker

import (
	"maps"
	"strings"
)

// Conditions of a dependency that take more than a start.
const (
	WhenHealthy   = "service_healthy"
	WhenCompleted = "service_completed_successfully"
)

const (
	composePrefix = "com.docker.compose."
	hiddenPrefix  = "ringside.compose."

	// LabelComposeImage identifies the image that Compose expects. It recreates a container with another value.
	LabelComposeImage = composePrefix + "image"
	// LabelCopyOf holds the ID of the container that this one was copied from, and stands in for.
	LabelCopyOf = "ringside.copy-of"
	// LabelReplaces holds the short IDs of the containers that updates have replaced with this one, newest first.
	LabelReplaces = "ringside.replaces"
)

// Meets reports whether the container meets a condition of depends_on, as Compose judges it. One without a
// health check is never healthy.
func (c *Container) Meets(condition string) bool {
	switch condition {
	case WhenHealthy:
		return c.State == Running && c.Health == Healthy
	case WhenCompleted:
		return c.State == Exited && c.ExitCode == 0
	}
	return c.State == Running
}

// DependsOn returns the condition for each service that the container depends on. Compose's label
// reads "db:service_started:false,cache:service_healthy:true".
func (c *Container) DependsOn() map[string]string {
	conditions := map[string]string{}
	for entry := range strings.SplitSeq(c.Labels[composePrefix+"depends_on"], ",") {
		if service, rest, _ := strings.Cut(strings.TrimSpace(entry), ":"); service != "" {
			conditions[service], _, _ = strings.Cut(rest, ":")
		}
	}
	return conditions
}

// RestartsWith reports whether the container's dependency on a service has "restart: true".
func (c *Container) RestartsWith(service string) bool {
	for entry := range strings.SplitSeq(c.Labels[composePrefix+"depends_on"], ",") {
		if entry = strings.TrimSpace(entry); strings.HasPrefix(entry, service+":") {
			return strings.HasSuffix(entry, ":true")
		}
	}
	return false
}

// IsOneOff reports whether "docker compose run" made the container.
func (c *Container) IsOneOff() bool { return c.Labels[composePrefix+"oneoff"] == "True" }

// IsProjectMember reports whether a command on the container's project includes it.
func (c *Container) IsProjectMember() bool {
	_, kept := c.Replaced()
	return c.Project != "" && !kept && !c.IsOneOff()
}

// Project returns the Compose project that the container will belong to, or "".
func (s *Spec) Project() string { return s.Config.Labels[composeProject] }

// HideFromCompose renames Compose's labels, so that it neither starts nor removes the container.
func (s *Spec) HideFromCompose() {
	s.renameLabels(composePrefix, hiddenPrefix)
	s.SetLabel(composeProject, "") // an image that Compose has built would pass its own on
}

// ShowToCompose reverses HideFromCompose.
func (s *Spec) ShowToCompose() { s.renameLabels(hiddenPrefix, composePrefix) }

func (s *Spec) renameLabels(from, to string) {
	for key, value := range maps.Clone(s.Config.Labels) {
		if rest, ok := strings.CutPrefix(key, from); ok {
			delete(s.Config.Labels, key)
			s.Config.Labels[to+rest] = value
		}
	}
}
