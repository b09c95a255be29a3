//go:build linux

package command

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/views/cli"
)

func TestPackerDirectory(t *testing.T) {
	w := packerWorkshop(t)
	w.write("src/disk.auto.pkrvars.hcl", `word = "hello"`)
	w.write("src/variables.pkr.hcl", `variable "word" { type = string }`)
	w.write("src/sources.pkr.hcl", "source \"file\" \"disk\" {\n content = var.word\n target = \"out/disk.img\"\n}")
	w.write("src/out/.keep", "")
	w.write("src/build.pkr.hcl", "build {\n sources = [\"source.file.disk\"]\n post-processor \"manifest\" { strip_path = true }\n}")
	w.configure("packer: src")
	w.want(0, "build x -y", "out/disk.img has sha256 2cf24dba5fb0")
	w.configure("packer: src/sources.pkr.hcl")
	w.want(cli.ExitFailed, "check", "set packer: to their directory")
}

func TestPackerInitRunsFirst(t *testing.T) {
	w := newWorkshop(t)
	w.write("bin/packer", `#!/bin/sh
echo "$1 $(eval echo \$$#)" >>$WORKSHOP/calls
[ ! -e $WORKSHOP/offline ] || { echo no such plugin; exit 1; }
echo '{"builds": [{"builder_type": "openstack", "artifact_id": "1"}]}' >packer-manifest.json`)
	w.write("src/build.pkr.hcl", "# required_plugins {\nbuild { manifest }")
	w.configure("packer: src")
	w.want(0, "build x -y")
	w.write("src/plugins.pkr.hcl", "packer {\n  required_plugins {\n  }\n}")
	w.want(cli.ExitPlanned, "build x --dry-run", "runs packer init first")
	w.want(0, "build x -y")
	w.write("offline", "")
	w.want(cli.ExitFailed, "build x -y", "packer failed (init: exit status 1): no such plugin")
	w.ended("failed")
	if calls := w.sh("cat calls"); calls != "build .\ninit .\nbuild .\ninit ." {
		t.Error(calls)
	}
}

func TestImageWithoutTheLayersOfItsBase(t *testing.T) {
	w, b := newWorkshop(t), twoServices(t)
	f := b.lab.Fleet()
	b.change(f) // adds the base to the lab
	b.lab.Engine("e").AddImage(lab.ImageSpec{Ref: "made:1", Base: "alpine:3"})
	w.write("src/Dockerfile", "FROM debian:12.9")
	w.write("bin/docker", `#!/bin/sh
[ $1 = build ] || exit 0
echo "$*" | grep -o 'base.name=[^ ]*' >>$WORKSHOP/calls
echo made:1 >$4`)
	env := w.env
	for base, want := range map[string]string{"": "so its base is unknown", "debian:12.9": "correct base:"} {
		os.Remove(filepath.Join(w.dir, "calls"))
		text, _ := json.Marshal(labFleet{Engines: f.Engines, Builds: []fleet.Build{{Name: "x", Dockerfile: w.dir + "/src/Dockerfile", Engine: "e", Repository: "team/web", Base: base}}})
		w.env = append(env, "RINGSIDE_TEST_LAB="+string(text))
		cmd, out := w.child("build x --image-tag 2 -y --reason test", "")
		cmd.Run() // it fails at the end, because this docker sets no labels
		if base == "" && !strings.Contains(out.String(), "lacks the labels of this build") {
			t.Errorf("got %s, want an error about the labels", out)
		}
		r, calls := w.latest(), w.sh("touch calls; cat calls")
		labels := map[bool]string{true: "base.name=debian:12.9\nbase.name=", false: "base.name=debian:12.9"}[base == ""]
		if !strings.Contains(out.String(), want) || calls != labels || r["base"] != base {
			t.Errorf("base %q: %v\n%s\n%s", base, r, calls, out)
		}
	}
}
