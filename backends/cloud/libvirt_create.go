package cloud

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/xml"
	"fmt"
	"html"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/fleet"
)

// kvmSize returns a name for a domain's size, since libvirt has no flavors: "2c-4g",
// "1c-512m".
func kvmSize(cpus int, mib int64) string {
	if mib%1024 == 0 {
		return fmt.Sprintf("%dc-%dg", cpus, mib/1024)
	}
	return fmt.Sprintf("%dc-%dm", cpus, mib)
}

const (
	volumeXML  = `<volume><name>%s</name><capacity>%d</capacity><target><format type="%s"/></target>%s</volume>`
	backingXML = `<backingStore><path>%s</path><format type="qcow2"/></backingStore>`
	diskXML    = `<disk type="file" device="disk"><driver name="qemu" type="%s"/><source file="%s"/><target dev="%s" bus="virtio"/></disk>`
	domainXML  = `<domain type="%s"><name>%s</name><metadata>%s</metadata><vcpu>%s</vcpu><memory unit="%s">%s</memory>
<os><type>hvm</type></os><features><acpi/></features>%s
<devices>%s<interface type="network"><source network="%s"/><model type="virtio"/></interface><console type="pty">%s</console></devices></domain>`
)

// create defines and starts a domain. Its disk is a copy-on-write layer over the image, and
// its user data is on a second disk. Both are in the image's pool.
func (l *libvirt) create(ctx context.Context, r Request) (id string, err error) {
	size := fleet.KVMSize.FindStringSubmatch(r.Size)
	poolName, imageName, ok := strings.Cut(r.Image, "/")
	if size == nil || !ok || len(r.UserData) > 64<<10 {
		return "", &reason{Trouble: Rejected, Why: "KVM needs a size such as 2c-4g, an image such as default/debian.qcow2, and at most 64 KB of user data"}
	}
	c, err := l.connect(ctx)
	if err != nil {
		return "", err
	}
	kind, err := l.chooseDomainType(ctx, c)
	if err != nil {
		return "", err
	}
	pool, image, err := findVolume(ctx, c, poolName, imageName)
	if err != nil {
		return "", err
	}
	info, err := c.call(ctx, procVolGetInfo, image)
	if err != nil {
		return "", err
	}
	base, err := c.call(ctx, procVolGetPath, image)
	if err != nil {
		return "", err
	}
	own, disks, esc := metadata{Created: time.Now().UTC().Format(time.RFC3339)}.with(r.Tags), "", html.EscapeString
	defer func() {
		if id == "" && !is(err, Silent) && !is(err, Unreachable) { // no domain uses these volumes
			_ = removeVolumes(ctx, c, own.Volumes)
		}
	}()
	add := func(format, device string, capacity uint64, backing string, content []byte) error {
		// Each attempt uses a new name, so that no existing volume is ever reused.
		name := fmt.Sprintf("%s-%s-%s.%s", r.Name, strconv.FormatInt(time.Now().UnixMilli(), 36), device, format)
		made, err := c.call(ctx, procVolCreateXML, pool, fmt.Sprintf(volumeXML, esc(name), capacity, format, backing), 0)
		if err != nil {
			return err
		}
		own.Volumes = append(own.Volumes, volume{Pool: poolName, Name: name})
		x, err := c.call(ctx, procVolGetPath, made.rest)
		if err != nil {
			return err
		}
		path := x.string()
		own.Volumes[len(own.Volumes)-1].Path, disks = path, disks+fmt.Sprintf(diskXML, format, esc(path), device)
		if content != nil {
			_, err = c.upload(ctx, bytes.NewReader(content), procVolUpload, made.rest, uint64(0), capacity, 0)
		}
		return err
	}
	err = add("qcow2", "vda", binary.BigEndian.Uint64(info.take(12)[4:]), fmt.Sprintf(backingXML, esc(base.string())), nil)
	if err == nil && r.UserData != "" {
		seed := seedImage(fmt.Sprintf("instance-id: %q\nlocal-hostname: %[1]q\n", r.Name), r.UserData)
		err = add("raw", "vdb", uint64(len(seed)), "", seed)
	}
	if err != nil {
		return "", err
	}
	text, _ := xml.Marshal(own) // cannot fail: it contains only strings
	// libvirt requires a prefix on the element.
	element := strings.NewReplacer("<instance", `<ringside:instance xmlns:ringside="`+namespace+`"`, "</instance", "</ringside:instance").Replace(string(text))
	cpu, log := `<cpu mode="host-model"/>`, ""
	if kind == emulated {
		cpu = ""
	}
	if !strings.Contains(l.spec.Libvirt, "/session") { // a per-user daemon cannot write there
		log = `<log file="/var/log/libvirt/qemu/` + esc(r.Name) + `-console.log"/>`
	}
	x, err := c.call(ctx, procDefineXML, fmt.Sprintf(domainXML, kind, esc(r.Name), element, size[1], strings.ToUpper(size[3])+"iB", size[2], cpu, disks, esc(cmp.Or(r.Network, "default")), log))
	if err != nil {
		return "", err
	}
	d := x.domain()
	if _, err = c.call(ctx, procSetAutostart, d.arg(), 1); err == nil {
		_, err = c.call(ctx, procCreate, d.arg())
	}
	return d.id(), err
}

