package cloud

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"html"
	"io"
	"net"
	"regexp"
	"slices"
	"strings"
	"time"
)

const baseImage, poolPath = "debian-13.qcow2", "/var/lib/libvirt/images/"

// virError is libvirt's error: a code and a message.
type virError struct {
	code    int
	message string
}

func (c *Cloud) accept() {
	for {
		conn, err := c.listener.Accept()
		if err != nil {
			return
		}
		ended := make(chan struct{})
		c.spawn(func() { c.serveLibvirt(conn); close(ended) })
		c.spawn(func() {
			select {
			case <-c.closed:
			case <-ended:
			}
			conn.Close()
		})
	}
}

// serveLibvirt handles the calls on one connection. The procedure and error numbers come
// from libvirt's remote_protocol.x and virterror.h.
func (c *Cloud) serveLibvirt(conn net.Conn) {
	for {
		head := make([]byte, 28)
		if _, err := io.ReadFull(conn, head); err != nil {
			return
		}
		h := &args{head}
		size, _, _, proc, kind, serial, status := h.int(), h.int(), h.int(), h.int(), h.int(), h.int(), h.int()
		body := make([]byte, min(max(size-28, 0), 1<<20))
		if _, err := io.ReadFull(conn, body); err != nil {
			return
		}
		var answer []byte
		if kind == 0 {
			c.enter(fmt.Sprint("procedure ", proc))
			var fault *virError
			if answer, fault = c.libvirt(proc, &args{body}); fault != nil {
				answer, status = pack(fault.code, 0, 1, fault.message), 1
			}
			c.mu.Unlock()
			kind = 1
		} else if status == 2 { // only the end of a stream needs a reply, not its data
			continue
		}
		conn.Write(pack(28+len(answer), 0x20008086, 1, proc, kind, serial, status, answer))
	}
}

func (c *Cloud) libvirt(proc int, a *args) ([]byte, *virError) {
	if c.faults.ReadOnly && slices.Contains([]int{9, 11, 12, 27, 33, 93, 94, 231, 264}, proc) {
		return nil, &virError{29, "operation forbidden: read only access"}
	}
	var m *machine
	switch proc {
	case 1, 208: // open, upload
		return nil, nil
	case 7: // capabilities
		kinds := `<domain type="qemu"/>`
		if !c.opts.Emulates {
			kinds += `<domain type="kvm"/>`
		}
		return pack(`<capabilities><guest><arch name="x86_64">` + kinds + `</arch></guest></capabilities>`), nil
	case 66: // authentication: none
		return pack(1, 0), nil
	case 97: // by path; the pool keeps no descriptions
		return nil, &virError{50, "Storage volume not found"}
	case 84, 93, 94, 95, 98, 100:
		return c.storage(proc, a)
	case 273: // list all domains; none is paused
		_, flags := a.int(), a.int()
		var list []byte
		page, _ := c.page("", -1, func(m *machine) bool { return m.state != deleted && flags == 0 })
		for _, m := range page {
			list = append(list, m.domain()...)
		}
		return pack(len(page), list, len(page)), nil
	case 11:
		return c.define(a.string()), nil
	case 23: // by name
		name := a.string()
		if page, _ := c.page("", 1, func(m *machine) bool { return m.state != deleted && m.Name == name }); page != nil {
			m = page[0]
		}
	case 24:
		m = c.find(uuid(a.take(16)))
	default:
		a.string()
		m = c.find(uuid(a.take(16)))
		a.int()
	}
	if m == nil || m.state == deleted {
		return nil, &virError{42, "Domain not found"}
	}
	switch proc {
	case 23, 24:
		return m.domain(), nil
	case 14:
		return pack(m.xml()), nil
	case 212:
		return pack(map[bool]int{true: 1, false: 5}[m.state == running], 0), nil
	case 29:
		m.autostart = a.int() == 1
	case 353:
		if c.faults.Booting > 0 {
			return pack(0), nil
		}
		return pack(1, "vnet0", 0, 1, 0, m.Address, 24), nil
	case 264:
		a.take(8)
		m.metadata = strings.Replace(a.string(), "<instance", `<instance xmlns="urn:ringside:instance"`, 1)
	case 12: // destroy
		m.state, m.task = stopped, ""
	case 231: // undefine
		m.state, m.task = deleted, ""
	default:
		if proc == 33 && c.faults.Booting > 0 {
			c.faults.Booting--
			return nil, nil
		}
		if task := map[int]string{9: "start", 27: "reboot", 245: "reboot", 33: "stop"}[proc]; m.task != task && !c.begin(m, task) || task == "" {
			return nil, &virError{55, "Requested operation is not valid: domain is " + m.state}
		}
	}
	return nil, nil
}

