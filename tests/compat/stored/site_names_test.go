//go:build linux

package stored

import (
	"crypto/sha1"
	"encoding/base64"
	"strings"
)

const loginMiddleware = `http:
  middlewares:
    shop-login:
      basicAuth: {usersFile: private/users}
`

const addNamesAndLogin = `sed -i 's|^      traefik:.*|&\n        dynamic: traefik.dynamic.yaml|' ` + initFile + `
printf '    %s\n' 'names: [store.example]' 'redirects: [www.shop.example]' 'middlewares: [shop-login]' >>` + initFile

func (w *world) setPassword(password string) {
	hash := sha1.Sum([]byte(password))
	w.write(initDir+"private/users", "ops:{SHA}"+base64.StdEncoding.EncodeToString(hash[:])+"\n")
}

func deployWithNamesAndPassword(w *world) {
	deployInPlace(w)
	w.write(initDir+"traefik.dynamic.yaml", loginMiddleware)
	w.setPassword("hunter2")
	w.onServer(addNamesAndLogin)
	w.succeed(*binary, "deploy shop --swap")
}

// keepsNamesAndPassword checks that the release's files on the server count as Ringside's own: a deploy
// would not change somebody's edits.
func keepsNamesAndPassword(w *world) {
	w.checkNames("2", "hunter2", "shop.example", "store.example")

	w.writeVersion("3")
	w.setPassword("changed")
	w.onServer("sed -i 's/names: .store.example/&, outlet.example/' " + initFile)
	w.succeed("", "deploy shop --swap")
	w.checkNames("3", "changed", "shop.example", "store.example", "outlet.example")

	w.succeed("", "rollback shop")
	w.checkNames("2", "changed", "shop.example", "store.example", "outlet.example")
}

// checkNames checks that each name serves a version, but only with the password, and that www redirects.
func (w *world) checkNames(version, password string, names ...string) {
	w.t.Helper()
	for _, name := range names {
		if got := w.curl("--user", "ops:"+password, "https://"+name); got != version {
			w.t.Errorf("%s gives %q, want %q", name, got, version)
		}
		if got := w.rig("server", "desk", "curl", "-ks", "https://"+name); !strings.HasPrefix(got, "401") {
			w.t.Errorf("without the password, %s gives %q, want 401", name, got)
		}
	}

	got := w.curl("--output", "/dev/null", "--write-out", "%{redirect_url}", "https://www.shop.example/cart")
	if want := "https://shop.example/cart"; got != want {
		w.t.Errorf("www redirects to %q, want %q", got, want)
	}
}
