package command

import "testing"

// While Docker shuts down, it still answers on the connections that it has.
func TestRealSiteInPlaceOutlastsARestartOfDocker(t *testing.T) {
	needsAllTests(t)
	b := startShape(t, "mastodon")
	b.shell(`sed -i 's/^    depends_on: {db: .*/    depends_on: {migrate: {condition: service_completed_successfully}}/' compose.yaml
sed -i 's/^  db:$/  migrate: {image: busybox, command: "sleep ${PAUSE:-0}", depends_on: {db: {condition: service_healthy}}}\n&/' compose.yaml`)
	b.initShape("--route /streaming=streaming:4000")
	b.shell(deployInPlace)
	b.addRow()

	b.setVersion(2)
	b.shell("(PAUSE=600 " + deployInPlace + "; echo ended) >../log 2>&1 &")
	b.onServer("until docker ps --no-trunc | grep -q 'sleep 600'; do [ $SECONDS -lt 180 ] || { cat ../log; exit 1; }; sleep 0.2; done")
	b.run("restart", "server")

	b.expect("timeout 300 sh -c 'until grep -qx ended ../log; do sleep 0.2; done'; cat ../log", "Rolled back automatically")
	b.expectPage(1, 1)
}
