package bmc

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"ringside/backends/bmc/bmcstate"
)

// shape has the numbers of a server's parts.
type shape struct {
	drives                                                 []int // for each controller
	supplies, fans, modules, processors, adapters, sensors int
	loneDrives                                             int // each is listed as a controller too
}

var shapes = map[string]shape{
	"R750":  {[]int{3, 0, 0}, 2, 6, 16, 3, 4, 33, 0},
	"SR670": {[]int{2, 2}, 4, 10, 32, 10, 2, 231, 0},
	"DL385": {[]int{2}, 2, 6, 32, 2, 2, 33, 16},
}

// newShapedServer offers one level of $expand. hook sees each request first, as fake.first does.
func newShapedServer(t testing.TB, s shape, hook func(http.ResponseWriter, *http.Request) bool) *fake {
	f := newFake(t, false)
	f.mu.Lock()
	defer f.mu.Unlock()

	put := func(name string, resource object) object {
		resource["@odata.id"] = "/redfish/" + name
		f.tree["/redfish/"+name] = resource
		return linkTo("/redfish/" + name)
	}
	parts := func(name string, count int) []any {
		links := []any{}
		for i := range count {
			part := partWith(fmt.Sprint(name, " ", i), "Enabled", "OK")
			part["Reading"] = 1
			links = append(links, put(fmt.Sprint(name, "/", i), part))
		}
		return links
	}
	list := func(name string, members []any) object {
		return put(name, object{"Members": members, "Members@odata.count": len(members)})
	}
	many := func(name string, count int) object { return list(name, parts(name, count)) }

	var storage []any
	for i, count := range s.drives {
		name := fmt.Sprint("storage/", i)
		storage = append(storage, put(name, object{"Name": name, "Drives": parts(name+"/drive", count),
			"Volumes": many(name+"/volume", count), "Controllers": many(name+"/controller", 1)}))
	}
	for i := range s.loneDrives {
		name := fmt.Sprint("nvme/", i)
		controller := partWith(name+" controller", "Enabled", "OK")
		controller["SerialNumber"] = fmt.Sprint("S6C", i)

		drive := partWith(name, "Enabled", "OK")
		drive["Drives"] = parts(name+"/drive", 1)
		drive["StorageControllers"] = []any{maps.Clone(controller)}
		drive["Controllers"] = list(name+"/controller", []any{put(name+"/controller/0", controller)})
		storage = append(storage, put(name, drive))
	}
	chassis := put("chassis/main", object{
		"Name":             "main",
		"Power":            put("power", object{}),
		"Thermal":          put("thermal", object{}),
		"PowerSubsystem":   put("supplies", object{"PowerSupplies": many("supply", s.supplies)}),
		"ThermalSubsystem": put("fans", object{"Fans": many("fan", s.fans)}),
		"NetworkAdapters":  many("network", s.adapters),
		"Sensors":          many("sensor", s.sensors),
	})
	maps.Copy(f.tree[fakeSystem].(object), object{
		"Storage":       list("storage", storage),
		"SimpleStorage": many("simple", len(s.drives)),
		"Memory":        many("memory", s.modules),
		"Processors":    many("processor", s.processors),
	})
	maps.Copy(f.tree["/redfish/v1/"].(object), object{
		"Chassis":                   list("chassis", append(parts("chassis", 1), chassis)),
		"ProtocolFeaturesSupported": object{"ExpandQuery": object{"NoLinks": true, "Levels": true, "MaxLevels": 1}},
	})

	f.first = func(w http.ResponseWriter, r *http.Request) bool { return hook(w, r) || f.answerExpanded(w, r) }
	return f
}

