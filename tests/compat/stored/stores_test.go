//go:build linux

package stored

import (
	"encoding/json"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/lab/labtest"
)

// store is something that a release wrote, and the commands that show it.
type store struct {
	name   string
	shape  func(*world)
	writes []string
	leaves func(*world) // for what takes more than a command line
	file   string       // a pattern for the file that must result
	reads  []string     // MONTH stands for that of the recording, EARLIER for that of two days before, and RUN for the newest run
	opens  func(*world) // for a file that no command lists

	// older has the releases before the newest whose samples are kept: all for the main stores, and for
	// the others the first that wrote each format.
	older      []string
	oldSchemas []string // those of them that are tested also outside a whole sweep
	isRetired  bool     // the newest release no longer writes it

	keepsTimes bool                // its files are named after the month of the recording
	compare    func(*world, state) // instead of compareListings
}

var stores = []store{
	{name: "ledger", older: since("0.1"), shape: pulled(services), file: "ledger.db", leaves: (*world).saveSnapshot, oldSchemas: []string{"0.1", "0.2", "0.3"},
		writes: []string{"swap web", "containers stop api-green", "hold add e/api-blue", "deploy web 2"},
		reads:  []string{"runs list", "runs show RUN", "hold list", "services history web"}},
	{name: "logs", older: []string{"0.2", "0.3", "0.4"}, shape: engines, file: "ledger.db", writes: []string{"containers remove app --force"}, reads: []string{"runs show RUN"}},
	{name: "builds", older: []string{"0.2", "0.6"}, shape: builds, file: "builds/*/*", writes: []string{"build web --image-tag 7", "build storage-node"}, reads: []string{"builds list", "builds images"}},
	{name: "changes", older: []string{"0.2", "0.3", "0.5"}, shape: shells, file: "changes/c/*", writes: []string{"apply c h1"}, reads: []string{"changes list", "changes show c"}},
	{name: "installs", older: []string{"0.2", "0.3", "0.7", "0.8"}, shape: installs, file: "installs/*", writes: []string{"install run storage sw121"}, reads: []string{"install show sw121"}},
	{name: "bills", older: []string{"0.2"}, shape: sandboxes, file: "sandboxes-*.jsonl", writes: []string{up[0], "sandbox drop box"},
		reads: []string{"cost sandboxes --each --month MONTH"}, keepsTimes: true},
	{name: "clouds", older: []string{"0.2", "0.3"}, shape: clouds, file: "clouds/*.json", writes: []string{"instances list", "instances delete off", "instances list"},
		reads: []string{costsOf + "EARLIER", costsOf + "MONTH"}, compare: (*world).compareCosts},
	{name: "inventory", older: []string{"0.2", "0.3", "0.4"}, shape: inventory, file: "inventory-*.json", writes: []string{"hosts inventory"}, opens: usesOldList},
	{name: "swift", older: []string{"0.2", "0.3", "0.4", "0.5", "0.6", "0.8"}, shape: cluster, file: "swift-objects-*.json", writes: []string{"swift status"}, opens: keepsBaseline},
	{name: "acks", older: since("0.3"), shape: silentEngine, file: "ledger.db", writes: []string{"ack gone --for 2d"}, reads: []string{"ack list"}},
	{name: "waves", older: []string{"0.3", "0.4", "0.7"}, shape: rebooting, file: "ledger.db", writes: []string{"hosts maintain sw[001-002]"}, reads: []string{"hosts waves", "runs show RUN"}},
	{name: "identities", older: []string{"0.3"}, shape: identified, file: "identities/*/h1.json", writes: []string{"hosts list"}, opens: knowsMachine},
	{name: "alerts", older: since("0.3"), shape: silentEngine, file: "alerts-lab.json", leaves: raiseAlert, opens: keepsAlert},
	{name: "timeline", older: since("0.4"), shape: func(w *world) { engines(w); silentEngine(w) }, file: "ledger.db",
		writes: []string{"containers stop e/app", "hold add e/off --loud", "hold add e/off --for 2d --reason second", "ack gone --for 2d"},
		reads:  []string{"history", "history e/app", "hold list", "runs list --target e/app"}},
	{name: "record", older: since("0.4"), shape: pulled(roles), file: "engine.json", leaves: deployThreeReleases, opens: usesRecord},
	{name: "init", older: []string{"0.4"}, shape: localEngine, file: "init/ringside.yaml", writes: []string{"init " + initFile}, opens: reachesEngine},
	{name: "init-hosts", older: []string{"0.4"}, shape: unconfiguredHosts, file: "baseline-*.json", opens: noticesNewBMC,
		writes: []string{"init " + initFile + " --host h[1-2] --environment staging --ssh-config ssh_config"}},
	{name: "init-inventory", older: []string{"0.4"}, shape: ansibleHosts, file: "baseline-*.json", opens: noticesNewBMC,
		writes: []string{"init " + initFile + " --inventory " + initDir + "staging --ssh-config ssh_config"}, reads: []string{"hosts inventory" + initConfig}},
	{name: "init-site", older: []string{"0.4", "0.5"}, shape: silentEngine, file: "init/traefik.compose.yaml", leaves: initSite, opens: understandsSite},
	{name: "update", older: []string{"0.5", "0.8"}, shape: updatable, file: snapshotFile, writes: []string{updateShop}, leaves: (*world).saveSnapshot, opens: rollsUpdateBack},
	{name: "update-expiry", older: []string{"0.5", "0.8"}, shape: updatable, file: snapshotFile, writes: []string{updateShop}, leaves: (*world).saveSnapshot, opens: expiresKept},
	{name: "pins", older: []string{"0.5"}, shape: factoryCertificate, file: "bmc-pins/*", writes: []string{"power pin sw001"}, opens: trustsOnlyThePin},
	{name: "faults", older: []string{"0.5", "0.6", "0.7"}, shape: bothProtocols, file: "ledger.db", leaves: seeFaults, opens: remembersFaults, reads: []string{"ack list"}},
	{name: "parts", older: []string{"0.6", "0.7"}, shape: recordedBMCs, file: "bmc-parts/sw001-*", leaves: seeFaults, opens: remembersParts},
	{name: "logins", older: []string{"0.6"}, shape: recordedBMCs, file: "bmc-logins/sw001-*", leaves: seeRefusal, opens: remembersRefusal},
	{name: "incidents", older: since("0.6"), shape: troubledFleet, file: "alerts-lab.json", leaves: raiseIncidents, opens: keepsIncidents, reads: []string{"ack list"}},
	{name: "cloud-sandbox", older: []string{"0.6", "0.7"}, shape: cloudSandboxes, file: "machine.json", writes: []string{upInCloud}, leaves: saveMachine, opens: managesCloudSandbox},
	{name: "claims", older: since("0.7"), shape: lockableServices, file: snapshotFile, leaves: leaveClaim, opens: obeysClaim},
	{name: "holds", older: since("0.7"), shape: services, file: "ledger.db", opens: obeysHolds,
		writes: []string{"hold add web --reason repairing-web", "hold add e --for 2d --reason repairing-e"}},
	{name: "carried-files", older: []string{"0.7"}, isRetired: true, shape: wikiWithFiles, file: snapshotFile, writes: []string{updateWiki}, leaves: (*world).saveSnapshot, opens: keepsOnlyCopy},
	{name: "outage", older: []string{"0.7"}, isRetired: true, shape: failingSite, file: "alerts-lab.json", leaves: raiseOutage, opens: keepsOutage, reads: []string{"ack list", "hold list"}},
	{name: "recovery", older: since("0.8"), shape: failingSite, file: "alerts-lab.json", leaves: raiseOutage, opens: endsAckWithOutage, reads: []string{"hold list"}},
	{name: "old-copy", older: since("0.8"), shape: wikiWithFiles, file: snapshotFile, writes: []string{updateWiki}, leaves: (*world).saveSnapshot, opens: returnsToOldCopy},
	{name: "declared-holds", older: since("0.8"), shape: pulled(services), file: snapshotFile, leaves: declareHolds, opens: obeysDeclaredHolds},
	{name: "declared-downtime", older: since("0.8"), shape: engines, file: snapshotFile, leaves: declareDowntime, opens: silencesDowntime},
	{name: "messages", older: since("0.8"), shape: emptyEngines, file: "messages/*/to-hook.json", leaves: leaveUnsentMessage, opens: sendsUnsentMessage},
	{name: "absences", older: since("0.8"), shape: cluster, file: "swift-objects-*-placement.json", leaves: seeAbsence, opens: remembersAbsence},
}

