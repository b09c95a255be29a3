package fleet

import (
	"maps"
	"slices"
	"strconv"
	"time"
)

const servicesExample = `services:
  - name: web
    engines: [tokyo-1]
    image: registry.example:5000/team/web
    compose: {file: web/compose.yaml, service: web}
    ports: {container: 8080, blue: 19001, green: 19002}
    gate: {path: /healthz, status: 200, times: 35, within: 60s}
    traffic:
      url: "http://127.0.0.1:8000"
      haproxy: {socket: /run/haproxy/admin.sock, map: /etc/haproxy/colour.map, key: web.example, blue: be_web_blue, green: be_web_green}
    drain: 30s
    hold: 30m`

// service writes one service. Defaults are spelled out so that a future change of default
// does not affect the file.
func (w *writer) service(s Service) {
	w.line("  - name: " + quote(s.Name))
	var images []kv
	for _, by := range slices.Sorted(maps.Keys(s.Images)) {
		images = append(images, kv{by, s.Images[by]})
	}
	w.fields(kv{"environment", s.Environment}, kv{"engines", s.Engines}, kv{"image", s.Image})
	if s.Colours != nil {
		w.fields(kv{"colours", raw(flow(kv{"blue", s.Colours[Blue]}, kv{"green", s.Colours[Green]}))})
	}
	if len(images) > 0 {
		w.fields(kv{"images", raw(flow(images...))})
	}
	w.fields(kv{"compose", raw(flow(kv{"file", s.Compose.File}, kv{"service", s.Compose.Service}))})
	if s.FromCompose {
		w.fields(kv{"release", "compose"})
	}
	w.roles(s)
	if !s.Headless() {
		w.fields(kv{"ports", raw(flow(portFields(s.Ports)...))})
	}
	w.fields(kv{"gate", raw(flow(gateFields(s.Gate)...))})
	w.canary(s.Canary)
	w.fields(kv{"verify", span1(s.Verify)}, kv{"drain", span1(s.Drain)}, kv{"hold", span1(s.Hold)}, kv{"auto_retire", s.AutoRetire})
	if !s.StopOld {
		w.line("    stop_old: false")
	}
	if !s.Headless() {
		w.line("    traffic:")
	}
	for _, t := range s.Traffic {
		w.line("      - name: " + quote(t.Name))
		for _, f := range trafficFields(t) {
			if text := f.text(); text != "" {
				w.line("        " + f.key + ": " + text)
			}
		}
	}
}

func publishFields(p Publish) []kv { return []kv{{"ip", p.IP}, {"blue", p.Blue}, {"green", p.Green}} }

func portFields(p Ports) []kv {
	out := append([]kv{{"container", p.Container}, {"count", p.Count}}, publishFields(p.Publish)...)
	var own []kv
	for _, e := range slices.Sorted(maps.Keys(p.Engines)) {
		own = append(own, kv{e, raw(flow(publishFields(p.Engines[e])...))})
	}
	if len(own) > 0 {
		out = append(out, kv{"engines", raw(flow(own...))})
	}
	return out
}

func trafficFields(t Traffic) []kv {
	out := []kv{{"ssh", t.SSH}, {"url", t.URL}, {"host", t.Host}, {"preview", t.Preview}, {"ca", t.CA}}
	switch {
	case t.HAProxy != nil:
		h := t.HAProxy
		return append(out, kv{"haproxy", raw(flow(kv{"socket", h.Socket}, kv{"map", h.Map}, kv{"file", h.File}, kv{"key", h.Key}, kv{"canary", h.Canary}, kv{"blue", h.Blue}, kv{"green", h.Green}))})
	case t.Caddy != nil:
		c := t.Caddy
		return append(out, kv{"caddy", raw(flow(kv{"admin", c.Admin}, kv{"id", c.ID}, kv{"file", c.File}, kv{"log", c.Log}, kv{"canary", c.Canary}, kv{"blue", c.Blue}, kv{"green", c.Green}))})
	case t.Nginx != nil:
		n := t.Nginx
		return append(out, kv{"nginx", raw(flow(kv{"include", n.Include}, kv{"upstream", n.Upstream}, kv{"config", n.Config}, kv{"pid", n.PID},
			kv{"reload", n.Reload}, kv{"tells", n.Tells}, kv{"log", n.Log}, kv{"canary", n.Canary}, kv{"blue", n.Blue}, kv{"green", n.Green}))})
	}
	f := t.Traefik
	return append(out, kv{"traefik", raw(flow(kv{"file", f.File}, kv{"api", f.API}, kv{"metrics", f.Metrics}, kv{"service", f.Service}, kv{"router", f.Router},
		kv{"create", f.Create}, kv{"compose", f.Compose}, kv{"canary", weightedFields(f.Canary)}, kv{"blue", f.Blue}, kv{"green", f.Green}))})
}

// span0 formats a duration and omits it if zero; span1 never omits it.
func span0(d time.Duration) raw {
	if d == 0 {
		return ""
	}
	return span1(d)
}

func span1(d time.Duration) raw {
	if d%time.Second != 0 {
		return raw(strconv.Itoa(int(d.Milliseconds())) + "ms")
	}
	return raw(strconv.Itoa(int(d.Seconds())) + "s")
}
