package cloud

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"
)

type object = map[string]any

// novaFault is an error response.
type novaFault struct {
	code    int
	message string
}

const (
	imageID, networkID = "00000000-0000-4000-8000-000000000001", "00000000-0000-4000-8000-000000000002"
	novaTime           = "2006-01-02T15:04:05.000000"
)

var flavors = []string{"m1.small", "m1.medium", "m1.large"}

// novaRequest holds all the request body fields that the simulation reads.
type novaRequest struct {
	Auth struct {
		Identity struct {
			Password struct{ User struct{ Password string } }
		}
	}
	Server struct {
		Name, ImageRef, FlavorRef string
		Metadata                  map[string]string
		UserData                  []byte `json:"user_data"`
	}
	Metadata                  map[string]string
	Start                     json.RawMessage `json:"os-start"`
	Unshelve, Resume, Unpause json.RawMessage
	Stop                      json.RawMessage `json:"os-stop"`
	Reboot                    json.RawMessage `json:"reboot"`
}

// openStack serves Keystone, nova, and the list endpoints of glance and neutron.
func (c *Cloud) openStack() http.Handler {
	mux := http.NewServeMux()
	const login = "POST /v3/auth/tokens"
	route := func(pattern string, f func(r *http.Request, body novaRequest, m *machine) any) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			var body novaRequest
			_ = json.NewDecoder(r.Body).Decode(&body) // most requests have no body
			throttled := c.enter(pattern)
			var answer any
			m, code := c.find(r.PathValue("id")), http.StatusOK
			switch {
			case c.faults.LoggedOut, pattern == login && body.Auth.Identity.Password.User.Password != c.secret, pattern != login && r.Header.Get("X-Auth-Token") != c.token:
				answer = novaFault{401, "The request you have made requires authentication."}
			case pattern == login:
				w.Header().Set("X-Subject-Token", c.token)
				answer, code = f(r, body, m), http.StatusCreated
			case throttled:
				answer = novaFault{429, "This request was rate-limited."}
			case c.faults.Queens && namesDownCells(r):
				answer = novaFault{406, "This version is not supported by the API."}
			case m != nil && m.Cell && c.faults.CellDown:
				answer = novaFault{500, "Unexpected API Error."}
			case m != nil && m.Protected && r.Method != "GET":
				answer = novaFault{409, "Instance " + m.id + " is locked"}
			case c.faults.ReadOnly && r.Method != "GET", !c.opts.Operator && r.URL.Query().Has("all_tenants"):
				answer = novaFault{403, "Policy doesn't allow this to be performed."}
			case r.PathValue("id") != "" && (m == nil || m.state == deleted && !strings.HasSuffix(pattern, "actions")):
				answer = novaFault{404, "Instance " + r.PathValue("id") + " could not be found."}
			default:
				answer = f(r, body, m)
			}
			if fault, ok := answer.(novaFault); ok {
				answer, code = object{"error": object{"code": fault.code, "message": fault.message}}, fault.code
			}
			text, _ := json.Marshal(answer)
			c.mu.Unlock()
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(code)
			w.Write(text)
		})
	}
	route(login, func(*http.Request, novaRequest, *machine) any {
		var catalog []object
		for kind, path := range map[string]string{"compute": "/v2.1", "image": "/image", "network": "/network"} {
			catalog = append(catalog, object{"type": kind, "endpoints": []object{{"interface": "public", "region": "RegionOne", "url": c.url() + path}}})
		}
		return object{"token": object{"catalog": catalog, "project": object{"id": "p1", "name": c.opts.Name}, "user": object{"id": "u1", "name": "ops"}}}
	})
	for pattern, answer := range map[string]object{
		"GET /v3/projects":           {"projects": []object{{"id": "p2", "name": "research"}}},
		"GET /image/v2/images":       {"images": []object{{"id": imageID, "name": "debian-13"}}},
		"GET /network/v2.0/networks": {"networks": []object{{"id": networkID, "name": "default"}}},
		"GET /v2.1/flavors":          {"flavors": []object{{"id": "0", "name": flavors[0]}, {"id": "1", "name": flavors[1]}, {"id": "2", "name": flavors[2]}}},
	} {
		route(pattern, func(*http.Request, novaRequest, *machine) any { return answer })
	}
	route("GET /v2.1/servers/detail", c.novaList)
	route("GET /v2.1/os-services", c.novaServices)
	route("POST /v2.1/servers", c.novaCreate)
	route("POST /v2.1/servers/{id}/action", c.novaAction)
	route("GET /v2.1/os-simple-tenant-usage/p1", c.novaUsage)
	route("GET /v2.1/servers/{id}", func(_ *http.Request, _ novaRequest, m *machine) any { return object{"server": c.describeServer(m)} })
	route("DELETE /v2.1/servers/{id}", func(_ *http.Request, _ novaRequest, m *machine) any { return c.begin(m, "delete") })
	route("POST /v2.1/servers/{id}/metadata", func(_ *http.Request, body novaRequest, m *machine) any {
		if m.Parked == "SHELVED_OFFLOADED" {
			return novaFault{409, "Cannot 'update metadata' instance " + m.id + " while it is shelved"}
		}
		maps.Copy(m.Tags, body.Metadata)
		return object{"metadata": m.Tags}
	})
	route("DELETE /v2.1/servers/{id}/metadata/{key}", func(r *http.Request, _ novaRequest, m *machine) any {
		if _, ok := m.Tags[r.PathValue("key")]; !ok {
			return novaFault{404, "Metadata item was not found"}
		}
		delete(m.Tags, r.PathValue("key"))
		return nil
	})
	route("GET /v2.1/servers/{id}/os-instance-actions", func(_ *http.Request, _ novaRequest, m *machine) any {
		var list []object
		for i, e := range slices.Backward(m.events) {
			list = append(list, object{"action": e.action, "start_time": e.at.UTC().Format(novaTime), "user_id": "u1"})
			if slices.Contains(m.givenUp, i) {
				list[len(list)-1]["message"] = "Error"
			}
		}
		return object{"instanceActions": list}
	})
	return mux
}

