//go:build linux

package stored

// embeddedCompose has SQLite, Redis, an unnamed volume, and a directory and a file of the host.
const embeddedCompose = `name: shop
volumes: {storage: }
services:
  web:
    image: app:1
    pull_policy: never
    command: sh -c 'echo shop >/www/index.html; exec httpd -f -p 8000 -h /www'
    expose: [8000]
    restart: unless-stopped
    stop_signal: SIGKILL
    volumes: ["storage:/storage", "/srv/photos:/www/photos", "/srv/notes.json:/notes.json"]
    depends_on: [queue]
  queue: {image: "redis:7", command: redis-server, restart: always, volumes: [/data]}
`

const embeddedTools = `web() { docker exec $(docker ps -qf label=ringside.colour) "$@"; }
queue() { await docker exec shop-queue-1 redis-cli ping; docker exec shop-queue-1 redis-cli "$@"; }
`

func withEmbeddedData(w *world) {
	bareServer(w)
	w.addDatabaseImage("app:1", "app")
	w.addDatabaseImage("redis:7", "redis-server")
	w.onServer("mkdir /srv/photos; touch /srv/notes.json")
}

func (w *world) fillEmbedded(text string) {
	w.onServer(embeddedTools + "text=" + text + `
web app /storage/site.sqlite3 "PRAGMA journal_mode = wal; CREATE TABLE t AS SELECT '$text' AS v"
queue SET job $text
echo $text | tee /srv/photos/1 /srv/notes.json`)
}

func backUpEmbedded(w *world) {
	w.deployCompose(embeddedCompose)
	w.fillEmbedded("saved")
	w.backUpAsFirst()
}

func restoresEmbedded(w *world) {
	w.fillEmbedded("later")
	r := w.succeed("", restoreShop)

	got := w.onServer(embeddedTools + `echo $(web app /storage/site.sqlite3 'SELECT v FROM t') $(queue GET job) $(web cat /notes.json)`)
	got += " " + w.fetch("/photos/1")
	if want := "saved saved saved saved"; got != want {
		w.t.Errorf("SQLite, Redis, the file and the directory have %q, want %q: %+v", got, want, r)
	}
}