// knowsMachine checks that this version finds and reads a host's identity: it would otherwise store it anew.
func knowsMachine(w *world) {
	file := path.Join(w.stateDir(), w.names["identities"], "h1.json")
	w.must(os.Chtimes(file, epoch, epoch))
	w.rows("", "hosts list")

	info, err := os.Stat(file)
	w.must(err)
	all, err := filepath.Glob(w.stateDir() + "/identities/*/*")
	w.must(err)
	if len(all) != 1 || !info.ModTime().Equal(epoch) {
		w.t.Errorf("the identities are %q, written at %s; want only the release's, unchanged", all, info.ModTime())
	}
}

func usesOldList(w *world) {
	w.must(os.Remove(w.path("list")))
	if r := w.run("", "hosts inventory"); !strings.Contains(r.err, "using the list from") {
		w.t.Errorf("without the inventory program: %+v", r)
	}
}

// keepsBaseline checks that a cluster's first readings are still the ones to compare with.
func keepsBaseline(w *world) {
	read := func() string {
		b, err := os.ReadFile(w.stateDir() + "/" + w.names["cluster's file"] + ".json")
		w.must(err)
		return string(b)
	}
	before := read()
	w.rows("", "swift status")
	var kept struct {
		Nodes map[string]struct {
			Quarantine struct{ Old struct{ At string } }
		}
	}
	w.must(json.Unmarshal([]byte(read()), &kept))
	for node, was := range kept.Nodes {
		if at := was.Quarantine.Old.At; at == "" || strings.HasPrefix(at, "0001") || !strings.Contains(before, at) {
			w.t.Errorf("%s has a new baseline: %s", node, at)
		}
	}
	if len(kept.Nodes) != 6 {
		w.t.Errorf("%d nodes are remembered", len(kept.Nodes))
	}
}

