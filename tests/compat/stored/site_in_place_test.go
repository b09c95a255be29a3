//go:build linux

package stored

import (
	"fmt"
	"strings"
)

// inPlaceCompose serves its version, a shipped file and an upload.
const inPlaceCompose = `name: shop
volumes: {uploads: }
services:
  web:
    image: busybox:latest
    pull_policy: never
    command: sh -c 'echo VERSION >/www/index.html; exec httpd -f -p 8000 -h /www'
    expose: [8000]
    restart: unless-stopped
    stop_signal: SIGKILL
    volumes: ["uploads:/www/uploads", "./public:/www/public:ro"]
`

// composeServer is a bare server with Compose. Its state includes the stored releases and the uploads.
func composeServer(w *world) {
	bareServer(w)
	w.onServer(`install -d -o ops ~ops/.docker{,/cli-plugins}; ln -s "$(command -v docker-compose)" ~ops/.docker/cli-plugins/`)
	w.names["pinned busybox"] = fmt.Sprintf("latest-%.12s", strings.TrimPrefix(w.names["busybox"], "sha256:"))
	w.onServer("docker tag busybox localhost/ringside/shop/busybox:" + w.names["pinned busybox"])

	inSaved := "mkdir -p state/ringside/server; cd state/ringside/server; "
	w.beforeCapture = func() {
		w.saveSite()
		w.onServer(inSaved + `cp -r /srv/ringside .; cp -r $(dirname $(upload)) uploads`)
	}
	w.afterRestore = func() {
		// Running containers have the directories mounted, so those must stay.
		w.onServer(inSaved + `rm -rf /srv/ringside/.ringside-releases; cp -r ringside /srv; cp -r uploads/. $(dirname $(upload))`)
		w.loadRoutes()
	}
}

func (w *world) writeVersion(version string) {
	w.write(initDir+"compose.yaml", strings.ReplaceAll(inPlaceCompose, "VERSION", version))
	w.write(initDir+"public/edition", version)
}

// deployInPlace leaves version 1 live, and the files of version 2 at the desk.
func deployInPlace(w *world) {
	w.writeVersion("1")
	w.initAndDeploy("--strategy in-place")
	w.onServer("echo saved >$(upload)")
	w.writeVersion("2")
}

func deployTwiceInPlace(w *world) {
	deployInPlace(w)
	w.succeed(*binary, "deploy shop --swap")
	w.onServer("echo later >$(upload)")
}

func servesVersion(version string) func(*world) bool {
	return func(w *world) bool {
		return w.fetch("/") == version && w.fetch("/public/edition") == version && w.fetch("/uploads/file") == "saved"
	}
}

// rollsBackInPlace goes back to the release and the data that the server has stored, and then forward again.
func rollsBackInPlace(w *world) {
	r := w.succeed("", "rollback shop --with-data")
	if !servesVersion("1")(w) {
		w.t.Fatalf("the rollback: %+v, want version 1 with its file and the saved upload", r)
	}

	w.writeVersion("3")
	if r := w.succeed("", "deploy shop --swap"); !servesVersion("3")(w) {
		w.t.Errorf("the next deploy: %+v, want version 3 with its file and the saved upload", r)
	}
}
