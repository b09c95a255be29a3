//go:build linux

package stored

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"
)

// snapshotFile has all of an engine's containers, volumes and networks, but of their files only the tracked ones.
const snapshotFile = "snapshot.json"

type snapshot struct {
	Networks   []network
	Volumes    []engineObject
	Containers []savedContainer // oldest first, since labels may name older ones
}

type network struct {
	Name   string
	Labels map[string]string
}

type savedContainer struct {
	engineObject
	ID              string
	Created         time.Time
	Files           map[string]time.Time `json:",omitempty"`
	NetworkSettings struct {
		Networks map[string]struct{ Aliases []string }
	}
}

func (w *world) readEngine() (s snapshot) {
	w.callEngine("GET", "/volumes", nil, &s)
	w.callEngine("GET", "/networks", nil, &s.Networks)
	s.Networks = slices.DeleteFunc(s.Networks, func(n network) bool { return slices.Contains([]string{"bridge", "host", "none"}, n.Name) })

	var list []struct{ ID string }
	w.callEngine("GET", "/containers/json?all=1", nil, &list)
	for _, listed := range list {
		var c savedContainer
		w.callEngine("GET", "/containers/"+listed.ID+"/json", nil, &c)
		c.Name = strings.TrimPrefix(c.Name, "/")
		s.Containers = append(s.Containers, c)
	}
	slices.SortStableFunc(s.Containers, func(a, b savedContainer) int { return a.Created.Compare(b.Created) })
	return s
}

// saveSnapshot adds the engine to the state directory.
func (w *world) saveSnapshot() {
	s := w.readEngine()
	for i, v := range s.Volumes {
		switch {
		case strings.HasPrefix(v.Name, claimPrefix): // plain JSON, and as silent as its run
			v.Labels[recordLabel] = moveText(string(w.hideMachine([]byte(v.Labels[recordLabel]))), nil, -silentFor)
		case strings.HasPrefix(v.Name, declarationPrefix): // plain JSON
			v.Labels[recordLabel] = string(w.hideMachine([]byte(v.Labels[recordLabel])))
		default:
			w.unpackRecord(&s.Volumes[i])
		}
	}
	for i, c := range s.Containers {
		w.names["container "+c.Name] = c.ID
		s.Containers[i].Files = w.statFiles(c.ID)
		if c.Name == webLock { // those of real servers are from the desk
			labels := c.Config["Labels"].(map[string]any)
			labels["ringside.lock.host"] = "bastion"
			labels["ringside.lock.machine"] = "another"
		}
	}

	text, err := json.Marshal(s)
	w.must(err)
	w.write("state/ringside/"+snapshotFile, string(text))
}

func (w *world) emptyEngine() {
	present := w.readEngine()
	for _, c := range present.Containers {
		w.callEngine("DELETE", "/containers/"+c.ID+"?force=1", nil, nil)
	}
	for _, v := range present.Volumes {
		w.callEngine("DELETE", "/volumes/"+v.Name, nil, nil)
	}
}

// loadSnapshot makes the engine as the release left it, and adds the containers' new IDs to the names.
func (w *world) loadSnapshot(s state, later time.Duration) {
	w.emptyEngine()
	withNamesSoFar := func() (moved snapshot) {
		known := maps.Clone(s.Names)
		maps.DeleteFunc(known, func(what, _ string) bool { return w.names[what] == "" })
		w.must(json.Unmarshal([]byte(moveText(string(s.files[snapshotFile]), w.pairNames(known), later)), &moved))
		return moved
	}

	saved := withNamesSoFar()
	present := w.readEngine().Networks
	for _, n := range saved.Networks {
		if !slices.ContainsFunc(present, func(p network) bool { return p.Name == n.Name }) {
			w.callEngine("POST", "/networks/create", n, nil)
		}
	}
	for _, v := range saved.Volumes {
		if v.Record == nil {
			w.callEngine("POST", "/volumes/create", v, nil)
		}
	}
	for i := range saved.Containers {
		w.loadContainer(withNamesSoFar().Containers[i])
	}
	for _, v := range withNamesSoFar().Volumes {
		if v.Record != nil {
			v.Labels[recordLabel] = packRecord(v.Record)
			w.callEngine("POST", "/volumes/create", v, nil)
		}
	}
}

func (w *world) loadContainer(c savedContainer) {
	c.Config["HostConfig"] = c.HostConfig
	c.Config["NetworkingConfig"] = map[string]any{"EndpointsConfig": c.NetworkSettings.Networks}

	var created struct{ ID string }
	w.callEngine("POST", "/containers/create?name="+c.Name, c.Config, &created)
	w.names["container "+c.Name] = created.ID
	w.putFiles(created.ID, c.Files)
	if stem, hasOwnID := strings.CutSuffix(c.Name, "-old-"+c.ID[:6]); hasOwnID {
		w.callEngine("POST", "/containers/"+created.ID+"/rename?name="+stem+"-old-"+created.ID[:6], nil, nil)
	}
	if c.State.Running {
		w.callEngine("POST", "/containers/"+created.ID+"/start", nil, nil)
	}
}
