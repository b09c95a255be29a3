package command

import (
	"fmt"
	"strings"
	"testing"

	"ringside/views/cli"
)

// startShopWithInputs deploys releases 1 and 2 of a site that is built on the image "base". It has a job,
// a secret, a file of the checkout, and a file and a directory of the server.
func startShopWithInputs(t *testing.T, initFlags string) bareServers {
	b := startBareServers(t, 1)
	b.addCompose()
	b.onServer("docker tag busybox base; mkdir -p /srv/settings/deep /srv/uploads; echo 1 | tee /srv/settings/deep/limits /srv/motd")
	b.shell(`cat >compose.yaml <<'END'
name: shop
x-app: &app {build: ., stop_signal: SIGKILL}
services:
  web:
    <<: *app
    command: httpd -f -p 3000 -h /www
    ports: ["3000:3000"]
    volumes: ["data:/data", "./app.conf:/app.conf:ro", "/srv/settings:/settings:ro", "/srv/motd:/motd", "/srv/uploads:/uploads"]
    secrets: [token]
    healthcheck: {test: "test ! -e /tmp/sick", interval: 1s, retries: 1}
    depends_on: {migrate: {condition: service_completed_successfully}}
  worker: {<<: *app, command: sleep 9999}
  migrate: {<<: *app, command: sh /migrate, volumes: ["data:/data"]}
volumes: {data: {}}
secrets: {token: {file: token.txt}}
END
echo workers 4 >app.conf; echo first-value >token.txt
printf '%s\n' 'FROM base' 'COPY index.html /www/' 'COPY migrate /' 'RUN ln -s /data/applied /www/' >Dockerfile
git init -q; printf '%s\n' ringside.yaml app.conf token.txt >.gitignore`)
	b.initShape(initFlags)
	b.commitRelease(1)
	b.shell(deployInPlace)
	b.commitRelease(2)
	b.shell(deployFromCI)
	return b
}

// expectPlan requires a plan after a change, and none once that is undone.
func (b bareServers) expectPlan(reason string, change, undo func()) {
	b.Helper()
	const dryRun = "ringside deploy shop --swap --dry-run 2>&1; echo exit $?"
	change()
	if got := b.shell(dryRun); !strings.HasSuffix(got, fmt.Sprint("exit ", cli.ExitPlanned)) {
		b.Errorf("%s: got\n%s\nwant a plan", reason, got)
	}
	undo()
	b.expect(dryRun, "nothing to do")
}

func TestRealSiteIsNotDeployedTwice(t *testing.T) {
	needsAllTests(t)
	for strategy, flags := range map[string]string{"blue-green": " --role worker=worker", "in-place": ""} {
		t.Run(strategy, func(t *testing.T) {
			b := startShopWithInputs(t, "--strategy "+strategy+flags)
			atDesk := func(script string) func() { return func() { b.shell(script) } }
			onServer := func(script string) func() { return func() { b.onServer(script) } }
			inWeb := func(script, health string) func() {
				return onServer(`web=$(docker ps -q -f label=ringside.colour | head -n 1); docker exec $web ` + script + `
until docker inspect -f '{{.State.Health.Status}}' $web | grep -qx ` + health + `; do sleep 0.2; done`)
			}

			const starts = "docker ps -q | xargs docker inspect -f '{{.Name}} {{.State.StartedAt}}'"
			before := b.onServer("echo photo >/srv/uploads/a; " + starts)
			b.expect("cp -a . ../clone; cd ../clone; "+onNewMachine(deployFromCI), "To restart it, run: ringside containers restart shop")
			b.expectOnServer(starts, before)
			b.expectRelease(2, "1;2;")

			b.expectPlan("a secret's value", atDesk("echo other-value >token.txt"), atDesk("echo first-value >token.txt"))
			b.expectPlan("a mounted file", atDesk("echo workers 8 >app.conf"), atDesk("echo workers 4 >app.conf"))
			b.expectPlan("a source", atDesk("echo more >>index.html"), atDesk("git checkout -q index.html"))
			b.expectPlan("a file of the server", onServer("touch /srv/motd"), onServer("touch -d yesterday /srv/motd"))
			b.expectPlan("a directory of the server", onServer("touch /srv/settings/deep/limits"), onServer("touch -d yesterday /srv/settings/deep/limits"))
			b.expectPlan("a moved base", onServer("docker commit -c 'ENV FIXED=yes' $(docker create busybox) base"), onServer("docker tag busybox base"))
			b.expectPlan("a paused worker", onServer("docker pause $(docker ps -q -f name=worker | head -n 1)"), onServer("docker unpause $(docker ps -q -f status=paused)"))
			b.expectPlan("an unhealthy container", inWeb("touch /tmp/sick", "unhealthy"), inWeb("rm /tmp/sick", "healthy"))
			b.expectPlan("a name in the proxy", atDesk("echo '    names: [store.example]' >>ringside.yaml"), atDesk("sed -i '$d' ringside.yaml"))

			b.shell("ringside rollback shop --yes --reason test")
			b.expectRelease(1, "1;2;")
		})
	}
}
