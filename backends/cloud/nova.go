package cloud

import (
	"cmp"
	"context"
	"encoding/base64"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/safe"
)

// server is an instance as nova describes it.
type server struct {
	ID, Name, Status string
	Task             string `json:"OS-EXT-STS:task_state"`
	Zone             string `json:"OS-EXT-AZ:availability_zone"`
	Host             string `json:"OS-EXT-SRV-ATTR:host"`
	Hypervisor       string `json:"OS-EXT-SRV-ATTR:hypervisor_hostname"`
	HostStatus       string `json:"host_status"`
	ProjectID        string `json:"tenant_id"`
	Created          time.Time
	Locked           *bool
	Metadata         map[string]string
	Fault            struct{ Message string }
	Image            any // {"id": …}, or "" if it boots from a volume
	Flavor           struct {
		Name string `json:"original_name"`
	}
	Addresses map[string][]struct {
		Addr string
		Type string `json:"OS-EXT-IPS:type"`
	}
	Volumes []struct {
		ID      string
		Deleted *bool `json:"delete_on_termination"`
	} `json:"os-extended-volumes:volumes_attached"`
}

var novaStates = map[string]State{
	"ACTIVE": Running, "REBOOT": Running, "HARD_REBOOT": Running, "MIGRATING": Running, "PASSWORD": Running, "RESCUE": Running, "VERIFY_RESIZE": Running,
	"BUILD": Pending, "REBUILD": Pending, "RESIZE": Pending, "REVERT_RESIZE": Pending,
	"SHUTOFF": Stopped, "SHELVED": Stopped, "SHELVED_OFFLOADED": Stopped, "PAUSED": Paused, "SUSPENDED": Paused,
	"ERROR": Failed, "DELETED": Deleted, "SOFT_DELETED": Deleted,
}

var novaTasks = map[string]State{"powering-on": Running, "powering-off": Stopped, "deleting": Deleted, "soft-deleting": Deleted,
	"unshelving": Running, "spawning": Running, "resuming": Running, "unpausing": Running}

// novaStarts has the action that starts a server, for each state in which there is one.
var novaStarts = map[string]string{"SHUTOFF": "os-start", "SHELVED": "unshelve", "SHELVED_OFFLOADED": "unshelve", "SUSPENDED": "resume", "PAUSED": "unpause"}

func (s server) instance(project string) Instance {
	in := Instance{ID: s.ID, Name: s.Name, State: cmp.Or(novaStates[s.Status], Unknown), Requested: novaTasks[s.Task],
		Size: s.Flavor.Name, Zone: s.Zone, Project: project, Tags: s.Metadata, Created: s.Created,
		Native: s.Status, Locked: s.Locked != nil && *s.Locked, isSparse: s.Locked == nil, stub: s.Status == "UNKNOWN" && s.Name == ""}
	if image, isObject := s.Image.(map[string]any); isObject {
		in.Image, _ = image["id"].(string)
	}
	switch {
	case in.State == Failed:
		in.Fault = s.Fault.Message
	case strings.HasPrefix(s.Task, "reboot"):
		in.Requested = Rebooted
	case in.State == Pending:
		in.Requested = cmp.Or(in.Requested, Running)
	}

	in.Host, in.task = s.Host, s.Task
	if uuid.MatchString(s.Hypervisor) { // a machine of Ironic, which its compute service only manages
		in.Host = s.Hypervisor
	} else if s.isHostDown() {
		in.doubtHost()
	}

	for _, v := range s.Volumes {
		in.Parts = append(in.Parts, Part{Kind: "volume", Name: v.ID, Kept: v.Deleted != nil && !*v.Deleted, MayBeKept: v.Deleted == nil})
		in.isSparse = in.isSparse || v.Deleted == nil
	}
	for _, network := range slices.Sorted(maps.Keys(s.Addresses)) {
		for _, a := range s.Addresses[network] {
			in.Parts = append(in.Parts, Part{Kind: "address", Name: a.Addr, Kept: a.Type == "floating"})
		}
	}
	return in
}

