package command

import (
	"fmt"
	"strings"
	"testing"
)

// wayBackCompose is a site whose releases each fail on demand: "/" with /data/home-N, /cgi-bin/order with
// /data/order-N, the worker with /data/worker-N.
const wayBackCompose = `cat >compose.yaml <<'END'
services:
  web:
    image: busybox
    restart: always
    stop_signal: SIGKILL
    ports: ["8000:8000"]
    volumes: ["data:/data"]
    environment:
      RELEASE: $RELEASE
      PAGE: |
        #!/bin/sh
        case $$0 in *order) page=order ;; *) page=home ;; esac
        [ ! -e /data/$$page-hangs-$$RELEASE ] || sleep 100
        if [ -e /data/$$page-$$RELEASE ]; then printf 'HTTP/1.0 500 Error\r\n\r\n'; else echo; echo "release $$RELEASE"; fi
    command: sh -c 'mkdir -p /www/cgi-bin; cd /www; echo up >up; echo "$$PAGE" | tee cgi-bin/order >cgi-bin/index.cgi; chmod +x cgi-bin/*; exec httpd -f -p 8000'
  worker:
    image: busybox
    restart: "no"
    stop_signal: SIGKILL
    volumes: ["data:/data"]
    command: sh -c 'until [ -e /data/worker-$RELEASE ]; do sleep 0.2; done; exit 1'
volumes:
  data:
END`

const newestRunID = `$(ringside runs list -o json | grep -om1 '"id": *"[^"]*' | head -n 1 | cut -d'"' -f4)`

// wayBackSite is one server, on which each row of the table deploys two further releases.
type wayBackSite struct {
	bareServers
	release *int
}

func (s wayBackSite) nextRelease(watch string) int {
	*s.release++
	s.shell(fmt.Sprintf("echo RELEASE=%d >.env; sed -i 's/verify: .*/verify: %s/' ringside.yaml", *s.release, watch))
	return *s.release
}

// Promise (way back): Users end on a release that works whenever one does, and the verdict says what they get.
func TestRealSiteOnEveryWayBack(t *testing.T) {
	needsAllTests(t)
	const deploy = "ringside deploy shop --swap --start-missing --yes --reason test"
	const ended = "; echo exit $?"

	for _, strategy := range []string{"blue-green", "in-place"} {
		t.Run(strategy, func(t *testing.T) {
			b := startShape(t, "ghost")
			b.shell("rm -r ./*; echo RELEASE=0 >.env; " + wayBackCompose)
			b.initShape("--strategy " + strategy)
			b.shell(`sed -i 's|path: /[a-z]*|path: /up|' ringside.yaml; grep -q 'path: /up' ringside.yaml || echo '    gate: {path: /up}' >>ringside.yaml`)
			release := 0

			for _, way := range []string{"automatic", "by a person", "after a kill", "its run, after a kill"} {
				for _, row := range []struct {
					name               string
					oldHome, newHome   bool // they fail
					worker             bool
					staysOnNew, isDown bool
				}{
					{name: "the old home page fails", oldHome: true, worker: way == "automatic", staysOnNew: true},
					{name: "the new worker fails", worker: true},
					{name: "both fail", oldHome: true, newHome: true, worker: true, isDown: true},
					{name: "neither fails", staysOnNew: way == "automatic"},
				} {
					t.Run(way+"/"+row.name, func(t *testing.T) {
						s := wayBackSite{b, &release}
						s.TB = t
						old := s.nextRelease("1s")
						s.shell(deploy) // whatever the last row has left

						watch := "8s"
						if way == "by a person" {
							watch = "1s"
						}
						next := s.nextRelease(watch)
						faults := "none"
						for file, isWanted := range map[string]bool{fmt.Sprint("home-", old): row.oldHome, fmt.Sprint("home-", next): row.newHome} {
							if isWanted {
								faults += " " + file
							}
						}
						if row.worker {
							faults += fmt.Sprint(" worker-", next)
						}
						breakIt := "ssh ops@server 'docker run --rm -v shop_data:/data -w /data busybox touch " + faults + "'"
						inWatch := fmt.Sprintf(`%s >../log 2>&1 & pid=$!
until curl -ks https://shop.example/ | grep -qx 'release %d'; do kill -0 $pid || { cat ../log; exit 1; }; sleep 0.2; done; sleep 3; `, deploy, next)
						const kill = "exec 2>/dev/null; kill -9 $pid; wait; exec 2>&1; sed -i 's/verify: .*/verify: 1s/' ringside.yaml; "

						said := s.shell(map[string]string{
							"automatic":             inWatch + breakIt + "; wait $pid" + ended + " >>../log; cat ../log",
							"by a person":           deploy + " >../log && " + breakIt + " && ringside rollback shop --yes --reason test" + ended,
							"after a kill":          inWatch + kill + breakIt + "; ringside rollback shop --yes --reason test" + ended,
							"its run, after a kill": inWatch + kill + breakIt + "; ringside runs rollback " + newestRunID + " --yes --reason test" + ended,
						}[way])
						t.Log(said)

						want := fmt.Sprintf("release %d\n200", old)
						if row.staysOnNew {
							want = fmt.Sprintf("release %d\n200", next)
						} else if row.isDown {
							want = "500"
						}
						if got := s.shell("curl -ks -w '%{http_code}' https://shop.example/"); got != want {
							t.Errorf("a visitor gets %q, want %q", got, want)
						}

						isFine := !row.oldHome && (way != "automatic" || !row.worker)
						if got := strings.HasSuffix(said, "exit 0"); got != isFine {
							t.Errorf("exit 0 is %t, want %t", got, isFine)
						}
						if got := strings.Contains(said, "GET / returns 500"); got != row.oldHome {
							t.Errorf("the verdict names the home page: %t, want %t", got, row.oldHome)
						}
						isBlocked := strings.HasSuffix(said, "exit 4")
						if got, want := strings.Contains(said, "NOT ROLLED BACK") || isBlocked, row.oldHome && row.staysOnNew; got != want {
							t.Errorf("the verdict says that users stay: %t, want %t", got, want)
						}
						if strategy == "in-place" && row.isDown {
							s.expect("ringside status || true", "--with-data")
						}
					})
				}
			}
		})
	}
}

