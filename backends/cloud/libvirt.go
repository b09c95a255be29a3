package cloud

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/xml"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// describedFor is how long a domain's description is cached for listings. Fetching
// descriptions takes two calls per domain, whereas fetching the states of all domains takes
// two calls in total.
const describedFor = 10 * time.Minute

// libvirt is the driver for one hypervisor.
type libvirt struct {
	spec   fleet.Cloud
	dial   func(ctx context.Context, host, socket string) (net.Conn, error)
	tail   func(ctx context.Context, host, file string, most int) ([]byte, error)
	getenv func(string) string
	gate   gate // held while connecting

	mu        sync.Mutex
	rpc       *rpc
	described map[domain]description
}

// domain is libvirt's handle for a virtual machine.
type domain struct {
	name, uuid string
	number     int // changes on every start; -1 while the domain is off
}

func (x *xdr) domain() domain { return domain{x.string(), string(x.take(16)), x.int()} }
func (d domain) arg() []byte  { return encode(d.name, []byte(d.uuid), d.number) }
func (d domain) id() string {
	u := d.uuid
	return fmt.Sprintf("%x-%x-%x-%x-%x", u[:4], u[4:6], u[6:8], u[8:10], u[10:])
}

// namespace identifies Ringside's element in a domain's metadata.
const namespace = "urn:ringside:instance"

// metadata is the data that Ringside stores in a domain, since libvirt has no tags.
type metadata struct {
	XMLName xml.Name `xml:"instance"`
	Created string   `xml:"created,attr,omitempty"`
	Tags    []tag    `xml:"tag"`
	Volumes []volume `xml:"volume"` // volumes that Ringside created
}

type tag struct {
	Key   string `xml:"key,attr"`
	Value string `xml:",chardata"`
}

type volume struct {
	Pool string `xml:"pool,attr"`
	Name string `xml:"name,attr"`
	Path string `xml:"path,attr"`
}

type description struct {
	Type     string `xml:"type,attr"` // kvm, or qemu if it is emulated
	Memory   int64  `xml:"memory"`    // KiB
	CPUs     int    `xml:"vcpu"`
	Metadata struct {
		Own metadata `xml:"urn:ringside:instance instance"`
	} `xml:"metadata"`
	Disks []struct {
		File   string `xml:"file,attr"`
		Device string `xml:"dev,attr"`
		Volume string `xml:"volume,attr"`
		Name   string `xml:"name,attr"`
	} `xml:"devices>disk>source"`
	Serials  []console `xml:"devices>serial"`
	Consoles []console `xml:"devices>console"`

	addresses []string
	expires   time.Time
}

// connect returns the open connection, or opens one.
func (l *libvirt) connect(ctx context.Context) (c *rpc, err error) {
	if err := l.gate.enter(ctx); err != nil {
		return nil, err
	}
	defer l.gate.leave()
	l.mu.Lock()
	c = l.rpc
	l.mu.Unlock()
	if c != nil {
		select {
		case <-c.done:
		default:
			return c, nil
		}
	}
	conn, socket, err := l.open(ctx)
	if err != nil {
		return nil, err
	}
	c = newRPC(conn)
	x, err := c.call(ctx, procAuthList)
	if err == nil && x.int() > 0 && x.int() == 2 { // polkit, which admits members of the libvirt group
		_, err = c.call(ctx, procAuthPolkit)
	}
	if err == nil {
		_, err = c.call(ctx, procOpen, optional(l.spec.Libvirt), 0)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	c.epoch = l.epoch(ctx, socket)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rpc, l.described = c, map[domain]description{}
	return c, nil
}

// epoch returns a value that changes when the hypervisor restarts, since libvirt then gives out
// the same domain numbers again. If none can be read, it changes with each connection.
func (l *libvirt) epoch(ctx context.Context, socket string) string {
	if l.spec.Host == "" {
		if info, err := os.Stat(socket); err == nil {
			return fmt.Sprint(info.ModTime().UnixNano())
		}
	} else if id, err := l.tail(ctx, l.spec.Host, "/proc/sys/kernel/random/boot_id", 64); err == nil && len(id) > 0 {
		return clean(strings.TrimSpace(string(id)))
	}
	return rand.Text()
}

func (l *libvirt) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rpc != nil {
		l.rpc.conn.Close()
	}
}

func domains(ctx context.Context, c *rpc, flags int) (out []domain, err error) {
	x, err := c.call(ctx, procListAllDomains, 1, flags)
	if err != nil {
		return nil, err
	}
	x.list(func() { out = append(out, x.domain()) })
	if len(out) > mostInstances {
		return nil, errEndless
	}
	return out, x.err
}