// links is the field that nova uses to indicate that a list has another page.
type links []struct{ Rel string }

func (l links) more() bool {
	return slices.ContainsFunc(l, func(l struct{ Rel string }) bool { return l.Rel == "next" })
}

var errEndless = &reason{Trouble: Garbled, Why: "the list is too long"}

func (n *nova) list(ctx context.Context, _ string) (List, error) {
	return n.listServers(ctx, url.Values{}, func(s *session, x server) Instance { return x.instance(s.project.Name) })
}

// listServers builds each page's URL itself, so that the token is sent only to the host in the
// catalogue. It never filters by name, because nova then omits a cell that is down.
func (n *nova) listServers(ctx context.Context, query url.Values, convert func(*session, server) Instance) (out List, err error) {
	stubs := 0
	for len(out.Items) < mostInstances {
		var page struct {
			Servers *[]server
			Links   links `json:"servers_links"`
		}
		api := computeWithCells
		if n.hidesCells.Load() {
			api = compute
		}
		s, err := n.send(ctx, api, "GET", "servers/detail?"+query.Encode(), nil, &page)
		if is(err, Unsupported) && api != compute {
			n.hidesCells.Store(true)
			continue
		} else if err != nil {
			return List{}, err
		}
		if page.Servers == nil {
			return List{}, &reason{Trouble: Garbled, Why: "the response is not a list of servers", Hint: "check the compute endpoint in the catalogue"}
		}
		for _, x := range *page.Servers {
			in := convert(s, x)
			if out.Items = append(out.Items, in); in.stub {
				stubs++
				out.Missing = "a cell of nova does not answer for " + human.Count(stubs, "server")
			}
			query.Set("marker", x.ID)
		}
		if !page.Links.more() || len(*page.Servers) == 0 {
			return out, nil
		}
	}
	out.Missing = cutShort
	return out, nil
}

var errUnaccounted = &reason{Trouble: Partial, Why: "nova left out servers that may still exist; a cell may be down"}

// unaccounted asks for servers that have left the list. It returns "" if nova confirms that
// all are deleted.
func (n *nova) unaccounted(ctx context.Context, absent []Instance) string {
	err := safe.UntilError(ctx, "cloud request", len(absent), atOnce, func(ctx context.Context, i int) error {
		if in, err := n.get(ctx, absent[i].ID); !is(err, NotFound) && in.State != Deleted {
			return errUnaccounted
		}
		return nil
	})
	if err == nil {
		return ""
	}
	return errUnaccounted.Why
}

func serverPath(id string) string { return "servers/" + url.PathEscape(id) }

func (n *nova) get(ctx context.Context, id string) (Instance, error) {
	var answer struct{ Server server }
	s, err := n.send(ctx, compute, "GET", serverPath(id), nil, &answer)
	if err != nil {
		return Instance{}, err
	}
	return answer.Server.instance(s.project.Name), nil
}

type object = map[string]any

var novaActions = map[Verb]object{Stop: {"os-stop": nil}, Reboot: {"reboot": object{"type": "SOFT"}},
	ForceStop: {"os-stop": nil}, HardReboot: {"reboot": object{"type": "HARD"}}}

func (n *nova) do(ctx context.Context, v Verb, id string) (err error) {
	action := novaActions[v]
	switch v {
	case Delete:
		_, err = n.send(ctx, compute, "DELETE", serverPath(id), nil, nil)
		return err
	case Start:
		in, err := n.get(ctx, id)
		if err != nil {
			return err
		}
		action = object{cmp.Or(novaStarts[in.Native], "os-start"): nil}
	}
	_, err = n.send(ctx, compute, "POST", serverPath(id)+"/action", action, nil)
	return err
}

