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
	"path"
	"slices"
	"strconv"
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
	Root      string           `json:"root"`
	RingDir   string           `json:"rings"`
	Preferred string           `json:"preferred"` // instead of RingDir, if it exists
	Search    []string         `json:"search"`    // sampled partitions to search for damage: "d1/objects/7"
	Disks     []string         `json:"disks"`
	Drained   []string         `json:"drained"`
	List      []string         `json:"list"`    // directories whose partitions to list
	Sample    map[string][]int `json:"sample"`  // partitions, by directory
	Cutoffs   map[string]int64 `json:"cutoffs"` // by directory: later writes do not fill a sample
	Size      int              `json:"size"`    // of a sample
	Address   string           `json:"address"` // with Ports: the servers to try from the node itself
	Ports     []int            `json:"ports"`
	Seconds   int              `json:"seconds"`
}

// holdings is the output of holdings.py.
type holdings struct {
	sums        map[string]string      // by ring
	arrived     map[string]time.Time   // by ring
	reclaimAges map[Kind]time.Duration // of the servers whose settings were read
	conf        string                 // MD5 of swift.conf; "" if it was not read
	isServing   bool                   // a server has answered on one of the Ports
	blind       string                 // why no disk was read
	disks       map[string]*diskHoldings
}

// failureOf says why a disk was not read, or returns "".
func (h *holdings) failureOf(disk string) string {
	if d := h.disks[disk]; d != nil {
		return d.failed
	}
	return cmp.Or(h.blind, "no report")
}

type diskHoldings struct {
	failed     string
	fileSystem string // its identity
	left       []string
	access     diskAccess
	listed     map[string][]int                    // partitions, by directory
	samples    map[string]map[int]*partitionSample // by directory and partition
}

type diskAccess struct {
	used               bool // Swift has written to it
	readOnly, rootOnly bool
}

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
	request.Size = SampleSize
	request.RingDir = cmp.Or(request.RingDir, defaultRingDir)
	request.Preferred = c.spec.RingDir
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

var errHoldings = errors.New("the node's answer with the list of its partitions was cut off or invalid")

func parseHoldings(out []byte, now time.Time) (*holdings, error) {
	h := &holdings{sums: map[string]string{}, arrived: map[string]time.Time{}, reclaimAges: map[Kind]time.Duration{}, disks: map[string]*diskHoldings{}}
	var disk *diskHoldings

	for line := range strings.Lines(string(out)) {
		switch word, rest, _ := strings.Cut(strings.TrimSpace(line), " "); word {
		case "":
		case "end":
			return h, nil
		case "ring":
			var name, sum string
			var age uint32
			if _, err := fmt.Sscan(sanitize.Line(rest), &name, &sum, &age); err == nil {
				h.sums[name], h.arrived[name] = sum, now.Add(-time.Duration(age)*time.Second)
			}
		case "reclaim":
			var kind Kind
			var seconds uint32
			if _, err := fmt.Sscan(rest, &kind, &seconds); err == nil && slices.Contains(Kinds, kind) {
				h.reclaimAges[kind] = time.Duration(seconds) * time.Second
			}
		case "conf":
			h.conf = sanitize.Line(rest)
		case "serving":
			h.isServing = true
		case "blind":
			h.blind = sanitize.Line(rest)
		case "disk":
			disk = &diskHoldings{listed: map[string][]int{}, samples: map[string]map[int]*partitionSample{}}
			h.disks[rest] = disk
		default:
			if disk == nil || !disk.parseLine(word, rest) {
				return nil, errHoldings
			}
		}
	}
	return nil, errHoldings
}

func (d *diskHoldings) parseLine(word, rest string) (ok bool) {
	switch word {
	case "used":
		d.access.used = true
	case "read-only":
		d.access.readOnly = true
	case "root-only":
		d.access.rootOnly = true
	case "file-system":
		d.fileSystem = sanitize.Line(rest)
	case "left":
		d.left = append(d.left, sanitize.Line(rest))
	case "failed":
		d.failed = cmp.Or(strings.ToLower(sanitize.Line(rest)), "failed")
	case "list":
		dir, parts, ok := parseNumbers(rest)
		d.listed[dir] = make([]int, len(parts))
		for i, part := range parts {
			d.listed[dir][i] = int(min(part, math.MaxInt32))
		}
		return ok
	case "damaged":
		return d.parseDamage(sanitize.Line(rest))
	case "sample":
		return d.parseSample(rest)
	default:
		return false
	}
	return true
}

func (d *diskHoldings) parseSample(text string) (ok bool) {
	dir, numbers, ok := parseNumbers(text)
	if !ok || len(numbers)%3 != 2 {
		return false
	}

	s := &partitionSample{floor: numbers[1]}
	for file := range slices.Chunk(numbers[2:], 3) {
		s.files = append(s.files, objectFile{name: file[0], written: int64(file[1]), fragments: uint32(file[2])})
	}
	if d.samples[dir] == nil {
		d.samples[dir] = map[int]*partitionSample{}
	}
	d.samples[dir][int(numbers[0])] = s
	return true
}

// parseNumbers parses a directory's name and the numbers that follow it.
func parseNumbers(text string) (dir string, numbers []uint64, ok bool) {
	dir, text, _ = strings.Cut(text, " ")
	for field := range strings.FieldsSeq(text) {
		n, err := strconv.ParseUint(field, 10, 63)
		if err != nil {
			return dir, nil, false
		}
		numbers = append(numbers, n)
	}
	return dir, numbers, true
}

// readRingsOverSSH stands in for recon, which Swift's stock proxy pipeline lacks.
func (p *proxy) readRingsOverSSH(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, max(glanceLimit, p.cluster.limit()))
	defer cancel()

	found, err := p.cluster.readHoldings(ctx, p.cluster.findProxyHost(p.url), holdingsRequest{})
	p.facts.SSHFailure = ""
	if err != nil && !errors.Is(err, errNoSSH) {
		p.facts.SSHFailure = why(err)
	}
	if err != nil || len(found.sums) == 0 {
		return // the error of recon stands
	}

	if found.conf != "" {
		p.facts.SwiftConf = Timed[string]{Value: found.conf, At: time.Now()}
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
