package maintenance

import (
	"slices"
	"strings"
	"time"

	"ringside/backends/ssh/survey"
)

// supervisorLabels mark the containers that another program starts again.
var supervisorLabels = []string{"io.kubernetes.pod.name", "com.docker.swarm.task.id", "com.hashicorp.nomad.alloc_id", "PODMAN_SYSTEMD_UNIT"}

// isSupervised reports whether something other than a restart policy seems to start a container: an
// orchestrator, a unit that is named after it, or whatever started it with the last boot.
func isSupervised(c survey.Container, host *survey.Facts, now time.Time) bool {
	if slices.ContainsFunc(supervisorLabels, func(label string) bool { return c.Labels[label] != "" }) {
		return true
	}

	words := strings.NewReplacer("@", "-", ".", "-", "_", "-")
	for _, unit := range host.Services.Items {
		for _, name := range []string{c.Name, c.Labels["com.docker.compose.project"]} {
			if name != "" && unit.AtBoot && strings.Contains(words.Replace("-"+unit.Name+"-"), words.Replace("-"+name+"-")) {
				return true
			}
		}
	}

	afterBoot := c.Started.Sub(now.Add(-host.Uptime))
	return host.Uptime > time.Hour && afterBoot.Abs() < 2*time.Minute
}