func TestRealSiteWatchWaitsForARestartedRelease(t *testing.T) {
	needsAllTests(t)
	b := startShape(t, "ghost")
	b.shell("rm -r ./*; echo RELEASE=1 >.env; " + wayBackCompose)
	b.initShape("--strategy blue-green")
	b.shell(deployInPlace)

	b.shell(`echo RELEASE=2 >.env; sed -i 's/exec httpd/sleep 10; &/' compose.yaml; sed -i 's/verify: .*/verify: 20s/' ringside.yaml
sed -i 's/restart: "no"/restart: always/' compose.yaml; (` + deployInPlace + `; echo "exit $?") >../log 2>&1 &`)
	b.shell("timeout 180 sh -c 'until curl -ks https://shop.example/ | grep -qx \"release 2\"; do sleep 0.2; done; sleep 3'")
	b.run("restart", "server")

	b.expect("timeout 300 sh -c 'until grep -q ^exit ../log; do sleep 0.2; done'; cat ../log", "exit 0")
	b.expect(visitSite, "release 2")
}

// The migration of each attempt breaks the home page of release 1, and the data is not restored.
func TestRealSiteKeepsTheCopyFromBeforeItsFirstFailure(t *testing.T) {
	needsAllTests(t)
	b := startShape(t, "ghost")
	b.shell("rm -r ./*; echo RELEASE=1 >.env; " + wayBackCompose)
	b.initShape("--strategy in-place")
	b.shell(`sed -i 's|path: /[a-z]*|path: /up|' ringside.yaml; grep -q 'path: /up' ringside.yaml || echo '    gate: {path: /up, within: 5s}' >>ringside.yaml
echo '    restore_data: never' >>ringside.yaml; ` + deployInPlace)

	b.shell(`sed -i 's|exec httpd.*|touch /data/home-1; exit 1'"'"'|' compose.yaml`)
	for release := 2; release <= 4; release++ {
		b.expect(fmt.Sprintf("echo RELEASE=%d >.env; ! ringside deploy shop --swap --yes --reason test", release), "does not work: GET / returns 500")
		b.expect("ringside status || true", "rollback shop --with-data")
	}
	b.expect("! ringside runs rollback "+newestRunID+" --yes --reason test", "does not work: GET / returns 500") // with nothing to undo

	b.shell("ringside rollback shop --with-data --yes --accept data/restored")
	b.expect(visitSite, "release 1")
	b.shell("ringside status")
}

