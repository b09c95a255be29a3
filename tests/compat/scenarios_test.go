package compat

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/bmc"
	"ringside/backends/lab/swift"
)

// vocabulary lists the JSON keys whose values are words that scripts compare.
var vocabulary = strings.Fields(`kind type state status level confirm health power last_power requested driver trouble
	severity system section stream console what live seen other other_state other_health colour from to unit use
	policy scheme ring role protocol boot_device restore_policy safe_to_continue change environment http1 http2 vcs`)

// names lists the keys that identify something. Their values are facts too, except on the
// demo fleet, which may change.
var names = strings.Fields(`target engine host site rack service project cluster registry repository tag sync image`)

// runID matches the ID of a run at the end of a container's name.
var runID = regexp.MustCompile(`-[0-9a-z]{13}$`)

// A story is a list of command lines that share a fleet and a ledger.
type story struct {
	name  string
	lines []string
}

func readStories(t *testing.T) (out []story) {
	for line := range strings.SplitSeq(read(t, "testdata/scenarios.txt"), "\n") {
		switch {
		case line == "" || line[0] == '#':
		case line[0] == '[':
			out = append(out, story{name: strings.Trim(line, "[]")})
		case out[len(out)-1].name == "demo" && len(out[len(out)-1].lines) > 0: // each demo has its own fleet
			out = append(out, story{"demo", []string{line}})
		default:
			out[len(out)-1].lines = append(out[len(out)-1].lines, line)
		}
	}
	return out
}

// observeScenarios runs the wanted scenarios in parallel subtests, and adds what they show to s.
func observeScenarios(t *testing.T, p program, wanted func(subject string) bool, s *surface) {
	for _, story := range readStories(t) {
		t.Run(story.name, func(t *testing.T) {
			t.Parallel()
			home, prefix := t.TempDir(), []string{"--output", "json"}
			values, keys := map[string]string{}, vocabulary
			if story.name == "demo" {
				prefix = append([]string{"demo"}, prefix...)
			} else {
				prefix = append(prefix, "--read-timeout", "1m")
				values["$RINGS"], keys = startLab(t, home, story.name == "swift"), slices.Concat(vocabulary, names)
				if r := p.run(t, home, "engines", "list"); r.code != 0 {
					t.Fatalf("the lab is unusable: %s", r.err)
				}
			}
			write(t, filepath.Join(home, "failed.tap"), "1..2\nok 1 - disk\nnot ok 2 - memory\n")
			done := map[string]int{}
			for _, line := range story.lines {
				line, varying, _ := strings.Cut(line, " ~ ")
				subject := story.name + ": " + line + strings.Repeat(" #", done[line]) // one # for each repetition
				done[line]++
				if !wanted(subject) {
					continue
				}
				args := slices.Clone(prefix)
				for word := range strings.FieldsSeq(line) {
					args = append(args, cmp.Or(values[word], word))
				}
				began := time.Now()
				r := p.run(t, home, args...)
				t.Logf("%s: exit %d after %.1f s", line, r.code, time.Since(began).Seconds())
				s.note(subject, r)
				s.add(subject, "exit %d", r.code)
				for _, row := range rows(r.out, subject, s) {
					if id, _ := row["run"].(string); id != "" && slices.Contains(args, "--yes") {
						values["$RUN"] = id
					}
					path := ""
					if strings.HasPrefix(line, "status") { // each kind of row has keys of its own
						path, _ = row["kind"].(string)
						path += "."
					}
					describer{s, subject, keys, strings.Fields(varying)}.object(path, row)
				}
			}
		})
	}
}

// rows decodes a list of objects, or one object for each line.
func rows(out, subject string, s *surface) (list []map[string]any) {
	if strings.HasPrefix(out, "[") {
		if json.Unmarshal([]byte(out), &list) == nil {
			s.add(subject, "prints a list")
		}
		return list
	}
	for d := json.NewDecoder(strings.NewReader(out)); ; {
		var row map[string]any
		if err := d.Decode(&row); errors.Is(err, io.EOF) && list != nil {
			s.add(subject, "prints objects")
			return list
		} else if err != nil {
			return nil
		}
		list = append(list, row)
	}
}

// A describer turns JSON into facts.
type describer struct {
	s       *surface
	subject string
	fixed   []string // keys whose values are facts
	varying []string // keys of which only the presence is a fact
}

func (d describer) object(path string, row map[string]any) {
	for key, v := range row {
		d.value(path+key, key, v)
	}
}

