package containers_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// standIn behaves like a kind of published image that writes outside its volumes. In the scripts, $R is the release.
type standIn struct {
	name   string
	image  string // makes its files
	start  string
	use    string // what happens to release 1 as it runs
	volume string // its usual one
	shows  string // must print the same as under Compose
	data   string // must print "kept", also without the volume
}

var standIns = []standIn{
	{
		name:   "unpacks",
		image:  `put usr/src/app/index.php $R; put usr/src/app/vendor/lib/data/table.php $R`,
		start:  `[ -e /var/www/html/index.php ] || { mkdir -p /var/www/html; tar c -C /usr/src/app . | tar x -C /var/www/html; }`,
		use:    `mkdir -p /var/www/html/uploads; echo kept >/var/www/html/uploads/a.jpg`,
		volume: "/var/www/html/uploads",
		shows:  `cat /var/www/html/index.php /var/www/html/vendor/lib/data/table.php`,
		data:   `cat /var/www/html/uploads/a.jpg`,
	},
	{
		name:  "renders",
		image: `put app/.next/server/app/settings/index.html $R`,
		use:   `echo old >/app/.next/server/app/settings/index.html; echo old >/app/.next/server/app/post.html`,
		shows: `cat /app/.next/server/app/settings/index.html; ls /app/.next/server/app`,
	},
	{
		name:   "migrates",
		start:  `[ -e /SET_UP ] || { mkdir -p /data; echo $R >/data/schema; : >/SET_UP; }`,
		use:    `touch -d 2040-01-01 /SET_UP; echo kept >/data/rows`,
		volume: "/data",
		shows:  `cat /data/schema`,
		data:   `cat /data/rows`,
	},
	{
		name:  "bundles",
		image: `put html/assets/index-$R.js URL`,
		start: `sed -i s/URL/api.test/ /html/assets/*.js`,
		shows: `grep -r . /html`,
	},
	{
		name:  "updates-itself",
		image: `put usr/local/bin/fetch $R`,
		use:   `echo nightly >/usr/local/bin/fetch`,
		shows: `cat /usr/local/bin/fetch`,
	},
	{
		name:  "has-an-editor",
		image: `put var/lib/dpkg/status $R; put etc/ld.so.cache $R; put etc/ssl/certs/ca-certificates.crt $R; put etc/passwd "root:x:0:0:$R:/:/bin/sh"`,
		use:   `for f in /var/lib/dpkg/status /etc/ld.so.cache /etc/ssl/certs/ca-certificates.crt /usr/vi; do echo vi >>$f; done; echo vi:x:9:9::/: >>/etc/passwd`,
		shows: `cat /var/lib/dpkg/status /etc/ld.so.cache /etc/ssl/certs/ca-certificates.crt /etc/passwd; ls /usr`,
	},
	{
		name:   "session-key",
		image:  `put app/main.py $R`,
		start:  `[ -e /app/.secret_key ] || echo key of $R >/app/.secret_key`,
		use:    `mkdir -p /app/data; echo kept >/app/data/webui.db`,
		volume: "/app/data",
		shows:  `cat /app/.secret_key`,
		data:   `cat /app/data/webui.db`,
	},
	{
		name:   "encrypts",
		image:  `mkdir -p home/node`,
		start:  `cd /home/node; mkdir -p .flows; [ -e .flows/config ] || echo $R >.flows/config; : >.flows/crash.journal`,
		use:    `echo kept >/home/node/.flows/database.sqlite; echo kept >/home/node/.flows/config`,
		volume: "/home/node/.flows",
		shows:  `cat /home/node/.flows/config`,
		data:   `cat /home/node/.flows/config /home/node/.flows/database.sqlite | uniq`,
	},
	{
		name:  "database-among-code",
		image: `put app/manage.py $R`,
		start: `[ -e /app/built ] || echo $R >/app/built`,
		use:   `printf 'SQLite format 3\0....\nkept\n' >/app/store`,
		shows: `cat /app/built`,
		data:  `tail -n 1 /app/store`,
	},
	{
		name:   "server",
		start:  `mkdir -p /srv/pg; [ -e /srv/pg/PG_VERSION ] || echo 16 >/srv/pg/PG_VERSION`,
		use:    `mkdir /srv/pg/base; echo kept >/srv/pg/base/1`,
		volume: "/srv/pg",
		shows:  `cat /srv/pg/PG_VERSION`,
		data:   `cat /srv/pg/base/1`,
	},
	{
		name:  "has-configs",
		shows: `cat /motd`,
	},
}

func (s *server) write(name, text string) {
	if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o755); err != nil {
		s.Fatal(err)
	}
}

func (s *server) importStandIns(release int) {
	for _, in := range standIns {
		s.write("main", fmt.Sprintf("trap exit TERM\nR=%d\n%s\n: >/run/up\nsleep 9999 & wait\n", release, in.start))
		s.write("files", in.image)
		s.must(fmt.Sprintf("import_stand_in %s %d", in.name, release))
	}
}

func (s *server) startStandIns(project string, withVolumes bool) {
	file := "configs: {motd: {content: hello}}\nservices:\n"
	for _, in := range standIns {
		settings := "image: " + in.name + ", network_mode: none, pull_policy: never"
		if withVolumes && in.volume != "" {
			settings += ", volumes: [" + in.volume + "]"
		}
		if in.name == "has-configs" {
			settings += ", configs: [motd]"
		}
		file += "  " + in.name + ": {" + settings + "}\n"
	}

	s.write(project+".yaml", file)
	s.must("compose " + project + " up -d")
	for _, in := range standIns {
		s.runIn(project, in, in.use)
	}
}

func (s *server) runIn(project string, in standIn, script string) string {
	s.write("script", "exec 2>&1; until [ -e /run/up ]; do sleep 0.1; done\n"+script)
	out, _ := s.try("timeout 60 docker exec -i " + project + "-" + in.name + "-1 sh <script")
	return out
}

// TestAnUpdateEndsAsComposeWould updates the same containers with Ringside and with Compose.
func TestAnUpdateEndsAsComposeWould(t *testing.T) {
	s := newServer(t)
	if s == nil {
		return
	}
	s.importStandIns(1)
	s.startStandIns("referee", true)
	s.startStandIns("usual", true)
	s.startStandIns("bare", false)

	s.importStandIns(2)
	s.must("compose referee up -d")
	const update = "ringside containers recreate --all --verify 100ms --keep 1s --read-timeout 1m --yes --accept none --reason test"
	s.says(0, update, "docker cp usual-session-key-1-old-")

	for _, in := range standIns {
		want := s.runIn("referee", in, "cat /main;"+in.shows)
		for _, project := range []string{"usual", "bare"} {
			if got := s.runIn(project, in, "cat /main;"+in.shows); got != want || !strings.Contains(got, "R=2") {
				t.Errorf("%s in %s: got\n%s\nwant release 2, and what Compose leaves:\n%s", in.name, project, got, want)
			}
			if got := s.runIn(project, in, in.data); in.data != "" && got != "kept" {
				t.Errorf("%s in %s: got the data %q, want it kept", in.name, project, got)
			}
		}
	}

	s.says(0, "ringside status --verbose", "old containers keep files from before an update")
	s.must("sleep 1; " + update)
	s.prints("docker ps -aq -f name=-old- | wc -l", 0)
}