func TestRealSiteIsTestedAfterTheLastStep(t *testing.T) {
	needsAllTests(t)
	for _, strategy := range []string{"blue-green", "in-place"} {
		t.Run(strategy, func(t *testing.T) {
			b := startShape(t, "ghost")
			b.shell("rm -r ./*; echo RELEASE=1 >.env; " + wayBackCompose)
			b.initShape("--strategy " + strategy)
			b.shell(`sed -i 's|path: /[a-z]*|path: /up|; s/verify: .*/verify: 1s/' ringside.yaml; grep -q 'path: /up' ringside.yaml || echo '    gate: {path: /up}' >>ringside.yaml
` + deployInPlace)

			b.shell(`echo RELEASE=2 >.env
echo '    hooks: {after_swap: [ssh, ops@server, "docker run --rm -v shop_data:/data busybox touch /data/home-2"]}' >>ringside.yaml`)
			b.expect("ringside deploy shop --swap --yes --reason test 2>&1; echo exit $?", "the site does not work: GET / returns 500\nexit 3")
		})
	}
}

// The old release passes every request of Ringside's, and fails only the page that its few users need.
func TestRealSiteReturnsToTheReleaseThatItsUsersCanUse(t *testing.T) {
	needsAllTests(t)
	const deploy = "ringside deploy shop --swap --start-missing --yes --reason test"
	const order = "curl -ks -m 5 https://shop.example/cgi-bin/order"
	const visitors = "(while :; do " + order + "; sleep 0.7; done) >/dev/null 2>&1 & trap \"kill $!\" EXIT; "
	touch := func(files string) string {
		return "ssh ops@server 'docker run --rm -v shop_data:/data -w /data busybox touch " + files + "'; "
	}

	for _, strategy := range []string{"blue-green", "in-place"} {
		t.Run(strategy, func(t *testing.T) {
			b := startShape(t, "ghost")
			b.shell("rm -r ./*; echo RELEASE=1 >.env; " + wayBackCompose)
			b.initShape("--strategy " + strategy)
			b.shell(`sed -i 's|path: /[a-z]*|path: /up|' ringside.yaml; grep -q 'path: /up' ringside.yaml || echo '    gate: {path: /up}' >>ringside.yaml
` + deploy + "; echo RELEASE=2 >.env; " + deploy)

			b.expect(touch("order-1")+visitors+"! ringside rollback shop --yes --reason test", "NOT ROLLED BACK")
			b.expect(order, "release 2")

			const rareVisitors = "(while :; do " + order + "; sleep 4; done) >/dev/null 2>&1 & trap \"kill $!\" EXIT; "
			b.expect(rareVisitors+"sed -i 's/verify: .*/verify: 20s/' ringside.yaml; ! ringside rollback shop --yes --reason test", "NOT ROLLED BACK")
			b.expect(order, "release 2")

			b.expect(visitors+`echo RELEASE=3 >.env; sed -i 's/verify: .*/verify: 20s/' ringside.yaml; `+deploy+` >../log 2>&1 & pid=$!
until `+order+` | grep -qx 'release 3'; do kill -0 $pid || { cat ../log; exit 1; }; sleep 0.2; done; sleep 3
`+touch("order-2 worker-3")+"wait $pid || cat ../log", "NOT ROLLED BACK")
			b.expect(order, "release 3")

			const impatient = "(while :; do curl -ks https://shop.example/; for _ in 1 2 3; do " + order + " -m 2 & done; sleep 0.5; done) >/dev/null 2>&1 & trap \"kill $!\" EXIT; "
			b.shell("echo RELEASE=4 >.env; " + deploy + " --override test")
			b.expect(touch("order-hangs-3")+impatient+"! ringside runs rollback "+newestRunID+" --yes --reason test", "NOT ROLLED BACK")
			b.expect(order, "release 4")
		})
	}
}

