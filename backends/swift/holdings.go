package swift

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/url"
	"path"
	"strings"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/sanitize"
	"ringside/backends/ssh"
	"ringside/backends/swift/ring"
)

//go:embed holdings.py
var holdingsProgram string

// holdingsScript avoids the idle I/O class, in which a busy disk would never be read. It leaves the
// home directory, since Python imports from where it is.
const holdingsScript = `python=$(command -v python3 || command -v python2 || command -v python) || { echo "Python is not installed" >&2; exit 1; }
ionice -c2 -n7 -p $$ >/dev/null 2>&1
cd / && exec "$python" -BES -c "$1"`

const (
	defaultRingDir = "/etc/swift"
	maxHoldings    = 64 << 20 // bytes in one node's answer
)

var errNoSSH = errors.New("no SSH address")

// shell runs a script on a host of the fleet, and returns its answer.
type shell func(ctx context.Context, host string, s ssh.Script) ([]byte, error)

// UseSSH lets the clusters read their nodes' disks, and the rings of proxies without recon.
func (s *Set) UseSSH(pool *ssh.Pool) {
	for _, c := range s.clusters {
		c.shareRings(pool)
		c.shell = func(ctx context.Context, host string, script ssh.Script) ([]byte, error) {
			h, ok := pool.Host(host)
			if !ok {
				return nil, errNoSSH
			}

			marker, err := h.Marker(ctx)
			if err != nil {
				return nil, err
			}
			if conflict := marker.Conflict(h.Spec()); conflict != "" { // another machine's disks prove nothing
				return nil, errors.New("its " + conflict)
			}

			script.Sudo = h.Spec().SSH.Sudo
			return h.Answer(ctx, script)
		}
	}
}

// holdingsRequest is the input of holdings.py.
type holdingsRequest struct {
	Root       string               `json:"root"`
	RingDir    string               `json:"rings"`
	Disks      []string             `json:"disks"`
	Drained    []string             `json:"drained"`
	Partitions map[string]ring.Bits `json:"partitions"` // by directory; nil for all
	Cutoff     int64                `json:"cutoff"`     // later writes may be under way
	Seconds    int                  `json:"seconds"`
}

// holdings is the output of holdings.py.
type holdings struct {
	sums    map[string]string    // by ring
	arrived map[string]time.Time // by ring
	blind   string               // why no disk was read
	disks   map[string]*diskHoldings
}

type diskHoldings struct {
	failed string
	left   []string
	copies map[string][]partitionCopy // by directory
}

// partitionCopy is what one disk has of one partition.
type partitionCopy struct {
	part      int32
	all, old  amount
	fragments uint32 // a bit for each index; the libraries allow 32
}

// amount measures a copy by its suffix directories, and by the objects in a sample of them.
type amount struct{ suffixes, objects uint16 }

// dataDir returns the directory that a ring has on each disk: "objects-1".
func dataDir(r ring.Named) string {
	return string(r.Kind) + "s" + strings.TrimPrefix(r.Name, string(r.Kind))
}

// readHoldings needs a context with a deadline, which it passes on to the node.
func (c *Cluster) readHoldings(ctx context.Context, host string, request holdingsRequest) (*holdings, error) {
	if c.shell == nil {
		return nil, errNoSSH
	}

	deadline, _ := bound.Deadline(ctx)
	request.Seconds = max(0, int(time.Until(deadline).Seconds())) + 1
	request.RingDir = cmp.Or(request.RingDir, defaultRingDir)
	input, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}

	out, err := c.shell(ctx, host, ssh.Script{Name: "holdings", Text: holdingsScript, Args: []string{holdingsProgram}, Input: bytes.NewReader(input), Limit: maxHoldings})
	if err != nil {
		return nil, err
	}
	return parseHoldings(out, time.Now())
}

var errHoldings = errors.New("the list of its partitions is incomplete")

func parseHoldings(out []byte, now time.Time) (*holdings, error) {
	h := &holdings{sums: map[string]string{}, arrived: map[string]time.Time{}, disks: map[string]*diskHoldings{}}
	disk, dir := &diskHoldings{}, ""
	copies := make([]partitionCopy, 0, bytes.Count(out, []byte("\n"))) // since the last line of another kind

	for line := range bytes.Lines(out) {
		line = bytes.TrimSpace(line)
		if found, ok := parseCopy(line); ok && disk.copies != nil {
			copies = append(copies, found)
			continue
		}
		if len(copies) > 0 {
			disk.copies[dir], copies = copies, copies[len(copies):]
		}

		word, rest, _ := bytes.Cut(line, []byte(" "))
		switch string(word) {
		case "":
		case "end":
			return h, nil
		case "ring":
			var name, sum string
			var age uint32
			if _, err := fmt.Sscan(sanitize.Line(string(rest)), &name, &sum, &age); err == nil {
				h.sums[name], h.arrived[name] = sum, now.Add(-time.Duration(age)*time.Second)
			}
		case "blind":
			h.blind = sanitize.Line(string(rest))
		case "disk":
			disk = &diskHoldings{copies: map[string][]partitionCopy{}}
			h.disks[string(rest)] = disk
		case "data":
			dir = string(rest)
		case "left":
			disk.left = append(disk.left, sanitize.Line(string(rest)))
		case "failed":
			disk.failed = strings.ToLower(sanitize.Line(string(rest)))
		default:
			return nil, errHoldings
		}
	}
	return nil, errHoldings
}

// parseCopy does not allocate, since a cluster has millions of these lines.
func parseCopy(line []byte) (c partitionCopy, ok bool) {
	var fields [6]uint64
	at := 0
	for _, b := range line {
		switch {
		case b >= '0' && b <= '9':
			fields[at] = fields[at]*10 + uint64(b-'0')
		case b == ' ' && at < len(fields)-1:
			at++
		default:
			return c, false
		}
	}

	count := func(i int) uint16 { return uint16(min(fields[i], math.MaxUint16)) }
	c = partitionCopy{part: int32(min(fields[0], math.MaxInt32)), all: amount{count(1), count(2)}, old: amount{count(3), count(4)}, fragments: uint32(fields[5])}
	return c, at == len(fields)-1
}

// readRingsOverSSH stands in for recon, which Swift's stock proxy pipeline lacks.
func (p *proxy) readRingsOverSSH(ctx context.Context) {
	address, err := url.Parse(p.url)
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, max(glanceLimit, p.cluster.limit()))
	defer cancel()

	host := p.cluster.fleet.Addresses()[ring.Canonical(address.Hostname())]
	found, err := p.cluster.readHoldings(ctx, host, holdingsRequest{})
	if err != nil || len(found.sums) == 0 {
		return // the error of recon stands
	}

	p.cluster.compareSums(p.facts.RingMD5.Value, found.sums)
	p.facts.RingMD5 = Timed[map[string]string]{Value: found.sums, At: time.Now()}
	p.cluster.rings.hear(found.sums)
}

// parseRingDir returns the directory of the files in recon's answer to ringmd5.
func parseRingDir(b []byte) string {
	var files map[string]any
	_ = json.Unmarshal(b, &files) // parseRingMD5 reports the error
	for file := range files {
		return path.Dir(sanitize.Line(file))
	}
	return ""
}
