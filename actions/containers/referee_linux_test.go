package containers_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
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
	stays  string // instead, without the volume: a file with "kept" that the update must name, and say how to fetch
	asks   string // without the volume: the path that the update must ask about first
	copied string // a file that somebody copies into release 1 and restarts it

	programs string // real ones, of this machine
	settings string // more of them, for Compose
}

var standIns = []standIn{
	{
		name:   "unpacks",
		image:  `put usr/src/app/index.php $R; put usr/src/app/vendor/lib/data/table.php $R; chmod 444 usr/src/app/index.php`,
		start:  `[ -e /var/www/html/index.php ] || { mkdir -p /var/www/html; tar c -C /usr/src/app . | tar x -C /var/www/html; }`,
		use:    `sleep 4; mkdir -p /var/www/html/uploads; echo kept >/var/www/html/uploads/a.jpg`,
		volume: "/var/www/html/uploads",
		shows:  `cat /var/www/html/index.php /var/www/html/vendor/lib/data/table.php`,
		stays:  "/var/www/html/uploads/a.jpg", // its image has no /var/www/html
		asks:   "/var/www/html/uploads",
	},
	{
		name:  "packed-table",
		image: `put w/index.html $R; put w/lib/ip2region.db "addresses $R"; mkdir -p srv/apps; tar cf srv/apps/ROOT.tar --mtime=2020-01-01 -C w .; rm -r w`,
		start: `[ -d /srv/apps/ROOT ] || { mkdir /srv/apps/ROOT; tar xf /srv/apps/ROOT.tar -C /srv/apps/ROOT; }`,
		shows: `cat /srv/apps/ROOT/index.html /srv/apps/ROOT/lib/ip2region.db`,
	},
	{
		name:  "collects",
		image: `put app/frontend/static/media/logo.$R.svg "logo $R"; put app/frontend/static/main.$R.js $R`,
		start: `mkdir -p /app/collected; busybox cp -r /app/frontend/static /app/collected/`,
		shows: `ls /app/collected/static /app/collected/static/media`,
	},
	{
		name:   "hot-fixed",
		image:  `put app/main.py "release $R"`,
		copied: "/app/main.py",
		shows:  `cat /app/main.py`,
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
		name:     "has-configs",
		settings: "configs: [motd, {source: motd, target: /etc/app/writable.conf, mode: 0644}]",
		start:    `mkdir -p /etc/made; echo $R >/etc/made/$R.conf; busybox chmod 444 /etc/made/*`,
		shows:    `cat /motd /etc/app/writable.conf; ls /etc/made`,
	},
	{
		name:     "nginx",
		programs: "nginx",
		image: `put etc/nginx/nginx.conf 'user root; events {} http { include conf.d/*.conf; }'; mkdir etc/nginx/conf.d
			put etc/nginx/templates/release-$R.conf.template "server { return 200 'routes of $R to API'; }"`,
		start:  `cd /etc/nginx/templates; for t in *.template; do sed s/API/api/ $t >../conf.d/${t%.template}; done; nginx -e stderr`,
		copied: "/etc/nginx/conf.d/maintenance.conf",
		shows:  `busybox wget -qO- 127.0.0.1`,
	},
	{
		name:     "tomcat",
		image:    `put_tomcat $R`,
		start:    `java -Xint -Dcatalina.home=/usr/share/tomcat10 -Dcatalina.base=/tomcat -cp '/usr/share/tomcat10/bin/*' org.apache.catalina.startup.Bootstrap start &`,
		settings: `volumes: ["/usr:/usr:ro", "/etc/alternatives:/etc/alternatives:ro"], healthcheck: {test: "[ -e /tomcat/work/Catalina ]", interval: 1s, start_period: 2m}`,
		use:      `until [ -e /tomcat/work/Catalina ]; do sleep 0.3; done`,
		shows:    `until busybox nc 127.0.0.1 8080 -e true 2>/dev/null; do sleep 0.3; done; busybox wget -qO- 127.0.0.1:8080/index.html 127.0.0.1:8080/media/logo.txt`,
	},
	{
		name:  "mailserver",
		image: `put etc/postfix/master.cf smtp`,
		start: `[ -e /CONTAINER_START ] || echo policyd-spf >>/etc/postfix/master.cf; : >/CONTAINER_START`,
		shows: `cat /etc/postfix/master.cf`,
	},
	{
		name:  "sftp",
		start: `grep -q ^foo: /etc/passwd || { echo foo:x:1001:100::/home/foo: >>/etc/passwd; mkdir -p /home/foo/inbox; }`,
		shows: `ls /home/foo`,
	},
	{
		name:   "gitea",
		image:  `put etc/ssh/sshd_config "defaults of $R"; put etc/templates/sshd_config 'Port PORT'`,
		start:  `sed s/PORT/22/ /etc/templates/sshd_config >/etc/ssh/sshd_config; mkdir -p /data/gitea`,
		use:    `echo kept >/data/gitea/gitea.db`,
		volume: "/data",
		shows:  `cat /etc/ssh/sshd_config`,
		data:   `cat /data/gitea/gitea.db`,
	},
	{
		name:   "freshrss",
		image:  `put etc/php/php.ini "release=$R zone=none"; put var/www/FreshRSS/index.php $R`,
		start:  `sed -i s/none/UTC/ /etc/php/php.ini; mkdir -p /var/www/FreshRSS/data/users`,
		use:    `echo kept >/var/www/FreshRSS/data/users/db.sqlite`,
		volume: "/var/www/FreshRSS/data",
		shows:  `cat /etc/php/php.ini`,
		data:   `cat /var/www/FreshRSS/data/users/db.sqlite`,
	},
	{
		name:  "keycloak",
		image: `put opt/keycloak/version $R`,
		start: `mkdir -p /opt/keycloak/data/tmp/kc-gzip-cache; echo $R >/opt/keycloak/data/tmp/kc-gzip-cache/$R.gz`,
		shows: `ls /opt/keycloak/data/tmp/kc-gzip-cache`,
	},
	{
		name:   "home-assistant",
		start:  `mkdir -p /config/.storage`,
		use:    `echo kept >/config/home-assistant_v2.db; echo kept >/config/.storage/auth`,
		volume: "/config",
		data:   `cat /config/home-assistant_v2.db /config/.storage/auth | uniq`,
	},
	{
		name:   "jupyter",
		image:  `mkdir -p home/jovyan/work tmp`,
		start:  `cd /home/jovyan; mkdir -p .jupyter .local .npm; for f in .jupyter/a .local/b .npm/c /.viminfo /tmp/sess_1; do echo $R >$f; done`,
		use:    `echo kept >"/home/jovyan/work/my thesis.ipynb"`,
		volume: "/home/jovyan/work",
		stays:  "/home/jovyan/work/my thesis.ipynb",
	},
	{
		name:   "mediawiki",
		image:  `put var/www/html/index.php $R; mkdir -p var/www/html/images var/www/data tmp`,
		use:    `echo kept >/var/www/data/wiki.sqlite; echo kept >/var/www/html/images/a.png; echo 1 >/tmp/sess_1`,
		volume: "/var/www/html/images",
		data:   `cat /var/www/data/wiki.sqlite`,
		stays:  "/var/www/html/images/a.png",
	},
	{
		name:   "lubelogger",
		image:  `put App/app.dll $R; mkdir -p App/wwwroot/images`,
		use:    `mkdir -p /App/data; echo kept >/App/data/cartracker.db; echo kept >/App/wwwroot/images/car.jpg; echo edit >/etc/hosts.allow`,
		volume: "/App/wwwroot/images",
		data:   `cat /App/data/cartracker.db`,
		stays:  "/App/wwwroot/images/car.jpg",
	},
	{
		name:   "changedetection",
		use:    `mkdir -p /datastore; echo kept >/datastore/url-watches.json; echo 1 >/.marker`,
		volume: "/datastore",
		stays:  "/datastore/url-watches.json",
	},
	{
		name:   "radicale",
		use:    `mkdir -p /var/lib/radicale/collections; echo kept >/var/lib/radicale/collections/a.ics; echo 1 >/.marker`,
		volume: "/var/lib/radicale",
		stays:  "/var/lib/radicale/collections/a.ics",
	},
}