// list is whole or fails: libvirt has no pages.
func (l *libvirt) list(ctx context.Context, name string) (List, error) {
	all, err := l.instances(ctx, name)
	return List{Items: all}, err
}

func (l *libvirt) instances(ctx context.Context, name string) ([]Instance, error) {
	c, err := l.connect(ctx)
	if err != nil {
		return nil, err
	}
	if name != "" {
		x, err := c.call(ctx, procLookupByName, name)
		if is(err, NotFound) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		in, err := l.read(ctx, c, x.domain(), true)
		return []Instance{in}, err
	}
	const pausedOrOther, noAutostart = 32 | 128, 2048
	all, err := domains(ctx, c, 0)
	if err != nil {
		return nil, err
	}
	unusual, err := domains(ctx, c, pausedOrOther)
	if err != nil {
		return nil, err
	}
	manual, err := domains(ctx, c, noAutostart)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	maps.DeleteFunc(l.described, func(_ domain, d description) bool { return time.Now().After(d.expires) })
	l.mu.Unlock()
	out := make([]Instance, len(all))
	err = safe.UntilError(ctx, "cloud request", len(all), atOnce, func(ctx context.Context, i int) (err error) {
		if out[i], err = l.read(ctx, c, all[i], slices.Contains(unusual, all[i])); is(err, NotFound) {
			return nil // deleted in the meantime
		}
		out[i].StaysOff = slices.Contains(manual, all[i])
		return err
	})
	return slices.DeleteFunc(out, func(in Instance) bool { return in.ID == "" }), err
}

// libvirtStates maps virDomainState to the observed and requested states.
var libvirtStates = map[int][2]State{1: {Running}, 2: {Running}, 3: {Paused}, 4: {Running, Stopped}, 5: {Stopped}, 6: {Failed}, 7: {Paused}}

// read returns a domain as an instance. Unless fresh is set, it may use a cached
// description and assumes that the domain is either running or off.
func (l *libvirt) read(ctx context.Context, c *rpc, d domain, fresh bool) (Instance, error) {
	l.mu.Lock()
	about, ok := l.described[d]
	l.mu.Unlock()
	if !ok || fresh {
		var err error
		if about, err = describe(ctx, c, d); err != nil {
			return Instance{}, err
		}
		l.mu.Lock()
		l.described[d] = about
		l.mu.Unlock()
	}
	own := about.Metadata.Own
	in := Instance{ID: d.id(), Name: d.name, State: Running, Size: kvmSize(about.CPUs, about.Memory>>10), Zone: l.spec.Host, Tags: own.tags(), Emulated: about.Type == emulated, boot: fmt.Sprint(d.number, "@", c.epoch)}
	if in.Created, _ = time.Parse(time.RFC3339, own.Created); d.number < 0 {
		in.State = Stopped
	}
	if fresh {
		x, err := c.call(ctx, procGetState, d.arg(), 0)
		if err != nil {
			return Instance{}, err
		}
		states := libvirtStates[x.int()]
		if in.State, in.Requested = cmp.Or(states[0], Unknown), states[1]; in.State == Failed {
			in.Fault = "the guest has crashed"
		}
	}
	for _, disk := range about.Disks {
		name := cmp.Or(disk.File, disk.Device, disk.Volume, disk.Name)
		in.Parts = append(in.Parts, Part{Kind: "volume", Name: name, Kept: !slices.ContainsFunc(own.Volumes, func(v volume) bool { return v.Path == name })})
	}
	for _, a := range about.addresses {
		in.Parts = append(in.Parts, Part{Kind: "address", Name: a})
	}
	return in, nil
}

func describe(ctx context.Context, c *rpc, d domain) (about description, err error) {
	x, err := c.call(ctx, procGetXMLDesc, d.arg(), 0)
	if err != nil {
		return about, err
	}
	if err := xml.Unmarshal([]byte(x.string()), &about); err != nil {
		return about, err
	}
	about.expires = time.Now().Add(describedFor)
	const leases, arp = 0, 2 // a guest on a bridge has no lease from libvirt
	for _, source := range []int{leases, arp} {
		if d.number < 0 || about.addresses != nil {
			break
		}
		if x, err := c.call(ctx, procAddresses, d.arg(), source, 0); err == nil { // on error, the addresses stay unknown
			x.list(func() {
				if x.string(); x.int() != 0 { // the interface's name and MAC address
					x.string()
				}
				x.list(func() {
					if _, address, _ := x.int(), x.string(), x.int(); x.err == nil {
						about.addresses = append(about.addresses, address)
					}
				})
			})
		}
	}

	isBooting := d.number >= 0 && about.addresses == nil
	hasRecord := about.Metadata.Own.tags()[fleet.LabelService] != "" // which other processes amend
	if isBooting || hasRecord {
		about.expires = time.Time{}
	}
	return about, nil
}

