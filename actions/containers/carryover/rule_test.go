package carryover

import (
	"strings"
	"testing"
)

func wantCarried(t *testing.T, r Rule, carried, fresh string) {
	t.Helper()
	for names, want := range map[string]bool{carried: true, fresh: false} {
		for name := range strings.FieldsSeq(names) {
			if got := r.carries(name); got != want {
				t.Errorf("%s: got carried %t, want %t", name, got, want)
			}
		}
	}
}

func TestFilesAreCarriedByTheirPlace(t *testing.T) {
	r := Rule{Databases: []string{"/app/db.sqlite3"}, Extra: []string{"/home/node/.n8n"}, Configs: []string{"/etc/motd"}}
	r.lacksParent = map[string]bool{"/webapps/ROOT/media": true}
	wantCarried(t, r,
		`/etc/motd /run/secrets/key /app/static/uploads/a.jpg /data/pages/cache/x /data/config/a.yml /data/tmp/a
		/app/user_data/a /app/db.sqlite3 /app/db.sqlite3-wal /home/node/.n8n/config`,
		`/etc/app.conf /etc/ssh/ssh_host_rsa_key /usr/local/etc/php.ini /opt/app/config/a.yml /root/.ssh/id /webapps/ROOT/media/logo.png
		/SET_UP /app/.webui_secret_key /var/www/html/index.php /app/db.sqlite3.bak /opt/keycloak/data/tmp/kc-gzip-cache/a.gz
		/app/node_modules/x/data/a.json /usr/lib/python3/config/a /etc/apk/world /var/lib/dpkg/status /data/logs/app.log /data/cache/a /data/a.pid`)
}

func TestListingEtcCopiesItAsBefore(t *testing.T) {
	const settings, others = "/etc/app.conf /etc/passwd /etc/ssh/ssh_host_rsa_key", "/etc/ld.so.cache /etc/apk/world /etc/alternatives/vi"
	listing := Rule{lists: []pathLists{{carry: []string{"/etc/"}}}}
	wantCarried(t, listing, settings, others)

	if listing.isData("/etc/passwd") {
		t.Error("got /etc/passwd as data, want the old container to expire if the image changes it")
	}
}

func TestCachesAndTemporaryFilesAreNoOnlyCopy(t *testing.T) {
	for name, want := range map[string]bool{"/data/tmp/a": false, "/tmp/uploads/a": false, "/data/page-cache/a": false, "/data/templates/a": true, "/tmp/a.db": true} {
		if got := (Rule{Databases: []string{"/tmp/a.db"}}).isData(name); got != want {
			t.Errorf("%s: got %t for whether it is data, want %t", name, got, want)
		}
	}
}

func TestUsersDataIsCarriedWhateverItsFoldersAreCalled(t *testing.T) {
	wantCarried(t, Rule{},
		`/app/dist/uploads/me.png /app/.next/standalone/data/notes.json /app/uploads/vendor/invoice.pdf /app/uploads/dist/r.zip
		/app/uploads/cache/p.jpg /app/uploads/logs/a.log /data/node_modules/x/index.js /var/www/sites/default/files/cv.pdf`,
		`/app/dist/main.js /app/dist/config/env.js /app/.next/static/media/a.svg /app/vendor/x/uploads/a /var/cache/data/a /app/uploads/a.sock`)

	for name, want := range map[string]bool{"/app/dist/db.sqlite": true, "/app/node_modules/.prisma/dev.db": true, "/usr/lib/sysimage/rpm/rpmdb.sqlite": false} {
		if got := mayBeDatabase(name); got != want {
			t.Errorf("%s: got %t for whether it is searched for a database, want %t", name, got, want)
		}
	}
}

func TestLabelsGoBeforeTheEngineAndDepthBeforeBoth(t *testing.T) {
	label := pathLists{carry: splitPaths("/opt/keys/*.pem, /app/uploads/keep"), leave: splitPaths("/app/uploads,relative")}
	engine := pathLists{carry: []string{"/srv", "/app/uploads/other"}, leave: []string{"/"}}
	wantCarried(t, Rule{lists: []pathLists{label, engine}},
		"/opt/keys/a.pem /app/uploads/keep/a /srv/a.log", "/opt/keys/a.txt /app/uploads/other/a /etc/app.conf")
}

func TestARunOfAnEarlierReleaseCarriesWhatItPromised(t *testing.T) {
}