func (s *server) write(name, text string) {
	if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o755); err != nil {
		s.Fatal(err)
	}
}

func (s *server) importStandIns(release int) {
	for _, in := range standIns {
		s.importStandIn(in, release)
	}
}

func (s *server) importStandIn(in standIn, release int) {
	s.write("main", fmt.Sprintf("trap exit TERM\nR=%d\n%s\n: >/run/up\nsleep 9999 & wait\n", release, in.start))
	s.write("files", in.image)
	s.must(fmt.Sprintf("import_stand_in %s %d %s", in.name, release, in.programs))
}

func (s *server) startStandIns(project string, withVolumes bool) {
	file := "configs: {motd: {content: hello}}\nservices:\n"
	for _, in := range standIns {
		settings := "image: " + in.name + ", network_mode: none, pull_policy: never"
		if withVolumes && in.volume != "" {
			settings += ", volumes: [" + in.volume + "]"
		}
		if in.settings != "" {
			settings += ", " + in.settings
		}
		file += "  " + in.name + ": {" + settings + "}\n"
	}

	s.write(project+".yaml", file)
	s.must("compose " + project + " up -d")
	for _, in := range standIns {
		s.runIn(project, in, in.use)
	}

	s.write("by-hand", "server { return 200 maintenance; }")
	for _, in := range standIns {
		if in.copied != "" {
			s.must(fmt.Sprintf("docker cp by-hand %s-%s-1:%s; docker restart %[1]s-%[2]s-1", project, in.name, in.copied))
		}
	}
}