// Promise (data): What a released version stored opens whole in every later version.
func TestStores(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	openStores(t, stores)
}

func openStores(t *testing.T, stores []store) {
	for _, st := range stores {
		for _, release := range st.sampleReleases() {
			t.Run(release+"/"+st.name, func(t *testing.T) {
				t.Parallel()
				if *binary != "" {
					st.check(t, st.record(t))
					return
				}
				st.check(t, (&world{t: t}).recordedState(release, st.name))
			})
		}
	}
}

func (st store) sampleReleases() []string {
	return chooseReleases(withSamples(st.older, st.isRetired), st.oldSchemas...)
}

func (st store) record(t *testing.T) state {
	w := newWorld(t, st.shape)
	for _, line := range st.writes {
		w.succeed(*binary, line)
	}
	if st.leaves != nil {
		st.leaves(w)
	}
	runs := w.rows(*binary, "runs list")
	s := w.capture()
	if !slices.ContainsFunc(slices.Collect(maps.Keys(s.files)), func(name string) bool { ok, _ := path.Match(st.file, name); return ok }) {
		t.Fatalf("no %s among %q", st.file, slices.Collect(maps.Keys(s.files)))
	}
	s.Saw = map[string][]map[string]any{}
	for _, line := range st.reads {
		line = strings.ReplaceAll(line, "MONTH", s.At.Format("2006-01"))
		line = strings.ReplaceAll(line, "EARLIER", s.At.AddDate(0, 0, -2).Format("2006-01"))
		if len(runs) > 0 {
			line = strings.ReplaceAll(line, "RUN", runs[0]["id"].(string))
		}
		if s.Saw[line] = w.rows(*binary, line); len(s.Saw[line]) == 0 {
			t.Fatalf("%s shows nothing", line)
		}
	}
	w.keep(st.name, s)
	return s
}

// check compares what this version shows of a state with what the release showed.
func (st store) check(t *testing.T, s state) {
	w := newWorld(t, st.shape)
	if st.keepsTimes {
		s.At = time.Now()
	}
	w.restore(s)

	if st.opens != nil {
		st.opens(w)
	}
	if st.compare == nil {
		st.compare = (*world).compareListings
	}
	st.compare(w, s)
}

// compareListings checks that this version shows all that the release showed.
func (w *world) compareListings(s state) {
	t := w.t
	for line, want := range s.Saw {
		got := w.rows("", line)
		if len(got) != len(want) {
			t.Errorf("%s: %d rows, want %d: %v", line, len(got), len(want), got)
			continue
		}
		for i, row := range want {
			for key, value := range row {
				if w.comparable(s, value) != w.comparable(s, got[i][key]) {
					t.Errorf("%s, row %d: %s is %v, want %v", line, i+1, key, got[i][key], value)
				}
			}
		}
	}
}

// comparable returns a value as text, with this lab's names, and without the times that
// restore has moved.
func (w *world) comparable(s state, value any) string {
	b, err := json.Marshal(value)
	w.must(err)
	text := timestamp.ReplaceAllString(string(b), "TIME")
	for what, was := range s.Names {
		text = strings.ReplaceAll(text, was, w.names[what])
	}
	return text
}
