package survey

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// maxPorts limits how many MAC addresses are kept.
const maxPorts = 64

// parse reads the output of facts.sh; ok is false unless it is complete. Anything that a
// login script printed before it is skipped.
func parse(out string, units []fleet.Unit) (f *Facts, ok bool) {
	_, out, _ = strings.Cut(out, "ringside:1\n")
	out, _, ok = strings.Cut(out, "\nend:\n")
	out, carried, _ := strings.Cut(out, "\ncarries:")
	out, df, _ := strings.Cut(out, "\ndf:blocks\n")
	out, mounts, _ := strings.Cut(out, "\nmounts:")
	parts := strings.Split(out, "\nunit:")
	host := fields(parts[0])
	f = &Facts{Kernel: host.one("proc/sys/kernel/osrelease"), Uptime: seconds(host.one("proc/uptime")),
		Marker:           fleet.Marker(short(strings.Join(strings.Fields(strings.Join(host["etc/ringside/marker"], " ")), " "))),
		markerUnreadable: host.one("marker") != "",
		Bonds:            bonds(host), Shares: shares(host["proc/mounts"])}
	f.UUID, f.BootID = host.one("sys/class/dmi/id/product_uuid"), host.one("proc/sys/kernel/random/boot_id")
	for _, mac := range host["mac"][:min(len(host["mac"]), maxPorts)] {
		f.MACs = append(f.MACs, short(mac))
	}
	f.Installed = short(newestKernel(host["installed"], f.Kernel))
	f.MayNeedReboot = host["silent-packages"] != nil
	f.rebootAsked, f.rebootFor = host["reboot"] != nil, host.one("reboot")
	if len(parts) != 1+len(units) {
		return nil, false
	}
	for i, spec := range units {
		f.Units = append(f.Units, unit(spec, fields(parts[1+i])))
	}

	printed, mounted := fields(mounts), indexMounts(host["proc/mounts"])
	f.mountFaults = findMountFaults(printed, mounted)
	f.Disks = disks(df, findImages(mounted, f.mountFaults))
	f.disksUnread = printed["disks"] != nil

	f.Carried = parseCarried(carried, host)
	f.Counters = parseCounters(host)
	f.markListed(units)
	return f, ok
}

// values holds the "key:value" lines of the output, by key.
type values map[string][]string

func fields(text string) values {
	v := values{}
	for line := range strings.SplitSeq(text, "\n") {
		if key, value, ok := strings.Cut(line, ":"); ok {
			v[key] = append(v[key], value)
		}
	}
	return v
}

func (v values) one(key string) string {
	if len(v[key]) == 0 {
		return ""
	}
	return short(v[key][0])
}

// short makes a value safe to display.
func short(text string) string {
	text = strings.TrimSpace(sanitize.Line(text))
	return strings.Clone(strings.ToValidUTF8(text[:min(len(text), 512)], "")) // or it would keep the whole output in memory
}

// seconds parses the first field of /proc/uptime.
func seconds(text string) time.Duration {
	first, _, _ := strings.Cut(text, " ")
	d, _ := time.ParseDuration(first + "s")
	return d
}

func bonds(host values) (out []Bond) {
	const net = "sys/class/net/"
	for key := range host {
		dir, ok := strings.CutSuffix(key, "/bonding/mode")
		if !ok {
			continue
		}
		mode, _, _ := strings.Cut(host.one(key), " ")
		b := Bond{Name: short(strings.TrimPrefix(dir, net)), Mode: mode, Active: host.one(dir + "/bonding/active_slave")}
		for _, name := range slices.Sorted(strings.FieldsSeq(host.one(dir + "/bonding/slaves"))) {
			failures, _ := strconv.Atoi(host.one(net + name + "/bonding_slave/link_failure_count"))
			b.Legs = append(b.Legs, Leg{name, host.one(net+name+"/bonding_slave/mii_status") == "up", failures})
		}
		if len(b.Legs) > 0 { // loading the module creates an unused bond0
			out = append(out, b)
		}
	}
	slices.SortStableFunc(out, func(a, b Bond) int { return strings.Compare(a.Name, b.Name) })
	return out
}

var (
	dfLine = lazyregexp.New(`^(.+?) +(\d+) +\d+ +-?\d+ +(\d+)% +(/.*)$`)
	// notDisks matches mounts that cannot fill up, or that only mirror another mount.
	notDisks = lazyregexp.New(`^/(proc|sys|dev)(/|$)|^/var/lib/(docker|containers|kubelet)/.+/|^/run/(containerd|docker|credentials)/`)
)

// disks parses the two df tables, and skips the images.
func disks(df string, images map[string]bool) (out []Disk) {
	at, inodes := map[string]int{}, false
	for line := range strings.SplitSeq(df, "\n") {
		inodes = inodes || line == "df:inodes"
		m := dfLine.FindStringSubmatch(line)
		if m == nil || images[short(m[4])] || notDisks.MatchString(m[4]) {
			continue
		}
		blocks, _ := strconv.ParseInt(m[2], 10, 53)
		percent, _ := strconv.Atoi(m[3])
		switch i, known := at[m[4]]; {
		case inodes && known:
			out[i].Inodes = percent
		case !inodes && !known && blocks > 0:
			at[m[4]] = len(out)
			out = append(out, Disk{Mount: short(m[4]), Device: short(m[1]), Size: blocks << 10, Used: percent})
		}
	}
	slices.SortStableFunc(out, func(a, b Disk) int { return b.Full() - a.Full() })
	return out
}

var networkTypes = lazyregexp.New(`^(nfs4?|cifs|smb3|ceph|lustre|beegfs|gpfs|glusterfs|fuse\.(glusterfs|sshfs|ceph-fuse|s3fs|rclone))$`)

// shares returns the network mounts, which df leaves out. Those of autofs come and go.
func shares(mounts []string) (out []string) {
	var onDemand []string
	for _, line := range mounts {
		f := strings.Fields(line)
		if len(f) < 3 {
			continue
		}
		at := short(strings.ReplaceAll(f[1], `\040`, " "))
		under := func(dir string) bool { return strings.HasPrefix(at+"/", dir+"/") }
		switch {
		case f[2] == "autofs":
			onDemand = append(onDemand, at)
		case networkTypes.MatchString(f[2]) && !notDisks.MatchString(at) && !slices.ContainsFunc(onDemand, under):
			out = append(out, at)
		}
	}
	return out
}