// isOwn reports whether Ringside has created the domain. A clone has the metadata too, but other disks.
func (d description) isOwn() bool {
	for _, disk := range d.Disks {
		if slices.ContainsFunc(d.Metadata.Own.Volumes, func(v volume) bool { return v.Path == disk.File }) {
			return true
		}
	}
	return false
}

// followWithAutostart makes a domain that Ringside has created return to its requested state when its host boots.
func followWithAutostart(ctx context.Context, c *rpc, d domain, v Verb) error {
	autostart, isAffected := map[Verb]int{Start: 1, Stop: 0}[v.Graceful()]
	if !isAffected {
		return nil
	}
	about, err := describe(ctx, c, d)
	if err == nil && about.isOwn() {
		_, err = c.call(ctx, procSetAutostart, d.arg(), autostart)
	}
	return err
}

func (m metadata) tags() map[string]string {
	out := map[string]string{}
	for _, t := range m.Tags {
		out[t.Key] = t.Value
	}
	return out
}

// with returns m with the given tags set, or removed if they are empty.
func (m metadata) with(tags map[string]string) metadata {
	all := m.tags()
	maps.Copy(all, tags)
	m.XMLName, m.Tags = xml.Name{}, nil
	for _, k := range slices.Sorted(maps.Keys(all)) {
		if all[k] != "" {
			m.Tags = append(m.Tags, tag{k, all[k]})
		}
	}
	return m
}

func (l *libvirt) find(ctx context.Context, id string) (*rpc, domain, error) {
	raw, err := hex.DecodeString(strings.ReplaceAll(id, "-", ""))
	if err != nil || len(raw) != 16 {
		return nil, domain{}, errNoInstance
	}
	c, err := l.connect(ctx)
	if err != nil {
		return nil, domain{}, err
	}
	x, err := c.call(ctx, procLookupByUUID, raw)
	if err != nil {
		return nil, domain{}, err
	}
	d := x.domain()
	return c, d, x.err
}

func (l *libvirt) get(ctx context.Context, id string) (Instance, error) {
	c, d, err := l.find(ctx, id)
	if err != nil {
		return Instance{}, err
	}
	return l.read(ctx, c, d, true)
}

func (l *libvirt) tag(ctx context.Context, id string, tags map[string]string) error {
	c, d, err := l.find(ctx, id)
	if err != nil {
		return err
	}
	about, err := describe(ctx, c, d)
	if err != nil {
		return err
	}
	text, _ := xml.Marshal(about.Metadata.Own.with(tags)) // cannot fail: it contains only strings
	const element, live, config = 2, 1, 2
	flags := config
	if d.number >= 0 {
		flags |= live
	}
	_, err = c.call(ctx, procSetMetadata, d.arg(), element, optional(text), optional("ringside"), optional(namespace), flags)
	l.mu.Lock()
	delete(l.described, d)
	l.mu.Unlock()
	return err
}

func (l *libvirt) do(ctx context.Context, v Verb, id string) error {
	c, d, err := l.find(ctx, id)
	if err == nil {
		err = followWithAutostart(ctx, c, d, v)
	}
	switch {
	case err != nil:
	case v == Delete:
		err = remove(ctx, c, d)
	case v == Reboot:
		_, err = c.call(ctx, procReboot, d.arg(), 0)
	case v == HardReboot:
		_, err = c.call(ctx, procReset, d.arg(), 0)
	case v == ForceStop:
		_, err = c.call(ctx, procDestroy, d.arg())
	case v == Stop:
		_, err = c.call(ctx, procShutdown, d.arg())
	case d.number >= 0: // paused, or already running
		_, err = c.call(ctx, procResume, d.arg())
	default:
		_, err = c.call(ctx, procCreate, d.arg())
	}
	if in, e := l.get(ctx, id); err != nil && e == nil && in.State == v.Goal() {
		return nil // libvirt's drivers use different codes for "already done"
	}
	return err
}

func (l *libvirt) history(context.Context, string) ([]Event, error) {
	return nil, &reason{Trouble: Unsupported, Why: "libvirt keeps no action history"}
}