// emulated is the type of a domain that runs without KVM.
const emulated = "qemu"

// chooseDomainType returns kvm if the host has it.
func (l *libvirt) chooseDomainType(ctx context.Context, c *rpc) (string, error) {
	if strings.HasPrefix(l.spec.Libvirt, "test:") {
		return "test", nil
	}
	x, err := c.call(ctx, procCapabilities)
	if err != nil {
		return "", err
	}

	var capabilities struct {
		Domains []struct {
			Type string `xml:"type,attr"`
		} `xml:"guest>arch>domain"`
	}
	if err := xml.Unmarshal([]byte(x.string()), &capabilities); err != nil {
		return "", err
	}
	for _, d := range capabilities.Domains {
		if d.Type == "kvm" {
			return d.Type, nil
		}
	}
	return emulated, nil
}

// DescribeEmulation returns a sentence if new instances would be emulated. If that is unknown, it returns "" too, and
// creating one reports the error.
func (c *Client) DescribeEmulation(ctx context.Context) string {
	l, isKVM := c.driver.(*libvirt)
	if !isKVM {
		return ""
	}

	var kind string
	_ = c.call(ctx, "read the capabilities", func(ctx context.Context) error {
		conn, err := l.connect(ctx)
		if err == nil {
			kind, err = l.chooseDomainType(ctx, conn)
		}
		return err
	})
	if kind != emulated {
		return ""
	}
	return c.Spec.Name + " has no KVM, so new instances are emulated, which is many times slower"
}

// findVolume returns libvirt's handles for a pool and one of its volumes.
func findVolume(ctx context.Context, c *rpc, poolName, name string) (pool, vol []byte, err error) {
	p, err := c.call(ctx, procPoolLookup, poolName)
	if err != nil {
		return nil, nil, err
	}
	v, err := c.call(ctx, procVolLookup, p.rest, name)
	if err != nil {
		return nil, nil, err
	}
	return p.rest, v.rest, nil
}

func removeVolumes(ctx context.Context, c *rpc, volumes []volume) error {
	for _, v := range volumes {
		_, vol, err := findVolume(ctx, c, v.Pool, v.Name)
		if err == nil {
			_, err = c.call(ctx, procVolDelete, vol, 0)
		}
		if err != nil && !is(err, noVolume) {
			return err
		}
	}
	return nil
}

// seedImage returns an ISO 9660 image with the label and the two files that cloud-init's
// NoCloud source looks for.
func seedImage(metaData, userData string) []byte {
	const sector, descriptor, pathTables, root, first = 2048, 16, 18, 20, 21
	le, be := binary.LittleEndian, binary.BigEndian
	both := func(n int) []byte { return be.AppendUint32(le.AppendUint32(nil, uint32(n)), uint32(n)) }
	record := func(name string, at, size int, flags byte) []byte {
		r := slices.Concat([]byte{0, 0}, both(at), both(size), []byte{70, 1, 1, 0, 0, 0, 0, flags, 0, 0, 1, 0, 0, 1, byte(len(name))}, []byte(name), make([]byte, 1-len(name)%2))
		r[0] = byte(len(r))
		return r
	}
	second := first + len(metaData)/sector + 1
	sectors := second + len(userData)/sector + 16 // padding, because readers may read ahead
	image := make([]byte, sectors*sector)
	put := func(at, offset int, parts ...[]byte) { copy(image[at*sector+offset:], slices.Concat(parts...)) }
	put(descriptor, 0, []byte("\x01CD001\x01\x00"), fmt.Appendf(nil, "%32s%-32s", "", "CIDATA"))
	put(descriptor, 80, both(sectors))
	put(descriptor, 120, []byte{1, 0, 0, 1, 1, 0, 0, 1, 0, 8, 8, 0}, both(10), []byte{pathTables, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, pathTables + 1, 0, 0, 0, 0}, record("\x00", root, sector, 2))
	put(descriptor, 881, []byte{1})
	put(descriptor+1, 0, []byte("\xffCD001\x01"))
	put(pathTables, 0, []byte{1, 0, root, 0, 0, 0, 1, 0})
	put(pathTables+1, 0, []byte{1, 0, 0, 0, 0, root, 0, 1})
	put(root, 0, record("\x00", root, sector, 2), record("\x01", root, sector, 2), record("meta-data.;1", first, len(metaData), 0), record("user-data.;1", second, len(userData), 0))
	put(first, 0, []byte(metaData))
	put(second, 0, []byte(userData))
	return image
}