// Its few visitors are patient, so the proxy counts no response while a release hangs.
func TestRealSiteLeavesAReleaseThatHangs(t *testing.T) {
	needsAllTests(t)
	const deploy = "ringside deploy shop --swap --start-missing --yes --reason test"
	const order = "curl -ks -m 60 https://shop.example/cgi-bin/order"
	const visitors = "(trap 'kill $(jobs -p); exit' TERM; while :; do " + order + " & sleep 1; done) >/dev/null 2>&1 & trap \"kill $!\" EXIT; "
	mixedVisitors := strings.Replace(visitors, "sleep 1", "curl -ks https://shop.example/; sleep 0.5", 1)
	touch := func(files string) string {
		return "ssh ops@server 'docker run --rm -v shop_data:/data -w /data busybox touch " + files + "'; "
	}
	failInWatch := func(visitors string, release int, files string) string {
		return fmt.Sprintf(`%secho RELEASE=%d >.env; sed -i 's/verify: .*/verify: 20s/' ringside.yaml; %s >../log 2>&1 & pid=$!
until curl -ks https://shop.example/ | grep -qx 'release %[2]d'; do kill -0 $pid || { cat ../log; exit 1; }; sleep 0.2; done; sleep 3
%[4]swait $pid || cat ../log`, visitors, release, deploy, touch(files))
	}

	for _, strategy := range []string{"blue-green", "in-place"} {
		t.Run(strategy, func(t *testing.T) {
			b := startShape(t, "ghost")
			b.shell("rm -r ./*; echo RELEASE=1 >.env; " + wayBackCompose)
			b.initShape("--strategy " + strategy)
			b.shell(`sed -i 's|path: /[a-z]*|path: /up|; s/verify: .*/verify: 1s/' ringside.yaml; grep -q 'path: /up' ringside.yaml || echo '    gate: {path: /up}' >>ringside.yaml
` + deploy + "; echo RELEASE=2 >.env; " + deploy)

			b.expect(touch("order-hangs-1")+visitors+"! ringside runs rollback "+newestRunID+" --yes --reason test", "NOT ROLLED BACK")
			b.expect(order, "release 2")

			b.expect(touch("order-hangs-9")+visitors+"echo RELEASE=9 >.env; sed -i 's/verify: .*/verify: 15s/' ringside.yaml; ! "+deploy, "no response")
			b.expect(order, "release 2")

			b.expect(touch("order-hangs-8")+mixedVisitors+"echo RELEASE=8 >.env; ! "+deploy, "which may not work")
			b.shell("ringside rollback shop --yes --reason test")
			b.expect(order, "release 2")

			b.expect(failInWatch(visitors, 3, "order-hangs-2 worker-3"), "NOT ROLLED BACK")
			b.expect(order, "release 3")

			b.shell("echo RELEASE=4 >.env; sed -i 's/verify: .*/verify: 10s/' ringside.yaml; " + deploy + " --override test")
			b.expect(touch("order-hangs-3 order-hangs-4")+visitors+"ringside rollback shop --yes --reason test >../log 2>&1; echo exit $? $(grep -om1 'have got no answer' ../log); cat ../log", "exit 3 have got no answer")

			// Since both have failed, both colours still run.
			b.shell("echo RELEASE=5 >.env; sed -i 's/verify: .*/verify: 1s/' ringside.yaml; " + deploy + " --accept sessions/unknown")
			oldHangsBesideHome := failInWatch(mixedVisitors, 6, "order-hangs-5 worker-6")
			if strategy == "in-place" {
				b.expect(oldHangsBesideHome, "which may not work")
				return
			}
			b.expect(oldHangsBesideHome, "NOT ROLLED BACK")
			b.expect(order, "release 6")
			b.expect("ringside status || true", "not ready")
			said := b.shell("echo RELEASE=7 >.env; sed -i 's/verify: .*/verify: 1s/' ringside.yaml; " + deploy + " 2>&1")
			if strings.Contains(said, "Rolled an unfinished swap back") {
				t.Errorf("got %q, want the fix to leave users on release 6 until its switch", said)
			}
		})
	}
}

func TestRealQuietSiteDoesNotReturnToAReleaseThatFailedItsUsers(t *testing.T) {
	needsAllTests(t)
	const deploy = "ringside deploy shop --swap --start-missing --yes --reason test"
	const site = "curl -ks -m 5 https://shop.example/"
	const rareVisitors = "(while :; do " + site + "cgi-bin/order; sleep 2; done) >/dev/null 2>&1 & trap \"kill $!\" EXIT; "

	b := startShape(t, "ghost")
	b.shell("rm -r ./*; echo RELEASE=1 >.env; " + wayBackCompose)
	b.initShape("--strategy in-place")
	b.shell(`sed -i 's|path: /[a-z]*|path: /up|' ringside.yaml; grep -q 'path: /up' ringside.yaml || echo '    gate: {path: /up}' >>ringside.yaml
` + deploy + `; echo RELEASE=2 >.env; sed -i 's/verify: .*/verify: 30s/' ringside.yaml
ssh ops@server 'docker run --rm -v shop_data:/data -w /data busybox touch order-1 order-2'`)

	b.expect(rareVisitors+"! "+deploy, "but the site does not work")
	b.expect(site, "release 1")
}
