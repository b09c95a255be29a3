package build

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
)

func TestLog(t *testing.T) {
	t.Parallel()
	learnSecrets(fleet.Build{Variables: []string{`db_password=fig,\nut-93`, "ssh_key=first-line-of-key\nsecond-line-of-key"}})
	l := &log{packer: true}
	out := &splitter{each: l.add}
	for _, part := range []string{"1,,ui,say,a%!(PACKER_COMMA) b\\nc\n1,x,artifact,0,id,7\n", "1,,ui,message,\x1b[31mis fig%!(PACKER_COMMA)", "\\nut-93\n10%\r99%\r\n",
		strings.Repeat("x", longestLine), "yy\nsecond-line-of-key\n1,x,error,it broke\\nbadly\nlast"} {
		io.WriteString(out, part)
	}
	out.flush()
	want := []string{"a, b", "c", "is ********", "99%", "(a line of 16 KB was omitted)", "********", "last"}
	if got := l.news(); !slices.Equal(got, want) || l.news() != nil || l.why() != "it broke badly" {
		t.Errorf("%q; %q", got, l.why())
	}
	for i := range 3 * keptLines {
		fmt.Fprintln(out, "line", i)
	}
	if all := l.all(); len(all) != keptLines+1 || all[0] != "(40008 earlier lines left out)" || all[keptLines] != "line 59999" {
		t.Errorf("%d lines: %q", len(all), all[:2])
	}

	io.WriteString(out, strings.Repeat(strings.Repeat("x", 256)+"\n", 5000))
	if kept, _ := l.raw(keptLines); len(kept) != 4096 {
		t.Errorf("got %d lines of 256 bytes, want a megabyte", len(kept))
	}
}