func (m *machine) node() string { return cmp.Or(m.Node, "compute1") }

func (c *Cloud) describeServer(m *machine) object {
	server := m.server()
	server["tenant_id"] = cmp.Or(m.Project, "p1")
	if c.faults.Legacy {
		delete(server, "locked")
		server["os-extended-volumes:volumes_attached"] = []object{{"id": "7" + m.id[1:]}}
	}
	if c.opts.Operator {
		server["OS-EXT-SRV-ATTR:host"], server["host_status"] = m.node(), strings.ToUpper(c.stateOfNode(m.node()))
	}
	return server
}

func (c *Cloud) stateOfNode(node string) string {
	if node == c.faults.NodeDown {
		return "down"
	}
	return "up"
}

func (c *Cloud) novaServices(*http.Request, novaRequest, *machine) any {
	services := map[string]object{}
	for _, m := range c.machines {
		services[m.node()] = object{"host": m.node(), "state": c.stateOfNode(m.node()), "status": "enabled"}
	}
	return object{"services": slices.Collect(maps.Values(services))}
}

func (m *machine) server() object {
	addresses := []object{{"addr": m.Address, "OS-EXT-IPS:type": "fixed"}}
	if m.Public != "" {
		addresses = append(addresses, object{"addr": m.Public, "OS-EXT-IPS:type": "floating"})
	}
	volumes := []object{{"id": "7" + m.id[1:], "delete_on_termination": true}}
	for _, id := range m.Volumes {
		volumes = append(volumes, object{"id": id, "delete_on_termination": true})
	}
	return object{"id": m.id, "name": m.Name, "locked": m.Protected, "created": m.created.UTC().Format(time.RFC3339), "metadata": m.Tags,
		"status":                               map[string]string{building: "BUILD", running: "ACTIVE", stopped: cmp.Or(m.Parked, "SHUTOFF"), failed: "ERROR"}[m.state],
		"OS-EXT-STS:task_state":                map[string]any{"create": "spawning", "start": "powering-on", "stop": "powering-off", "reboot": "rebooting", "delete": "deleting"}[m.task],
		"OS-EXT-AZ:availability_zone":          "nova",
		"os-extended-volumes:volumes_attached": volumes,
		"flavor":                               object{"original_name": m.Size}, "image": object{"id": m.image}, "fault": object{"message": m.Fault}, "addresses": object{"default": addresses}}
}