func (f *fake) answerExpanded(w http.ResponseWriter, r *http.Request) bool {
	if r.URL.RawQuery != "$expand=.($levels=1)" {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()

	resource := maps.Clone(f.tree[r.URL.Path].(object))
	for property, value := range resource {
		if links, isList := value.([]any); isList {
			members := []any{}
			for _, l := range links {
				members = append(members, f.tree[l.(object)["@odata.id"].(string)])
			}
			resource[property] = members
		}
	}
	answerJSON(w, resource)
	return true
}

func (f *fake) breakPart(name string) {
	f.with(func() { f.tree["/redfish/"+name].(object)["Status"] = object{"Health": "Critical"} })
}

func TestWholeHealthTakesFewRequests(t *testing.T) {
	t.Parallel()
	for name, s := range shapes {
		f := newShapedServer(t, s, func(http.ResponseWriter, *http.Request) bool { return false })
		f.breakPart("sensor/32")
		c := f.controller(t)
		facts, err := c.examine(soon(t))
		must(t, errors.Join(err, c.Close(soon(t))))

		const want = "critical [sensor 32: critical]"
		most := 30 + s.loneDrives
		if got, requests := describeHealth(facts), len(f.seen("")); got != want || requests > most {
			t.Errorf("%s: got %q in %d requests, want %q in at most %d", name, got, requests, want, most)
		}
	}
}

// The second view of a drive's controller is read while the first shows a fault. It is not missed afterwards.
func TestALoneDriveFailsAndRecovers(t *testing.T) {
	t.Parallel()
	f := newShapedServer(t, shapes["DL385"], func(http.ResponseWriter, *http.Request) bool { return false })
	dir := t.TempDir()

	for _, c := range []struct{ health, want string }{{"Critical", "critical [nvme/3 controller: critical]"}, {"OK", "ok []"}} {
		f.with(func() {
			inline := f.tree["/redfish/nvme/3"].(object)["StorageControllers"].([]any)[0]
			for _, view := range []any{inline, f.tree["/redfish/nvme/3/controller/0"]} {
				view.(object)["Status"] = object{"Health": c.health}
			}
		})

		controller := f.command(t, dir)
		facts, err := controller.examine(soon(t))
		must(t, err)
		if got, left := describeHealth(facts), controller.ListUnconfirmed(); got != c.want || left != nil {
			t.Errorf("got %q and the unconfirmed parts %v, want %q and none", got, left, c.want)
		}
	}
}

func TestABrokenExpandHidesNothing(t *testing.T) {
	t.Parallel()
	for name, answer := range map[string]any{
		"refused":     http.StatusBadRequest,
		"unavailable": http.StatusServiceUnavailable,
		"not found":   http.StatusNotFound,
		"not JSON":    "{",
		"empty":       `{"Members": []}`,
		"null":        `{"Members": [null, null]}`,
		"short":       `{"Members": [{"@odata.id": "/redfish/supply/0"}], "Members@odata.count": 2}`,
		"abridged":    `{"Members": [{"@odata.id": "/redfish/supply/1", "Name": "supply 1"}]}`,
	} {
		f := newShapedServer(t, shapes["R750"], func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.RawQuery == "" || r.URL.Path != "/redfish/supply" {
				return false
			}
			if code, isCode := answer.(int); isCode {
				w.WriteHeader(code)
			}
			answerJSON(w, answer)
			return true
		})
		f.breakPart("supply/1")

		facts, err := f.controller(t).examine(soon(t))
		must(t, err)
		if got, want := describeHealth(facts), "critical [supply 1: critical]"; got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestShortReadingsAddUp(t *testing.T) {
	t.Parallel()
	var left atomic.Int32
	var stop atomic.Value
	f := newShapedServer(t, shapes["SR670"], func(_ http.ResponseWriter, r *http.Request) bool {
		if left.Add(-1) != 0 {
			return false
		}
		stop.Load().(context.CancelFunc)()
		<-r.Context().Done()
		return true
	})
	f.with(func() { delete(f.tree["/redfish/v1/"].(object), "ProtocolFeaturesSupported") })
	f.breakPart("supply/3")

	dir := t.TempDir()
	var got []string
	for range 3 {
		ctx, cancel := context.WithCancel(soon(t))
		stop.Store(cancel)
		left.Store(150)
		facts, err := f.command(t, dir).examine(ctx)
		left.Store(0)
		must(t, err)
		got = append(got, describeHealth(facts))
	}

	const found = "critical [supply 3: critical]"
	if got[0] != found+" time" || got[2] != found {
		t.Errorf("got %q, want the supply at once, and no gap in the end", got)
	}
}

// BenchmarkHealth reads BMCs that take 0.15 s for each request, from the login to the logout.
func BenchmarkHealth(b *testing.B) {
	for name, s := range shapes {
		b.Run(name, func(b *testing.B) {
			f := newShapedServer(b, s, func(http.ResponseWriter, *http.Request) bool {
				time.Sleep(150 * time.Millisecond)
				return false
			})

			var untilPower time.Duration
			for b.Loop() {
				c, began := f.command(b, b.TempDir()), time.Now()
				facts := status(b, c)
				untilPower += time.Since(began)
				if facts = c.AddParts(soon(b), facts, Whole); facts.Health != bmcstate.OK {
					b.Fatalf("got %s, want ok", describeHealth(facts))
				}
				must(b, c.Close(soon(b)))
			}
			b.ReportMetric(untilPower.Seconds()/float64(b.N), "s-to-power")
			b.ReportMetric(float64(len(f.seen("")))/float64(b.N), "requests")
		})
	}
}
