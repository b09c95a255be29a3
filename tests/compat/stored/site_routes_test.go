//go:build linux

package stored

import (
	"crypto/sha1"
	"encoding/base64"
	"strings"
)

// routedParts are added to inPlaceCompose. Each serves its own name.
const routedParts = `  cable: &part
    image: busybox:latest
    pull_policy: never
    command: sh -c 'mkdir -p /www/notifications; echo cable >/www/notifications/index.html; exec httpd -f -p 8000 -h /www'
    restart: unless-stopped
    stop_signal: SIGKILL
  admin:
    <<: *part
    command: sh -c 'mkdir /www; echo admin >/www/index.html; exec httpd -f -p 8000 -h /www'
`

// editRoutes gives the site a second name and a header, and the admin's host a password.
const editRoutes = "cd " + routesDir + `
cat >mine.yaml <<YAML
http:
  middlewares:
    stamp: {headers: {customResponseHeaders: {X-Edited: by-hand}}}
    login: {basicAuth: {users: ["ops:{SHA}$hash"]}}
YAML
sed -i -E 's/Host\((.)shop.example.\)"/Host(\1shop.example\1) || Host(\1www.shop.example\1)"\n      middlewares: [stamp] # added by hand/' shop.yaml
sed -i 's/^      rule: .*admin.shop.example.*/&\n      middlewares: [login]/' shop.further.yaml
`

func (w *world) writeRoutedVersion(version string) {
	w.writeVersion(version)
	w.write(initDir+"compose.yaml", strings.ReplaceAll(inPlaceCompose, "VERSION", version)+routedParts)
}

func deployAndEditRoutes(w *world) {
	w.writeRoutedVersion("1")
	w.initAndDeploy("--strategy in-place --web web --route /notifications=cable:8000 --route admin.shop.example=admin:8000")
	w.onServer("echo saved >$(upload)")

	hash := sha1.Sum([]byte("hunter2"))
	w.onServer("hash=" + base64.StdEncoding.EncodeToString(hash[:]) + "; " + editRoutes)
}

// keepsRoutes checks that routes and edits outlast a deploy and its rollback.
func keepsRoutes(w *world) {
	w.checkRoutes("1")

	w.writeRoutedVersion("2")
	w.succeed("", "deploy shop --swap")
	w.checkRoutes("2")

	w.succeed("", "rollback shop")
	w.checkRoutes("1")
}

func (w *world) checkRoutes(version string) {
	w.t.Helper()
	for address, want := range map[string]string{
		"shop.example/":                   version,
		"www.shop.example/":               version,
		"shop.example/uploads/file":       "saved",
		"shop.example/notifications/":     "cable",
		"ops:hunter2@admin.shop.example/": "admin",
	} {
		if got := w.curl("https://" + address); got != want {
			w.t.Errorf("%s gives %q, want %q", address, got, want)
		}
	}

	if got := w.rig("server", "desk", "curl", "-ks", "https://admin.shop.example/"); got != "401 Unauthorized" {
		w.t.Errorf("without the password, the admin's host gives %q, want 401", got)
	}
	if got := w.curl("--head", "https://shop.example/"); !strings.Contains(got, "by-hand") {
		w.t.Errorf("the site's headers are %q, want also X-Edited", got)
	}
	if got := w.onServer("cat " + routesDir + "/shop.yaml"); !strings.Contains(got, "# added by hand") {
		w.t.Errorf("the site's file is %q, want the owner's comment in it", got)
	}
}