func (d describer) value(path, key string, v any) {
	kind, varies := "", slices.Contains(d.varying, key) || slices.Contains(d.varying, "*")
	switch v := v.(type) {
	case string:
		kind = "string"
	case float64:
		kind = "number"
	case bool:
		kind = "boolean"
	case []any:
		kind = "list"
		if !varies {
			for _, item := range v {
				d.value(path+"[]", key, item)
			}
		}
	case map[string]any:
		kind = "object"
		if strings.HasSuffix(path, "[]") { // other objects, such as tags, have the user's keys
			d.object(path+".", v)
		}
	}
	// A key with a type also satisfies a release in which it was only ever null.
	d.s.add(d.subject, "%s", path)
	if kind == "" || varies {
		return
	}
	d.s.add(d.subject, "%s: %s", path, kind)
	if text, ok := v.(string); ok && text != "" && slices.Contains(d.fixed, key) {
		if key == "confirm" && !slices.Contains([]string{"enter", "yes", "y"}, text) {
			text = "a word to type"
		}
		d.s.add(d.subject, "%s = %s", path, runID.ReplaceAllString(text, "-RUN"))
	}
}

const receivers = `notify:
  - {name: log, type: command, command: [cat]}
  - {name: broken, type: command, command: ["false"]}
`

// startLab starts a small fleet in which time stands still, writes its configuration to
// home, and returns the directory of its rings. Recordings depend on it: to test something
// that it lacks, add a different fleet.
func startLab(t *testing.T, home string, withSwift bool, edits ...func(*fleet.Fleet)) (rings string) {
	blue := map[string]string{fleet.LabelService: "web", fleet.LabelColour: "blue", fleet.LabelImage: "team/web:1"}
	o := lab.Options{Seed: 1, Releases: map[string]lab.Release{"team/web:2": {}},
		Engines: []lab.EngineOptions{
			{Name: "prod", Site: "tokyo", Environment: "production", PullTakes: 20 * time.Millisecond, Containers: []lab.ContainerSpec{
				{Name: "web-blue", Image: "team/web:1", Labels: blue}, {Name: "db"}}},
			{Name: "test", Site: "tokyo", Environment: "verification", Containers: []lab.ContainerSpec{{Name: "trial"}}},
			{Name: "dev", Site: "tokyo", Environment: "development", PullTakes: 20 * time.Millisecond, Containers: []lab.ContainerSpec{
				{Name: "api", Project: "shop", Service: "api", Logs: "go", LogRate: 1, Env: []string{"A=b"}, Memory: 1 << 30, Policy: "always"},
				{Name: "old", State: "exited", ExitCode: 1}, {Name: "cold", State: "paused"}, {Name: "new", State: "created"}}}},
		Services: []lab.ServiceOptions{{Name: "web", Engines: []string{"prod"}, Image: "team/web", Health: 30 * time.Millisecond,
			Gate: fleet.Gate{Times: 2, Within: time.Minute}, Verify: 200 * time.Millisecond, Drain: 100 * time.Millisecond}},
		Hosts: []bmc.Spec{
			{Name: "h1", Site: "tokyo", Rack: "r1", Environment: "development", Model: 1},
			{Name: "h2", Site: "tokyo", Rack: "r1", Environment: "production", Model: 1, Protocol: bmc.Redfish},
			{Name: "h3", Site: "tokyo", Rack: "r2", Environment: "development", Model: 1, Off: true}}}
	if withSwift {
		o.Swift = &swift.Options{Site: "tokyo", Environment: "development", Nodes: strings.Fields("s1 s2 s3 s4 s5 s6 s7 s8"), Disks: 2, PartPower: 8, Calm: true, ByPort: true}
	}
	l, err := lab.Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	f := l.Fleet()
	if withSwift {
		f.Clusters[0].Recon.Timeout = 30 * time.Second
		f.Hosts, rings = nil, f.Clusters[0].Rings.Path // the nodes share an address, so they match no host
	}
	for _, edit := range edits {
		edit(f)
	}
	write(t, filepath.Join(home, "ringside.yaml"), string(fleet.Starter(f)))
	write(t, filepath.Join(home, "invalid.yaml"), "nonsense: true\n")
	write(t, filepath.Join(home, "silent.yaml"), "engines: [{name: gone, address: '"+f.Engines[0].Address+".none'}]\n")
	write(t, filepath.Join(home, "notify.yaml"), "engines: [{name: prod, address: '"+f.Engines[0].Address+"'}]\n"+receivers)
	return rings
}
