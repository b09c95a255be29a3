package docker

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/client"

	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
)

// Inspect returns the full details of a container, by ID or name.
func (e *Engine) Inspect(ctx context.Context, id string) (*Detail, error) {
	in, c, err := e.inspect(ctx, id)
	if err != nil {
		return nil, err
	}
	d := &Detail{Container: *c, At: time.Now(), Raw: pretty(in.Raw)}
	if conf := in.Container.Config; conf != nil {
		d.Hostname, d.User, d.WorkDir = sanitize.Line(conf.Hostname), sanitize.Line(conf.User), sanitize.Line(conf.WorkingDir)
		d.Entrypoint, d.Cmd = sanitize.All(conf.Entrypoint), sanitize.All(conf.Cmd)
		d.Env = environment(conf.Env)
		if conf.Healthcheck != nil {
			d.HealthTest = sanitize.All(conf.Healthcheck.Test)
		}
	}
	d.MountList = mounts(in.Container.Mounts)
	if n := in.Container.NetworkSettings; n != nil {
		d.NetworkList = networks(n.Networks)
	}
	if h := in.Container.HostConfig; h != nil {
		d.Limits = limits(h.Resources)
		d.LogDriver = sanitize.Line(h.LogConfig.Type)
	}
	if s := in.Container.State; s != nil && s.Health != nil {
		for _, p := range s.Health.Log {
			d.HealthLog = append(d.HealthLog, HealthProbe{Start: p.Start, End: p.End, ExitCode: p.ExitCode, Output: sanitize.Lines(p.Output)})
		}
	}
	return d.Masked(), nil
}

// pretty indents the engine's JSON. It also strips escaped control characters from strings,
// so that Raw is safe even if decoded again.
func pretty(raw []byte) []byte {
	var v any
	dec := json.NewDecoder(bytes.NewReader(raw))
	dec.UseNumber()
	if dec.Decode(&v) != nil {
		return []byte(sanitize.Lines(string(raw)))
	}
	return indented(cleanJSON(v))
}

func cleanJSON(v any) any {
	switch v := v.(type) {
	case string:
		return sanitize.Lines(v)
	case []any:
		for i := range v {
			v[i] = cleanJSON(v[i])
		}
	case map[string]any:
		for k, x := range v {
			ck := sanitize.Line(k)
			if ck != k {
				delete(v, k)
			}
			v[ck] = cleanJSON(x)
		}
	}
	return v
}

func environment(list []string) []EnvVar {
	out := make([]EnvVar, 0, len(list))
	for _, kv := range list {
		name, value, _ := strings.Cut(kv, "=")
		out = append(out, EnvVar{Name: sanitize.Line(name), Value: sanitize.Line(value)})
	}
	return out
}

func mounts(in []container.MountPoint) []Mount {
	out := make([]Mount, 0, len(in))
	for _, m := range in {
		out = append(out, Mount{
			Type: sanitize.Line(string(m.Type)), Name: sanitize.Line(m.Name), Source: sanitize.Line(m.Source),
			Target: sanitize.Line(m.Destination), Mode: sanitize.Line(m.Mode), ReadOnly: !m.RW,
		})
	}
	slices.SortStableFunc(out, func(a, b Mount) int { return cmp.Compare(a.Target, b.Target) })
	return out
}

func networks(in map[string]*network.EndpointSettings) []Network {
	var out []Network
	for _, name := range slices.Sorted(maps.Keys(in)) {
		n := Network{Name: sanitize.Line(name)}
		if ep := in[name]; ep != nil {
			n.IP, n.Gateway, n.MAC = address(ep.IPAddress), address(ep.Gateway), ep.MacAddress.String()
			n.Aliases = sanitize.All(ep.Aliases)
		}
		out = append(out, n)
	}
	return out
}

func address(a netip.Addr) string {
	if !a.IsValid() {
		return ""
	}
	return a.String()
}

func limits(r container.Resources) Limits {
	l := Limits{
		NanoCPUs: nanoCPUs(r), CPUShares: r.CPUShares, CPUSet: sanitize.Line(r.CpusetCpus),
		Memory: r.Memory, MemoryReservation: r.MemoryReservation, MemorySwap: r.MemorySwap,
	}
	if r.PidsLimit != nil && *r.PidsLimit > 0 {
		l.PIDs = *r.PidsLimit
	}
	return l
}

// Top lists a running container's processes, masking secrets in their commands.
func (e *Engine) Top(ctx context.Context, id string) (*Processes, error) {
	cl, err := e.open()
	if err != nil {
		return nil, err
	}
	if err := e.checkID(id); err != nil {
		return nil, err
	}
	var options client.ContainerTopOptions
	if e.IsPodman() { // it reads these itself; for the default, it runs the image's ps, which may be missing
		options.Arguments = []string{"user,pid,ppid,args"}
	}
	r, err := cl.ContainerTop(ctx, id, options)
	if err != nil {
		return nil, e.fail("list processes of "+id, err)
	}
	p := &Processes{Titles: sanitize.All(r.Titles)}
	if e.IsPodman() {
		p.Titles = []string{"UID", "PID", "PPID", "CMD"}
	}
	for _, row := range r.Processes {
		row = sanitize.All(row)
		for i := range row {
			row[i] = redact.Command(row[i])
		}
		p.Rows = append(p.Rows, row)
	}
	return p, nil
}
