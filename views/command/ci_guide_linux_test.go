package command

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ringside/views/cli"
)

// readGuideLine returns the deploy of the guide to CI, which its workflows must have too.
func readGuideLine(t *testing.T) string {
	page, err := os.ReadFile(guidesDir + "ci.md")
	if err != nil {
		t.Fatal(err)
	}
	lines := regexp.MustCompile(`ringside deploy shop --swap .*`).FindAllString(string(page), -1)
	if len(lines) != 3 || len(slices.Compact(slices.Clone(lines))) != 1 {
		t.Fatalf("the guide has the lines %q, want the same in its text and in both workflows", lines)
	}
	return lines[0]
}

func TestTheLineOfTheGuideToCI(t *testing.T) {
	t.Parallel()
	b := newServices(t)
	line := strings.NewReplacer("ringside ", "", "shop", "web 2", `"`, "").Replace(readGuideLine(t))
	if r := b.run(t, strings.Fields(line)...); r.code != cli.ExitDone || !strings.Contains(r.err, "Users of web are on green 2") {
		t.Errorf("%s: got %+v, want users on the release", line, r)
	}
}

// startBlueGreenShop deploys release 1 of a site that is built from a commit, and has a job and a worker.
func startBlueGreenShop(t *testing.T) bareServers {
	b := startBareServers(t, 1)
	b.shell(`cat >compose.yaml <<'END'
x-app: &app {build: ., stop_signal: SIGKILL, volumes: ["data:/data"]}
services:
  web:
    <<: *app
    command: httpd -f -p 3000 -h /www
    restart: always
    ports: ["3000:3000"]
    healthcheck: {test: "wget -qO- http://localhost:3000/applied", interval: 2s}
    depends_on: {migrate: {condition: service_completed_successfully}}
  worker: {<<: *app, command: sleep 9999, restart: always}
  migrate: {<<: *app, command: sh /migrate}
volumes: {data: {}}
END
printf '%s\n' 'FROM busybox' 'COPY index.html /www/' 'COPY migrate /' 'RUN ln -s /data/applied /www/' >Dockerfile
git init -q; echo ringside.yaml >.gitignore`)
	b.initShape("--strategy blue-green --role worker=worker")
	b.commitRelease(1)
	b.shell("ringside deploy shop --swap --start-missing --yes --accept none")
	return b
}

func (b bareServers) commitRelease(version int) {
	b.shell(fmt.Sprintf(`printf 'release %d, jobs ' >index.html; echo 'printf "%[1]d;" >>/data/applied' >migrate
git add -A && git -c user.name=CI -c user.email=ci@shop.example commit -qm %[1]d`, version))
}

// The fourth way out of a kill, for blue-green: the guide's line on a new machine. Each kill costs the two
// minutes in which a claim lapses; TestDeployAgainAfterAKillAtEveryStep has the other steps.
func TestRealSiteBlueGreenFromCI(t *testing.T) {
	needsAllTests(t)
	t.Parallel()
	for _, setup := range []string{"alone", "team"} {
		t.Run(setup, func(t *testing.T) {
			t.Parallel()
			b := startBlueGreenShop(t)
			if setup == "team" {
				b.joinTeam()
			}

			jobs := "1;"
			for i, step := range []string{"start the workers", "gate of"} {
				t.Run(step, func(t *testing.T) {
					b := b
					b.TB = t
					version := i + 2
					jobs += fmt.Sprint(version, ";")
					b.commitRelease(version)
					b.killDeploy(step)

					t.Log(b.shell(onNewMachine(readGuideLine(t))))
					b.expectRelease(version, jobs)
					b.expect("echo workers: $(ssh ops@server docker ps -q -f label=ringside.role=worker | wc -l)", "workers: 1")
					b.shell(onNewMachine("ringside rollback shop --yes --reason test"))
					b.expectRelease(1, jobs)
				})
			}
		})
	}
}
