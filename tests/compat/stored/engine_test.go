//go:build linux

package stored

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"

	"ringside/backends/fleet"
	"ringside/backends/ssh/sshtest"
)

// What a release leaves on an engine is saved and loaded without Ringside's own code, so that a
// change to that code cannot hide a change of the format.
const (
	engineFile  = "state/ringside/engine.json"
	recordLabel = "ringside.record"
)

// engineObject is a container, or a volume if it has no Config.
type engineObject struct {
	Name       string
	Labels     map[string]string
	Record     json.RawMessage `json:",omitempty"` // that label, unpacked so that restore can move its ports and times
	Config     map[string]any  `json:",omitempty"`
	HostConfig json.RawMessage `json:",omitempty"`
	State      struct{ Running bool }
}

// callEngine sends a request to the world's engine, and decodes the answer into out unless that is nil.
func (w *world) callEngine(method, path string, in, out any) {
	w.t.Helper()
	var body bytes.Buffer
	if in != nil {
		w.must(json.NewEncoder(&body).Encode(in))
	}

	response, answer := w.requestEngine(method, path, &body)
	if response.StatusCode >= http.StatusBadRequest {
		w.t.Fatalf("%s %s: %s: %s", method, path, response.Status, answer)
	}
	if out != nil {
		w.must(json.Unmarshal(answer, out))
	}
}

// requestEngine returns the engine's response and its body, whatever the status.
func (w *world) requestEngine(method, path string, body io.Reader) (*http.Response, []byte) {
	w.t.Helper()
	request, err := http.NewRequestWithContext(w.t.Context(), method, "http://e"+path, body)
	w.must(err)
	request.Header.Set("Content-Type", "application/json")

	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
		if w.engineSocket != "" {
			return net.Dial("unix", w.engineSocket)
		}
		return net.Dial("unix", strings.TrimPrefix(w.lab.Engine("e").Address(), "unix://"))
	}}
	response, err := transport.RoundTrip(request)
	w.must(err)
	defer response.Body.Close()

	answer, err := io.ReadAll(response.Body)
	w.must(err)
	return response, answer
}

// inspectWeb returns the containers of the service web.
func (w *world) inspectWeb() (all []engineObject) {
	var list []struct {
		ID     string
		Labels map[string]string
	}
	w.callEngine("GET", "/containers/json?all=1", nil, &list)

	for _, c := range list {
		if c.Labels["ringside.service"] == "web" {
			o := engineObject{Labels: c.Labels}
			w.callEngine("GET", "/containers/"+c.ID+"/json", nil, &o)
			o.Name = strings.TrimPrefix(o.Name, "/")
			delete(o.Config, "Labels")
			all = append(all, o)
		}
	}
	return all
}

func (w *world) saveEngine() {
	var list struct{ Volumes []engineObject }
	w.callEngine("GET", "/volumes", nil, &list)
	objects := append(list.Volumes, w.inspectWeb()...)

	for i := range objects {
		w.unpackRecord(&objects[i])
	}

	text, err := json.Marshal(objects)
	w.must(err)
	w.write(engineFile, string(text))
}

// loadEngine replaces web by what a prune leaves of the saved one: its volumes, and blue's running containers.
func (w *world) loadEngine() {
	for _, c := range w.inspectWeb() {
		w.callEngine("DELETE", "/containers/"+c.Name+"?force=1", nil, nil)
	}

	var objects []engineObject
	text, err := os.ReadFile(w.path(engineFile))
	w.must(err)
	w.must(json.Unmarshal(text, &objects))

	for _, o := range objects {
		if o.Record != nil {
			o.Labels[recordLabel] = packRecord(o.Record)
		}
		if o.Config == nil {
			w.callEngine("POST", "/volumes/create", o, nil)
		} else if o.State.Running && strings.Contains(o.Name, "-blue-") {
			w.runContainer(o)
		}
	}
}

func (w *world) unpackRecord(o *engineObject) {
	if label := o.Labels[recordLabel]; label != "" {
		unpacked, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(label)))
		w.must(err)
		w.must(json.NewDecoder(unpacked).Decode(&o.Record))
		delete(o.Labels, recordLabel)
	}
}

func packRecord(record []byte) string {
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	z.Write(record)
	z.Close()
	return base64.StdEncoding.EncodeToString(packed.Bytes())
}

func (w *world) runContainer(o engineObject) {
	o.Config["Labels"] = o.Labels
	o.Config["HostConfig"] = o.HostConfig
	w.callEngine("POST", "/containers/create?name="+o.Name, o.Config, nil)
	w.callEngine("POST", "/containers/"+o.Name+"/start", nil, nil)
}

// pulled adds the images of web's releases 2 and 3. It names the ports as a record has them.
func pulled(shape func(*world)) func(*world) {
	return func(w *world) {
		shape(w)
		for _, tag := range []string{"2", "3"} {
			w.callEngine("POST", "/images/create?"+url.Values{"fromImage": {"team/web"}, "tag": {tag}}.Encode(), nil, nil)
		}
		for _, c := range fleet.Colours {
			w.names[fmt.Sprint("port of ", c)] = fmt.Sprintf(`"HostPort":"%d"`, w.fleet.Services[0].Ports.On("e").Port(c))
		}
	}
}

// deployThreeReleases leaves 3 live on blue, 2 idle on green, and a release that failed its gate.
func deployThreeReleases(w *world) {
	w.run(*binary, yes+"deploy web dies")
	w.succeed(*binary, "deploy web 2 --swap")
	w.succeed(*binary, "deploy web 3 --swap")
	w.saveEngine()
}

// usesRecord checks that a machine without a ledger knows the releases from the engine alone.
func usesRecord(w *world) {
	w.loadEngine()
	sshtest.Until(w.t, "a healthy release 3", func() bool {
		return lists("services show web", "colour=blue", "version=3", "health=healthy")(w)
	})

	w.elsewhere(func() {
		if r := w.run("", "deploy web dies --dry-run --output json"); !strings.Contains(r.out, "gate/failed-before") {
			w.t.Errorf("a deploy of the failed release: %+v, want the finding gate/failed-before", r)
		}
		if r := w.succeed("", "rollback web"); !workOnGreen(w) {
			w.t.Errorf("the rollback: %+v, want the users, a worker and a scheduler on release 2", r)
		}
	})
}
