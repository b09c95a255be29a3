package containers_test

import (
	"strings"
	"testing"
)

func TestPodmanIsReadAndNeverHarmed(t *testing.T) {
	s := newServer(t)
	if s == nil {
		return
	}
	if _, code := s.try("command -v podman"); code != 0 {
		t.Skip("needs Debian's podman")
	}
	t.Cleanup(func() { s.try("pm rm -af") })
	s.must(`start_podman; run() { pm run -d --network none --stop-timeout 1 "$@" localhost/app sh -c 'echo hello; sleep 9999'; }
		run --name sick --health-cmd 'cat /missing' --health-retries 1
		run --name plain --restart always
		run --name owned -l PODMAN_SYSTEMD_UNIT=owned.service
		pm healthcheck run sick || :`)

	const yes = " --yes --reason test"
	s.prints("ringside containers list --filter health:unhealthy | grep -o sick", "sick")
	s.says(0, "ringside containers logs plain", "hello")
	s.says(0, "ringside containers exec plain"+yes+" -- cat /etc/group", "root:x:0:")
	if said := s.must("for verb in stop start restart; do ringside containers $verb plain" + yes + "; done"); strings.Contains(said, "Not checked") {
		t.Errorf("got\n%s\nwant everything checked", said)
	}

	const facts = "pm inspect -f '{{.Id}} {{.State.StartedAt}} {{.HostConfig.RestartPolicy.Name}}' plain owned | xargs"
	before := s.must(facts)
	s.says(4, "ringside containers limits plain --memory 1g --override test"+yes, "Podman")
	s.says(4, "ringside containers recreate plain --image localhost/app"+yes, "Podman")
	s.says(4, nightlyUpdate, "Podman")
	s.says(3, "ringside containers restart owned"+yes, "systemctl restart owned.service")
	s.says(3, "ringside containers outdated", "Podman")

	s.write("ci.yaml", "services: {web: {image: localhost/app, command: sleep 9999}}")
	s.says(4, "sed -i 's|^{|{sandboxes: [{name: ci, compose: ci.yaml, engines: [p]}], |' ringside.yaml; ringside sandbox up ci"+yes, "Podman")
	s.prints(facts+"; pm ps -aq | wc -l", before+"\n3")
}