var definition = regexp.MustCompile(`(?s)<name>(.*?)</name>(?:.*<metadata>(.*)</metadata>.*<vcpu>(\d+).*<memory unit="(.)iB">(\d+))?`)
var diskSource = regexp.MustCompile(`<source file="` + poolPath + `(.*?)"`)

func (c *Cloud) define(text string) []byte {
	parts := append(definition.FindStringSubmatch(text), make([]string, 6)...)
	m := c.launch(Machine{Name: html.UnescapeString(parts[1]), Size: parts[3] + "c-" + parts[5] + strings.ToLower(parts[4])}, "")
	m.state, m.metadata, m.disks = stopped, parts[2], nil
	m.emulated = strings.HasPrefix(text, `<domain type="qemu">`)
	for _, disk := range diskSource.FindAllStringSubmatch(text, -1) {
		m.disks = append(m.disks, html.UnescapeString(disk[1]))
	}
	return m.domain()
}

// storage serves the only storage pool.
func (c *Cloud) storage(proc int, a *args) ([]byte, *virError) {
	pool := a.string()
	switch {
	case pool != "default":
		return nil, &virError{49, "Storage pool not found: " + pool}
	case proc == 84:
		return pack(pool, make([]byte, 16)), nil
	case proc == 93 || proc == 95:
		a.take(16)
	}
	name := a.string()
	if parts := definition.FindStringSubmatch(name); proc == 93 && parts != nil {
		name = html.UnescapeString(parts[1])
		c.volumes[name] = true
	}
	if !c.volumes[name] {
		return nil, &virError{50, "Storage volume not found: " + name}
	}
	if proc == 94 {
		delete(c.volumes, name)
	}
	return map[int][]byte{93: pack(pool, name, name), 95: pack(pool, name, name), 98: pack(0, 5, 0, 0, 0), 100: pack(poolPath + name)}[proc], nil
}

func (m *machine) domain() []byte {
	id, _ := hex.DecodeString(strings.ReplaceAll(m.id, "-", ""))
	if m.state != running {
		return pack(m.Name, id, -1)
	}
	return pack(m.Name, id, m.boot)
}

func (m *machine) xml() string {
	var cpus, memory int
	var unit rune
	fmt.Sscanf(m.Size, "%dc-%d%c", &cpus, &memory, &unit)
	if unit == 'g' {
		memory <<= 10
	}
	if m.metadata == "" {
		m.metadata = `<instance xmlns="urn:ringside:instance" created="` + m.created.UTC().Format(time.RFC3339) + `">`
		for k, v := range m.Tags {
			m.metadata += `<tag key="` + html.EscapeString(k) + `">` + html.EscapeString(v) + "</tag>"
		}
		m.metadata += "</instance>"
	}
	devices := ""
	if m.Log != "" {
		devices = `<serial type="pty"><log file="` + html.EscapeString(m.Log) + `"/></serial>`
	}
	for _, d := range m.disks {
		devices += `<disk type="file" device="disk"><source file="` + poolPath + html.EscapeString(d) + `"/></disk>`
	}
	kind := "kvm"
	if m.emulated {
		kind = "qemu"
	}
	return fmt.Sprintf(`<domain type="%s"><name>%s</name><metadata>%s</metadata><memory unit="KiB">%d</memory><vcpu>%d</vcpu><devices>%s</devices></domain>`,
		kind, html.EscapeString(m.Name), m.metadata, memory<<10, cpus, devices)
}

// pack writes ints, strings and raw bytes as XDR.
func pack(values ...any) (b []byte) {
	for _, v := range values {
		switch v := v.(type) {
		case int:
			b = binary.BigEndian.AppendUint32(b, uint32(v))
		case string:
			b = slices.Concat(b, pack(len(v)), []byte(v), make([]byte, -len(v)&3))
		case []byte:
			b = append(b, v...)
		}
	}
	return b
}

// args reads XDR. Reads past the end return zeros.
type args struct{ rest []byte }

func (a *args) take(n int) []byte {
	b := make([]byte, n)
	a.rest = a.rest[copy(b, a.rest):]
	return b
}

func (a *args) int() int { return int(int32(binary.BigEndian.Uint32(a.take(4)))) }

func (a *args) string() string {
	return string(bytes.TrimRight(a.take(min(max(a.int()+3, 0)&^3, 1<<20)), "\x00"))
}