func (s *server) runIn(project string, in standIn, script string) string {
	s.write("script", "exec 2>&1; until [ -e /run/up ]; do sleep 0.1; done\n"+script)
	out, _ := s.try("timeout 60 docker exec -i " + project + "-" + in.name + "-1 sh <script")
	return out
}

// TestAnUpdateEndsAsComposeWould updates the same containers with Ringside and with Compose.
func TestAnUpdateEndsAsComposeWould(t *testing.T) {
	if _, err := os.Stat("/usr/share/tomcat10/bin/bootstrap.jar"); err != nil {
		t.Skip("needs Debian's tomcat10-common and default-jre-headless")
	}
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

	const update = "ringside containers recreate --verify 100ms --keep 1s --read-timeout 1m --yes --accept none --reason test --filter "
	const updateBoth = update + "project:usual; " + update + "project:bare"
	said := s.must(update+"project:usual") + "\n" + s.exits(3, update+"project:bare")
	for _, in := range standIns {
		if in.asks == "" {
			continue
		}
		if !regexp.MustCompile(`bare-` + in.name + `-1 has changed data among code.*` + in.asks).MatchString(said) {
			t.Errorf("%s: got no question about %s", in.name, in.asks)
		}
		s.must("sed -i 's|name: e,|& update_leave: [" + in.asks + "],|' ringside.yaml")
		said += "\n" + s.must(update+"'project:bare service:"+in.name+"'")
	}
	t.Log(said)

	for _, in := range standIns {
		want := s.runIn("referee", in, "cat /main;"+in.shows)
		if strings.Contains(want, "wget:") {
			t.Errorf("%s: got %q under Compose, want a page", in.name, want)
		}
		for _, project := range []string{"usual", "bare"} {
			if got := s.runIn(project, in, "cat /main;"+in.shows); got != want || !strings.Contains(got, "R=2") {
				t.Errorf("%s in %s: got\n%s\nwant release 2, and what Compose leaves:\n%s", in.name, project, got, want)
			}
			if got := s.runIn(project, in, in.data); in.data != "" && got != "kept" {
				t.Errorf("%s in %s: got the data %q, want it kept", in.name, project, got)
			}
		}
		if in.stays != "" {
			s.wantFetched(said, in)
		}
	}

	// Only the uploads that could not come along keep their container.
	s.prints("ringside status | grep 'only copy' | grep -o 'e/[a-z]*-[a-z]*' | sort -u", "e/bare-unpacks")
	said = s.must("sleep 1; " + updateBoth)
	s.prints("docker ps -a -f name=-old- --format {{.Names}} | cut -d- -f1,2", "bare-unpacks")
	if !regexp.MustCompile(`Deleted with e/bare-jupyter-1-old-\w+: .*/home/jovyan \(4 files`).MatchString(said) {
		t.Errorf("the expiry: got\n%s\nwant the notebooks named again", said)
	}

	// A container that Ringside has made passes Compose's configs on.
	configs := standIns[slices.IndexFunc(standIns, func(in standIn) bool { return in.name == "has-configs" })]
	s.importStandIn(configs, 3)
	s.must(update + "'project:usual service:has-configs'")
	if got := s.runIn("usual", configs, configs.shows); got != "hellohello3.conf" {
		t.Errorf("after a second update: got %q, want both configs, and only release 3's own file", got)
	}
}

// wantFetched follows the verdict's command for the files that have stayed.
func (s *server) wantFetched(verdict string, in standIn) {
	if got := s.runIn("usual", in, "cat '"+in.stays+"'"); got != "kept" {
		s.Errorf("%s with its volume: got %q, want the file kept", in.name, got)
	}

	line := regexp.MustCompile(`(?m)^e/bare-` + in.name + `-1: the old container keeps .*to fetch them: (.*)$`).FindStringSubmatch(verdict)
	if line == nil {
		s.Errorf("%s: got no line in the verdict, want %s named", in.name, in.stays)
		return
	}
	s.prints(fmt.Sprintf("cd $(mktemp -d -p .); { %s; } >/dev/null; find . -name '%s' -exec cat {} +", line[1], filepath.Base(in.stays)), "kept")
}
