package containers_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/backends/fleet"
)

const realProject = `name: ringside-update
services:
  db: {image: IMAGE, network_mode: none, restart: always, volumes: [/data]}
  worker: {image: IMAGE, network_mode: none, depends_on: [db]}
`

func TestRealUpdateLeavesComposeNothingToDo(t *testing.T) {
	address, compose := os.Getenv("RINGSIDE_TEST_ENGINE_B"), os.Getenv("RINGSIDE_TEST_COMPOSE")
	if address == "" || compose == "" || os.Getenv("RINGSIDE_TEST_ALL") != "1" {
		t.Skip("needs RINGSIDE_TEST_ALL=1, RINGSIDE_TEST_COMPOSE and the engines of .ci/engines")
	}

	run := func(input, program string, args ...string) string {
		c := exec.Command(program, args...)
		c.Stdin, c.Env = strings.NewReader(input), append(os.Environ(), "DOCKER_BUILDKIT=0", "DOCKER_HOST="+address)
		out, err := c.CombinedOutput()
		if err != nil {
			t.Fatalf("%s %v: %v\n%s", program, args, err, out)
		}
		return string(out)
	}
	ref := os.Getenv("RINGSIDE_TEST_PULL") + "-update"
	publish := func(release string) {
		run("FROM "+image+"\nENV RELEASE="+release, "docker", "build", "-q", "-t", ref, "-")
		run("", "docker", "push", ref)
	}
	file := strings.ReplaceAll(realProject, "IMAGE", ref)
	list := func() string {
		return run("", "docker", "ps", "-a", "-f", "name=ringside-update", "--format", "{{.ID}} {{.Names}} {{.State}}")
	}
	wantNothingToDo := func(after string) {
		before := list()
		if out := run(file, compose, "-f", "-", "up", "-d"); list() != before {
			t.Errorf("after the %s, Compose changed something:\n%s", after, out)
		}
	}

	publish("1")
	run("", "docker", "tag", ref, ref+"-1") // the containerd image store would drop it at the next build
	defer run("", "docker", "rmi", ref, ref+"-1")
	run(file, compose, "-f", "-", "up", "-d")
	defer run(file, compose, "-f", "-", "down", "-v")
	publish("2")

	r := newRig(t, []fleet.Engine{{Name: "b", Environment: "development", Address: address}})
	db := fleet.Target{Kind: fleet.KindContainer, Scope: "b", Name: "ringside-update-db-1"}
	worker := fleet.Target{Kind: fleet.KindContainer, Scope: "b", Name: "ringside-update-worker-1"}
	before := r.named(t, db)

	update := r.carryOut(t, r.build(t, "container.recreate", atOnce, worker, db), actions.Succeeded)
	wantNothingToDo("update")
	r.rollBack(t, update)
	wantNothingToDo("rollback")
	if now := r.named(t, db); now.ImageID != before.ImageID || now.MountList[0].Name != before.MountList[0].Name {
		t.Errorf("db has %s and %v, want %s and %v", now.ImageID, now.MountList, before.ImageID, before.MountList)
	}
}