func (n *nova) tag(ctx context.Context, id string, tags map[string]string) error {
	set := map[string]string{}
	for k, v := range tags {
		if v != "" {
			set[k] = v
		} else if _, err := n.send(ctx, compute, "DELETE", serverPath(id)+"/metadata/"+url.PathEscape(k), nil, nil); err != nil && !is(err, NotFound) {
			return err
		}
	}
	if len(set) == 0 {
		return nil
	}
	_, err := n.send(ctx, compute, "POST", serverPath(id)+"/metadata", object{"metadata": set}, nil)
	return err
}

func (n *nova) consoleLog(ctx context.Context, id string) (string, error) {
	var answer struct{ Output string }
	_, err := n.send(ctx, compute, "POST", serverPath(id)+"/action", object{"os-getConsoleOutput": object{"length": 1000}}, &answer)
	return answer.Output, err
}

var uuid = lazyregexp.New(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

// lookUp returns the ID of the flavor, image or network with the given name or ID.
func (n *nova) lookUp(ctx context.Context, in service, what, name string) (string, error) {
	if uuid.MatchString(name) {
		return name, nil
	}
	path := what + "s"
	if what != "flavor" { // nova cannot filter flavors by name
		path += "?name=" + url.QueryEscape(name)
	}
	var answer struct{ Flavors, Images, Networks []struct{ ID, Name string } }
	if _, err := n.send(ctx, in, "GET", path, nil, &answer); err != nil {
		return "", err
	}
	found := slices.DeleteFunc(slices.Concat(answer.Flavors, answer.Images, answer.Networks), func(x struct{ ID, Name string }) bool { return x.Name != name && x.ID != name })
	switch len(found) {
	case 0:
		return "", &reason{Trouble: Rejected, Why: "there is no " + what + " " + name, Hint: "see: openstack " + what + " list"}
	case 1:
		return found[0].ID, nil
	}
	return "", &reason{Trouble: Rejected, Why: "several " + what + "s are named " + name, Hint: "use the ID"}
}

func (n *nova) create(ctx context.Context, r Request) (id string, err error) {
	s := object{"name": r.Name, "metadata": r.Tags, "networks": cmp.Or(r.Network, "auto")}
	if s["flavorRef"], err = n.lookUp(ctx, compute, "flavor", r.Size); err != nil {
		return "", err
	}
	if s["imageRef"], err = n.lookUp(ctx, images, "image", r.Image); err != nil {
		return "", err
	}
	if s["networks"] != "auto" && s["networks"] != "none" {
		if id, err = n.lookUp(ctx, networks, "network", r.Network); err != nil {
			return "", err
		}
		s["networks"] = []object{{"uuid": id}}
	}
	if r.UserData != "" {
		s["user_data"] = base64.StdEncoding.EncodeToString([]byte(r.UserData))
	}
	addNovaOptions(s, r)

	var answer struct{ Server struct{ ID string } }
	_, err = n.send(ctx, compute, "POST", "servers", object{"server": s}, &answer)
	return answer.Server.ID, err
}

// novaTime parses the times in nova's records, which are in UTC but have no time zone. It
// returns zero for a missing time.
func novaTime(text string) time.Time {
	t, _ := time.Parse("2006-01-02T15:04:05", strings.TrimSuffix(text, "Z"))
	return t
}

func (n *nova) history(ctx context.Context, id string) (out []Event, err error) {
	for query := ""; len(out) < mostInstances; {
		var page struct {
			Actions []struct {
				Action, Message string
				At              string `json:"start_time"`
				User            string `json:"user_id"`
				Request         string `json:"request_id"`
			} `json:"instanceActions"`
			Links links
		}
		s, err := n.send(ctx, compute, "GET", serverPath(id)+"/os-instance-actions"+query, nil, &page)
		if err != nil {
			return nil, err
		}
		for _, a := range page.Actions {
			if a.User == s.user.ID { // only administrators may look up other users' names
				a.User = s.user.Name
			}
			out, query = append(out, Event{novaTime(a.At), a.Action, a.User, a.Message}), "?marker="+url.QueryEscape(a.Request)
		}
		if !page.Links.more() || len(page.Actions) == 0 {
			return out, nil
		}
	}
	return nil, errEndless
}
