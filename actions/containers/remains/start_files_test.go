package remains

import (
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/docker"
)

func TestWhichTimesAreThoseOfAStart(t *testing.T) {
	c := &docker.Container{Created: time.Unix(1000, 0), Finished: time.Unix(4999, 0), Started: time.Unix(5000, 0)}
	for at, want := range map[time.Time]bool{
		time.Unix(1010, 5):       true,
		time.Unix(1010, 0):       false, // copied in
		time.Unix(3000, 5):       false,
		time.Unix(4998, 5):       false, // saved at its last exit
		time.Unix(5001, 5):       true,
		time.Unix(10, startMark): true,
	} {
		if got := seemsWrittenByStart(c, at); got != want {
			t.Errorf("%d.%09d: got %v, want %v", at.Unix(), at.Nanosecond(), got, want)
		}
	}
}

func TestWhatStaysBehind(t *testing.T) {
	for _, tt := range []struct{ files, carry, leave, wantCarried, wantWarning string }{
		{files: "/state /state/done /later", wantCarried: "/later"},
		{files: "/done /a.sqlite /a.sqlite-wal", wantCarried: "/a.sqlite /a.sqlite-wal", wantWarning: "data/set-up"},
		{files: "/pg /pg/PG_VERSION /pg/base", wantCarried: "/pg/PG_VERSION /pg/base"},
		{files: "/ssh_host_rsa_key", wantWarning: "data/key"},
		{files: "/keyboard.conf /host_key.pub"},
		{files: "/a.key /var/log/audit", carry: " /*.key, /var/log/,", wantCarried: "/a.key /var/log/audit"},
		{files: "/tmp/later /tmp/rows", carry: "/tmp/rows", leave: "/tmp", wantCarried: "/tmp/rows"},
	} {
		c := &docker.Container{Started: time.Unix(1000, 1), Labels: map[string]string{labelCarry: tt.carry, labelLeave: tt.leave}}
		left := leftWith(tt.files)
		left.Changes = left.Changes[2:]

		s := survey{info: map[string]docker.FileInfo{}, heads: map[string][]byte{}}
		s.files, _ = selectFiles(left, labelsOf(c).wants)
		for _, name := range s.chooseFiles() {
			s.heads[name] = []byte("text")
			if !strings.HasSuffix(name, "later") {
				s.info[name] = docker.FileInfo{Mtime: c.Started}
			}
		}
		s.sortFiles(c)

		var warning string
		s.report(0, func(id string, level actions.Level, _ string) {
			if level == actions.Warn {
				warning = id
			}
		})
		if got := strings.Join(s.files.without(s.start.has).leaves(), " "); got != tt.wantCarried || warning != tt.wantWarning {
			t.Errorf("%s: got %q carried and %q, want %q and %q", tt.files, got, warning, tt.wantCarried, tt.wantWarning)
		}
	}
}

func TestTheKindOfAFileCounts(t *testing.T) {
	const first, soon, restart = 1001, 1060, 5001
	c := &docker.Container{Created: time.Unix(1000, 0), Finished: time.Unix(4999, 0), Started: time.Unix(5000, 0)}
	for _, tt := range []struct {
		at                            int64
		files, wantLeft, wantUnproven string
	}{
		{first, "/site.conf /uploads/a.png /uploads/.initialized /first-day.jpg", "/site.conf /uploads/.initialized", "/site.conf"},
		{first, "/inherited.json /note /tmp/x.bin", "/note /tmp/x.bin", "/note"},
		{soon, "/config.php /setup.done /plugin.jar", "/plugin.jar /setup.done", ""},
		{restart, "/list.json /FIRST_START_DONE", "/FIRST_START_DONE", ""},
		{first, "/local_settings.py /main.py /vendor/config.js", "/local_settings.py /main.py /vendor/config.js", "/local_settings.py"},
		{first, "/tls.key /tls.crt", "", ""},
		{first, "/.config.runtime.json", "", ""},
		{soon, "/home/a/train.py /data/setup.txt", "/data/setup.txt", "/data/setup.txt"},
		{soon, "/tls.key /.configured", "/.configured /tls.key", "/tls.key"},
		{first, "/a.sqlite /etc/timezone /site.conf", "", ""},
		{first, "/a.sqlite /migrated", "/migrated", ""},
	} {
		s := survey{files: selectNamed(strings.Fields(tt.files)), info: map[string]docker.FileInfo{}, inherited: []string{"/inherited.json"}}
		s.heads = map[string][]byte{"/tls.key": []byte("PRIVATE KEY-----"), "/.config.runtime.json": []byte(`{"_credentialSecret": "0123456789abcdef01234567"}`)}
		for _, name := range s.files.roots {
			s.info[name] = docker.FileInfo{Mtime: time.Unix(tt.at, 1), Size: 30}
		}
		s.sortFiles(c)

		left, unproven := strings.Join(s.files.only(s.start.has).leaves(), " "), strings.Join(s.start.Unproven, " ")
		if left != tt.wantLeft || unproven != tt.wantUnproven {
			t.Errorf("%s: got %q left and %q unproven, want %q and %q", tt.files, left, unproven, tt.wantLeft, tt.wantUnproven)
		}
	}
}

func TestABadLabelIsNamed(t *testing.T) {
	for _, text := range []string{"tmp", "/a /b", "/a["} {
		if got := labelsOf(&docker.Container{Labels: map[string]string{labelLeave: text}}); got.invalid == nil || got.leave != nil {
			t.Errorf("%q: got %v, want it invalid", text, got)
		}
	}
}

func TestAUsersFolderMayBeNamedCache(t *testing.T) {
	for name, want := range map[string]bool{
		"/wiki/data/pages/cache":           true,
		"/wiki/data/pages/cache/redis.txt": true,
		"/home/a/work/shop/cache/lru.py":   true,
		"/home/a/work/.yarn/cache/a.zip":   false,
		"/wiki/data/cache/a.xhtml":         false,
	} {
		if got := isWorthHandingOver(name); got != want {
			t.Errorf("%s: got %t, want %t", name, got, want)
		}
	}
}
