package swift

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"sync"

	"ringside/backends/base/safe"
)

// DiskAnswer is what a server says when it is asked for something on a disk. Recon cannot tell: it leaves
// out a file system that has shut down, and calls a working directory unmounted.
type DiskAnswer int

// Answers. The zero value means that the server was not asked, or has given none.
const (
	DiskServes  DiskAnswer = iota + 1
	DiskRefuses            // 507
)

// diskServer is a server that has a disk in its ring.
type diskServer struct {
	port int
	kind Kind
}

// missingNames do not exist, so that a HEAD of one reads a directory, and changes nothing.
var missingNames = map[Kind]string{Account: "ringside-probe", Container: "ringside-probe/probe", Object: "ringside-probe/probe/probe"}

// askDisks asks about each disk that recon does not show to be mounted. A healthy node has none.
func (n *node) askDisks(ctx context.Context, p *place) {
	var doubted []string
	for _, name := range n.facts.Directories.Value.Names {
		if _, isInRings := p.disks[name]; isInRings && n.facts.doubtsDisk(name) {
			doubted = append(doubted, name)
		}
	}

	var mu sync.Mutex
	var answers map[string]DiskAnswer
	safe.Each(n.cluster.Name()+" disk", doubted, mostAsked, func(_ int, name string) {
		answer := n.askDisk(ctx, p, name)
		mu.Lock()
		defer mu.Unlock()
		answers = cloneOrMake(answers)
		answers[name] = answer
	})
	n.facts.Disks = answers
}

func (f *Node) doubtsDisk(name string) bool {
	if timedOut(f.Usage.Err) || timedOut(f.Unmounted.Err) { // the question would hang too
		return false
	}
	isUnmounted := slices.Contains(f.Unmounted.Value, Mount{Device: name})
	i := slices.IndexFunc(f.Usage.Value, func(u Usage) bool { return u.Device == name })
	if i < 0 || f.Usage.Err != nil {
		return isUnmounted || IsKnown(f.Usage) || f.Usage.Err != nil
	}
	return isUnmounted || (!f.Usage.Value[i].Mounted && f.Usage.Value[i].Fault == "")
}

func (n *node) askDisk(ctx context.Context, p *place, name string) DiskAnswer {
	header := http.Header{"Connection": {"close"}} // Swift 2.30 may send a stray chunk after its answer to HEAD
	for _, server := range p.disks[name] {
		if n.server(server.port).Up.Err != nil {
			continue
		}
		at := p.url(server.port, url.PathEscape(name)+"/0/"+missingNames[server.kind])
		switch a, err := requestWith(ctx, n.cluster.storage, http.MethodHead, at, header, n.cluster.limit()); {
		case err != nil:
			return 0
		case a.code == http.StatusNotFound:
			return DiskServes
		case a.code == http.StatusInsufficientStorage:
			return DiskRefuses
		}
	}
	return 0
}

// applyAnswer corrects the state that recon has given a disk.
func (d *DeviceView) applyAnswer(state DeviceState, why string) (DeviceState, string) {
	answer, wasAsked := d.Node.Facts.Disks[d.Name]
	wasMounted := d.Usage != nil && (d.Usage.Mounted || d.Usage.WasMounted)
	isLeftOut := d.Usage == nil && d.Node.Facts.Usage.Err == nil

	switch {
	case !wasAsked, state == Faulty:
	case state == Unmounted && answer == DiskServes && wasMounted:
		return Unmounted, "nothing is mounted there any more, so Swift writes to the disk below the directory"
	case state == Unmounted && answer == DiskServes:
		d.IsDirectory = true
		return DeviceOK, ""
	case state == Unmounted:
	case answer == DiskRefuses:
		return Faulty, "its server answers 507 for it, and recon has no usage: its file system may have shut down"
	case answer == 0 && isLeftOut:
		return NotKnown, "recon has no usage for it, and its server does not say whether it works"
	}
	return state, why
}
