package command

import (
	"strings"
	"testing"

	"ringside/backends/fleet"
)

// plantSecrets writes an application and a playbook that keep a marker in each usual place, and repeat it.
const plantSecrets = `git init -q; printf '.env\npayment.txt\n' >.gitignore
printf 'DB_PASSWORD=planted1env\nDATABASE_URL=postgres://shop:planted2url@db/shop\nADMIN_PASSWORD=shop\n' >.env
echo planted3file >payment.txt
printf 'FROM busybox\nCOPY . /www/\n' >Dockerfile
echo fine >index.html
printf 'workers: 8\nsmtp_password: planted3setting\n' >app.yml
cat >start <<'END'
echo "it has $DB_PASSWORD, $DATABASE_URL, $(cat /run/secrets/payment) and $(cat /etc/mail-login)"
cat /etc/app.yml
[ ! -e /www/broken ] && exec httpd -f -p 80 -h /www
END
cat >compose.yaml <<'END'
services:
  web:
    build: .
    command: sh /www/start
    stop_signal: SIGKILL
    ports: ["80:80"]
    env_file: .env
    volumes: [./app.yml:/etc/app.yml:ro]
    secrets: [payment, {source: mail, target: /etc/mail-login}]
  db: {image: busybox, command: sleep 9999, stop_signal: SIGKILL, ports: ["5432:5432"]}
secrets:
  payment: {file: payment.txt}
  mail: {environment: MAIL}
END
echo MAIL=planted4variable >>.env

mkdir ../play; cd ../play
printf '[defaults]\ninventory = hosts\ngathering = explicit\n' >ansible.cfg
echo 'server ansible_user=ops ansible_python_interpreter=/usr/bin/python3' >hosts
cat >site.yml <<'END'
- hosts: all
  tasks:
    - copy: {dest: /srv/open/new, content: "planted5new\n", mode: "0600"}
    - lineinfile: {path: /srv/open/closed, line: planted6line}
    - copy: {dest: /srv/open/public, content: "workers = 8\npassword = planted7public\n"}
END
cat >ringside.yaml <<'END'
environment: verification
hosts: [{name: server, ssh: {address: server, user: ops}}]
changes: [{name: site, hosts: server, directory: ., playbook: site.yml}]
plugins: [{name: probe, command: [sh, probe]}]
END
echo 'echo cannot reach postgres://shop:planted8plugin@db; exit 2' >probe`

// Promise (secrets): The secrets of a Compose project, a private file's diff, a command and a plugin are not printed, logged, stored or shown to other accounts.
func TestRealSiteKeepsItsSecrets(t *testing.T) {
	t.Parallel()
	b := startBareServers(t, 1)
	b.shell(plantSecrets)
	b.onServer("install -d -o ops /srv/open; install -m 600 -o ops /dev/null /srv/open/closed; echo environment=verification | install -D -m 644 /dev/stdin " + fleet.MarkerFile)
	b.shell("mkdir -p ../exits/state; mkdir -m 1777 ../exits/shared")

	const withExits = `E=$PWD/../exits; export XDG_STATE_HOME=$E/state RINGSIDE_SHARED=$E/shared
ringside() { command ringside --log $E/log "$@" 2>&1 </dev/null | tee -a $E/printed; return $PIPESTATUS; }
`
	expect := func(line, want string) {
		t.Helper()
		b.expect(withExits+line, want)
	}
	findMarkers := func() string { return b.shell(`cd ../exits; grep -rao 'planted[0-9][a-z]*' . | sort -u`) }

	const deploy = "ringside deploy shop --swap --start-missing --yes --accept "
	if said := b.initShape("--strategy blue-green --web web"); !strings.Contains(said, ".dockerignore: .env, payment.txt") {
		t.Errorf("init does not propose the lines for .dockerignore:\n%s", said)
	}
	b.shell("git add . && git -c user.name=a -c user.email=a@example commit -qm first")
	expect("! "+deploy+"exposure/port", "exposure/file")
	expect("! "+deploy+"exposure/file", "exposure/port")
	expect(deploy+"exposure/file,exposure/port", "Users of shop are on")

	const repeated = "it has ********, postgres://shop:********@db/shop, ******** and ********"
	expect("ringside services logs shop", repeated)
	expect("ringside services logs shop", "workers: 8")
	expect("ringside check", "db opens the database port 5432")
	expect("touch broken; ! "+deploy+"revision/uncommitted", repeated) // what is exposed already does not warn again
	expect(`! ringside services exec shop --yes --reason 'set DB_PASSWORD=planted9reason' -- false psql -c "ALTER USER shop PASSWORD 'planted0sql'"`, "code 1")

	expect("cd ../play; ringside apply site --dry-run; true", "+workers = 8")
	expect("cd ../play; ringside status; ringside handover; ringside history; ringside runs list -o json", "cannot reach postgres://shop:********@db")
	if found := findMarkers(); found != "" {
		t.Errorf("secrets have left:\n%s", found)
	}
	b.shell("grep -r 'run in shop' ../exits/shared && ! grep -r psql ../exits/shared")

	// The same search finds what the user has asked to see, and only where it was printed.
	expect("cd ../play; ringside apply site --dry-run --reveal; true", "+workers = 8")
	if found, want := findMarkers(), "./printed:planted5new\n./printed:planted6line\n./printed:planted7public"; found != want {
		t.Errorf("after --reveal, the search finds\n%s\nwant\n%s", found, want)
	}
}