func namesDownCells(r *http.Request) bool {
	return r.Header.Get("X-OpenStack-Nova-API-Version") >= "2.69"
}

func next(more bool) []object {
	if more {
		return []object{{"rel": "next"}}
	}
	return nil
}

func (c *Cloud) novaList(r *http.Request, _ novaRequest, _ *machine) any {
	name, err := regexp.Compile(r.FormValue("name"))
	if err != nil {
		return novaFault{400, err.Error()}
	}
	page, more := c.page(r.FormValue("marker"), c.opts.Page, func(m *machine) bool {
		isVisible := m.Project == "" || r.URL.Query().Has("all_tenants")
		return isVisible && m.state != deleted && name.MatchString(m.Name)
	})
	list := []object{}
	for _, m := range page {
		if !m.Cell || !c.faults.CellDown {
			list = append(list, c.describeServer(m))
		} else if namesDownCells(r) && r.URL.RawQuery == "" {
			list = append(list, object{"id": m.id, "status": "UNKNOWN"})
		}
	}
	return object{"servers": list, "servers_links": next(more)}
}

func (c *Cloud) novaUsage(r *http.Request, _ novaRequest, _ *machine) any {
	start, _ := time.Parse("2006-01-02T15:04:05", r.FormValue("start"))
	end, _ := time.Parse("2006-01-02T15:04:05", r.FormValue("end"))
	page, more := c.page(r.FormValue("marker"), c.opts.Page, func(m *machine) bool {
		if m.Project != "" {
			return false
		}
		return m.Fault == "" && cmp.Or(m.Launched, m.created).Before(end) && (m.state != deleted || m.due.After(start) && !c.faults.Purged)
	})
	var list []object
	for _, m := range page {
		o := object{"instance_id": m.id, "name": m.Name, "flavor": m.Size, "started_at": cmp.Or(m.Launched, m.created).UTC().Format(novaTime)}
		if m.state == deleted {
			o["ended_at"] = m.due.UTC().Format(novaTime)
		}
		list = append(list, o)
	}
	return object{"tenant_usage": object{"server_usages": list}, "tenant_usage_links": next(more)}
}

func (c *Cloud) novaCreate(_ *http.Request, body novaRequest, _ *machine) any {
	s := body.Server
	if s.ImageRef != imageID || len(s.FlavorRef) != 1 || !strings.Contains("012", s.FlavorRef) {
		return novaFault{400, "Invalid imageRef or flavorRef provided."}
	}
	if c.isQuotaExhausted() {
		return novaFault{403, "Quota exceeded for instances"}
	}
	m := c.launch(Machine{Name: s.Name, Size: flavors[s.FlavorRef[0]-'0'], Tags: s.Metadata}, s.ImageRef)
	m.userData = string(s.UserData)
	c.begin(m, "create")
	return object{"server": object{"id": m.id}}
}

func (c *Cloud) novaAction(_ *http.Request, body novaRequest, m *machine) any {
	start := map[string]json.RawMessage{"": body.Start, "SHELVED_OFFLOADED": body.Unshelve, "SUSPENDED": body.Resume, "PAUSED": body.Unpause}[m.Parked]
	if start != nil {
		m.Parked = ""
	} else if body.Start != nil {
		return novaFault{409, "Cannot 'start' instance " + m.id + " while it is in state " + m.Parked}
	}
	for action, asked := range map[string]json.RawMessage{"start": start, "stop": body.Stop, "reboot": body.Reboot} {
		if asked == nil {
			continue
		}
		if !c.begin(m, action) {
			return novaFault{409, fmt.Sprintf("Cannot '%s' instance %s while it is in state %s", action, m.id, cmp.Or(m.task, m.state))}
		}
		return nil
	}
	return object{"output": m.consoleLog()}
}
