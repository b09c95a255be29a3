package command

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// bareServers is the rig of .ci/server, and a directory at its desk.
type bareServers struct {
	testing.TB
	script, rig, dir string
}

func startBareServers(t testing.TB, count int) bareServers {
	if os.Getenv("RINGSIDE_REQUIRE_SERVER") == "" {
		t.Skip("needs root and what .ci/server lists: run .ci/run site")
	}

	script, _ := filepath.Abs("../../.ci/server")
	self, _ := os.Executable()
	top := t.TempDir()
	b := bareServers{t, script, filepath.Join(top, "rig"), filepath.Join(top, "shop")}
	if err := errors.Join(os.Mkdir(b.dir, 0o755), os.Symlink(self, filepath.Join(top, "ringside"))); err != nil {
		t.Fatal(err)
	}
	b.run("up", strconv.Itoa(count))
	t.Cleanup(func() { b.run("down") })
	return b
}

func (b bareServers) run(verb string, args ...string) string {
	b.Helper()
	cmd := exec.Command(b.script, append([]string{verb, b.rig}, args...)...)
	cmd.Dir, cmd.Env = b.dir, append(os.Environ(), "RINGSIDE_TEST_MAIN=1", "PATH="+filepath.Dir(b.dir)+":"+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	if err != nil {
		b.Fatalf("%s %q: %v\n%s", verb, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (b bareServers) shell(line string) string {
	b.Helper()
	return b.run("desk", "bash", "-c", line)
}

func (b bareServers) expect(line, want string) {
	b.Helper()
	if got := b.shell(line); !strings.Contains(got, want) {
		b.Fatalf("%s printed %q, want %q", line, got, want)
	}
}

// writeGuideFiles writes the guide's application, and returns its commands.
func (b bareServers) writeGuideFiles() (commands []string) {
	page, err := os.ReadFile("../../docs/guides/first-deploy.md")
	for _, m := range regexp.MustCompile("(?s)`([^`\n]+)`:\n\n```[a-z]*\n(.*?)```\n").FindAllSubmatch(page, -1) {
		err = errors.Join(err, os.WriteFile(filepath.Join(b.dir, string(m[1])), m[2], 0o644))
	}
	if err != nil {
		b.Fatal(err)
	}
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)\n```").FindAllStringSubmatch(string(page), -1) {
		commands = append(commands, strings.Split(block[1], "\n")...)
	}
	return commands
}

// underLoad runs a command while four users request the site, 20 times on each connection.
func (b bareServers) underLoad(line string) {
	b.Helper()
	b.shell(`rm -f ../stop ../load.*
for n in 1 2 3 4; do
	until [ -e ../stop ]; do curl -fsS --rate 20/s 'https://shop.example/?[1-20]'; done >../load.$n 2>&1 &
done
` + line + `; code=$?; touch ../stop; wait; exit $code`)

	answers := map[string]int{}
	for answer := range strings.SplitSeq(b.shell("cat ../load.*"), "\n") {
		answers[answer]++
	}
	b.Logf("%s: %v", line, answers)
	if len(answers) != 2 || answers["first release"] == 0 || answers["second release"] == 0 {
		b.Errorf("users got %v, want both releases and no error", answers)
	}
}

// Promise (gate): Three commands take a Compose file to a site with HTTPS, which survives the next deploy and a restart of the engine.
func TestRealFirstSite(t *testing.T) {
	b := startBareServers(t, 1)
	var pages []string
	for _, line := range b.writeGuideFiles() {
		confirms := strings.HasPrefix(line, "ringside deploy") || strings.HasPrefix(line, "ringside rollback")
		switch {
		case strings.HasPrefix(line, "curl"):
			pages = append(pages, b.shell(line+" -sS"))
		case confirms && pages != nil:
			b.underLoad(line + " --yes")
		case confirms:
			b.shell(line + " --yes") // a warning would fail it
		default:
			b.shell(line)
		}
	}
	if want := []string{"first release", "second release", "first release"}; !slices.Equal(pages, want) {
		t.Errorf("the site said %q, want %q", pages, want)
	}

	b.shell("ringside deploy shop @live --yes") // no warning of streams on the drained colour

	const fingerprint = "openssl s_client -connect shop.example:443 </dev/null 2>/dev/null | openssl x509 -noout -fingerprint"
	before := b.shell(fingerprint)
	b.run("restart", "server")
	b.expect("curl -fsSL --retry 60 --retry-delay 1 --retry-all-errors http://shop.example", "first release")
	b.expect(fingerprint, before)
	b.shell("ringside check")
}

func TestRealSiteOnTwoServers(t *testing.T) {
	if os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("takes minutes: set RINGSIDE_TEST_ALL=1")
	}
	b := startBareServers(t, 2)
	b.writeGuideFiles()
	b.shell(`cat >>compose.yaml <<END
    depends_on: {migrate: {condition: service_completed_successfully}}
  migrate: {build: ., command: "true", depends_on: [db]}
  clock: {build: ., command: sleep 9999, stop_signal: SIGKILL, restart: always}
  db: {build: db, restart: always, depends_on: {prepare: {condition: service_completed_successfully}}}
  prepare: {image: busybox, command: "true"}
END
mkdir db; printf 'FROM busybox\nVOLUME /data\nCMD sleep 9999\n' >db/Dockerfile`)
	const second = "ssh ops@server2 curl -sS --noproxy 10.59.0.12 10.59.0.12"
	const shortWatch = " && printf '    %s: 1s\\n' verify drain >>ringside.yaml"

	b.shell("ringside init --host ops@server --host ops@server2 --domain shop.example --role clock=singleton" + shortWatch)
	b.expect("! ringside deploy shop --swap --yes", "--start-missing")
	b.shell("ringside deploy shop --swap --start-missing --yes")
	b.expect(second+":19002", "first release")

	b.shell("! ringside deploy shop --dry-run | grep -E 'old settings|not deployed'")
	b.expect("ringside deploy shop --dry-run -o json | cat", "db is not built again: if its source has changed, run ringside services replace shop db")
	b.shell("sed -i 's/build: db,/& user: nobody,/' compose.yaml; echo '  cache: {image: busybox}' >>compose.yaml")
	b.expect("ringside check --read-timeout 1m", "db keeps its old settings")
	b.expect("ringside deploy shop --dry-run | cat", "cache is not deployed")

	b.shell("echo 'second release' >index.html")
	b.underLoad("ringside deploy shop --swap --yes")
	b.expect(second+":19001", "second release")
	b.run("in", "server", "docker", "container", "prune", "--force")
	b.underLoad("ringside rollback shop --yes")

	// A new Traefik must keep the live colour.
	b.run("in", "server", "docker", "rm", "--force", "ringside-proxy-traefik-1")
	b.expect("! ringside check", "traefik")
	b.run("in", "server", "docker", "run", "--detach", "--name", "other", "--network", "host", "busybox", "httpd", "-f", "-p", "80")
	b.expect("! ringside deploy shop @live --start-missing --yes --reason test", "port 80 is in use")
	b.run("in", "server", "docker", "rm", "--force", "other")
	b.expect("ringside deploy shop @live --start-missing --yes --reason test", "cache is not deployed")
	b.expect("curl -sS https://shop.example", "first release")
	b.expect(second+":19001", "first release")
	b.expect("ringside retire shop --keep-images 1 --yes --reason test", "remove the image")

	b.shell("mkdir ../blog; cp Dockerfile ../blog; cd ../blog; echo 'a blog' >index.html; echo 'services: {web: {build: ., expose: [8000]}}' >compose.yaml")
	b.shell("cd ../blog; ringside init --host ops@server --domain blog.example" + shortWatch + " && ringside check && ringside deploy blog --swap --yes")
	b.expect("curl -sS https://blog.example https://shop.example", "a blog\nfirst release")
}