func TestDeclaredSecretThatIsAWord(t *testing.T) {
	t.Parallel()
	a, err := NewStore(&fleet.Fleet{}, t.TempDir(), nil).Begin(fleet.Build{Name: "x", Packer: "x", Secrets: []string{"A", "B"}, Variables: []string{"A=zebraquux", "B=902817"}}, "1", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	io.WriteString(&splitter{each: a.log.add}, "1,,ui,say,got zebraquux\nand 902817\n")
	if got := a.log.all(); !slices.Equal(got, []string{"got ********", "and ********"}) {
		t.Errorf("%q", got)
	}
}

func TestResult(t *testing.T) {
	t.Parallel()
	for builds, want := range map[string]string{
		`{"builder_type": "docker", "artifact_id": "old", "packer_run_uuid": "0"}, {"builder_type": "docker", "artifact_id": "new"}`: "new",
		`{"builder_type": "docker", "artifact_id": "a"}, {"builder_type": "docker", "artifact_id": "b"}`:                             "more than one",
		`{"builder_type": "amazon-ebs", "artifact_id": "ami-1\u001b[2J"}`:                                                            "{amazon-ebs ami-1 ",
		`{"files": [{"name": "disk"}]}, {"files": [{"name": "./disk"}]}`:                                                             "disk 5 2cf24dba5fb0",
		`{"files": [{"name": "../notes.json"}]}`:                                                                                     "outside the build directory",
		`{"files": [{"name": "gone"}]}`:                                                                                              "no such file",
		`{"files": [{"name": "."}]}`:                                                                                                 "the manifest lists .",
		`{"packer_run_uuid": "0"}`:                                                                                                   "lists nothing",
		`{`:                                                                                                                          "cannot read",
	} {
		a := &Attempt{store: &Store{}, spec: fleet.Build{Packer: "x"}, workspace: workspace{scratch: scratch{dir: t.TempDir()}}}
		os.Mkdir(a.scratch.path(copyDir), 0o700)
		os.WriteFile(a.scratch.path(copyDir, "disk"), []byte("hello"), 0o600)
		os.WriteFile(a.manifestFile(), []byte(`{"builds": [`+builds+`]}`), 0o600)
		if r, err := a.Result(t.Context()); !strings.Contains(fmt.Sprint(r, err), want) || len(r.Machines) > 1 {
			t.Errorf("%s: %v, %v", builds, r, err)
		}
	}
}

func TestOldRecordsStayWithTheirImages(t *testing.T) {
	t.Parallel()
	b := NewStore(&fleet.Fleet{}, t.TempDir(), nil)
	own, outside := filepath.Join(b.dir, "x", "00", "disk"), filepath.Join(t.TempDir(), "disk")
	os.MkdirAll(filepath.Dir(own), 0o700)
	os.WriteFile(own, nil, 0o600)
	os.WriteFile(outside, nil, 0o600)
	made := map[int][]Machine{0: {{File: own}}, 1: {{ID: "ami-1"}}, 2: {{File: outside}}, 3: {{File: outside}}, 4: {{File: outside + ".gone"}}}
	for i := range kept + 6 {
		r := Record{Build: "x", Run: fmt.Sprintf("%02d", i), State: Built, Machines: made[i]}
		if r.Began = r.Began.AddDate(2000, 0, i); b.Put(r) != nil {
			t.Fatal("not stored")
		}
	}
	if all, _ := b.Records("x"); len(all) != kept+3 || all[kept-1].Run+all[kept].Run+all[kept+1].Run+all[kept+2].Run != "06030100" {
		t.Errorf("%v", all)
	}
}

func TestMachineImageIsVerified(t *testing.T) {
	t.Parallel()
	b, file := NewStore(&fleet.Fleet{}, t.TempDir(), nil), filepath.Join(t.TempDir(), "disk")
	want := func(text string) {
		t.Helper()
		if _, m, err := b.MachineImage(t.Context(), "x"); !strings.Contains(fmt.Sprint(m.File, " ", err), text) {
			t.Errorf("%v, %v; want %q", m, err, text)
		}
	}
	want("no machine image yet")
	os.WriteFile(file, []byte("hello"), 0o600)
	m, _ := Measure(t.Context(), file)
	m.File = file
	b.Put(Record{Build: "x", Run: "1", State: Built, Machines: []Machine{{File: "checksums", Size: 1}, m}})
	want(file + " <nil>")
	os.WriteFile(file, []byte("jello"), 0o600)
	want("has changed")
}

func TestCloudImage(t *testing.T) {
	t.Parallel()
	b := NewStore(&fleet.Fleet{}, t.TempDir(), nil)
	want := func(c fleet.Cloud, text string) {
		t.Helper()
		if image, err := b.CloudImage("x", c); !strings.Contains(fmt.Sprintf("%q %v", image.Ref, err), text) {
			t.Errorf("%q, %v; want %s", image.Ref, err, text)
		}
	}
	want(fleet.Cloud{AWS: "a"}, "there is no build")
	b.Builds = []fleet.Build{{Name: "x"}}
	want(fleet.Cloud{AWS: "a"}, "no machine image yet")
	b.Put(Record{Build: "x", Run: "1", State: Built, Environment: "verification", Machines: []Machine{{Builder: "openstack", ID: "0f-1"}, {Builder: "amazon-ebs", ID: "east:ami-1,west:ami-2"}}})
	want(fleet.Cloud{OpenStack: "o"}, `"0f-1" <nil>`)
	want(fleet.Cloud{AWS: "a", Region: "west"}, `"ami-2" <nil>`)
	want(fleet.Cloud{AWS: "a", Region: "north"}, "made no image for")
	want(fleet.Cloud{AWS: "a"}, "one of ami-1, ami-2")
	want(fleet.Cloud{OpenStack: "o", Environment: "production"}, "was built for verification")
	want(fleet.Cloud{Libvirt: "l"}, "made no image for")
	b.Put(Record{Build: "x", Run: "2", State: Built, Began: time.Now(), Machines: []Machine{{Builder: "qemu", File: "/x.qcow2", SHA256: "0123456789abcdef0123"}}})
	want(fleet.Cloud{Libvirt: "l", Pool: "fast"}, `"fast/ringside-x-0123456789abcdef.qcow2" <nil>`)
}

func FuzzOutside(f *testing.F) {
	f.Add("1,,ui,say,\x1b[2Ja\\nb\nFROM a AS b\n" + `{"builds": [{"files": null}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		l := &log{packer: true}
		io.WriteString(&splitter{each: l.add}, text)
		if shown := strings.Join(l.all(), "") + l.why(); strings.ContainsAny(shown, "\x1b\a\r\n") {
			t.Errorf("%q", shown)
		}
		parseManifest([]byte(text))
	})
}
