package bmc

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"time"
	"unique"

	"ringside/backends/base/ownfile"
	"ringside/backends/base/records"
	masking "ringside/backends/base/secrets"
	"ringside/backends/bmc/bmcstate"
)

// A record's file has two JSON values. A poll needs only the first, which is short.
type (
	storedHead struct {
		Condition *bmcstate.Condition `json:"condition"`
		Judged    string              `json:"judged"`
	}
	storedRecord struct {
		record
		Parts []storedPart `json:"parts"`
	}
	storedPart struct {
		Part
		Slot slot `json:"slot"`
	}
)

// KeepRecords sets the state directory for pinned certificates, the health of parts and refused logins.
// Call it before first use.
func (s *Set) KeepRecords(dir string) {
	for _, c := range s.controllers {
		c.stateDir = dir
	}
}

// stateFile returns "" if there is no state directory. Fleets may share names or addresses, so it has both.
func (c *Controller) stateFile(folder, suffix string) string {
	if c.stateDir == "" {
		return ""
	}
	const longestName = 100
	name := fmt.Sprintf("%.*s-%.6x%s", longestName, url.QueryEscape(c.host.Name), sha256.Sum256([]byte(c.RelayName())), suffix)
	return filepath.Join(c.stateDir, folder, name)
}

func (c *Controller) recordFile() string { return c.stateFile("bmc-parts", ".jsonl") }

// decodeFile reads a file's first JSON values, and reports whether it has them.
func decodeFile(path string, values ...any) bool {
	text, err := ownfile.Read(path)
	if err != nil {
		return false
	}

	decoder := json.NewDecoder(bytes.NewReader(text))
	return !slices.ContainsFunc(values, func(v any) bool { return decoder.Decode(v) != nil })
}

// loadRecord takes a damaged file for an empty one. The timeline still has the host's open faults.
func (c *Controller) loadRecord() record {
	if unsaved := c.unsaved.Load(); unsaved != nil {
		return *unsaved
	}

	var stored storedRecord
	if !decodeFile(c.recordFile(), new(struct{}), &stored) {
		return record{}
	}
	r := stored.record
	for _, p := range stored.Parts {
		p.slot = p.Slot
		r.Parts = append(r.Parts, p.Part)
	}
	return r
}

func saveRecord(path string, r record, summary *bmcstate.Condition) error {
	if path == "" {
		return errors.New("there is no state directory")
	}
	stored := storedRecord{record: r}
	for _, p := range r.Parts {
		stored.Parts = append(stored.Parts, storedPart{p, p.slot})
	}

	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	if err := errors.Join(encoder.Encode(storedHead{summary, summary.Judged.Value()}), encoder.Encode(stored)); err != nil {
		return err
	}
	return records.Save(path, records.Text(text.String()))
}

// maskSecrets keeps a BMC that echoes the password from getting it into the file.
func (n *reading) maskSecrets() {
	n.unread = masking.Mask(n.unread)
	for i := range n.parts {
		p := &n.parts[i]
		for _, text := range []*string{&p.Name, &p.Model, &p.Serial, &p.Firmware, &p.Detail, &p.slot.Alias, &p.slot.Listed} {
			*text = masking.Mask(*text)
		}
	}
}

// changeRecord takes turns with other processes. If the record cannot be saved, this one keeps it in memory.
func (c *Controller) changeRecord(change func(record) record) error {
	path := c.recordFile()
	defer lockFile(path)()
	c.recording.Lock()
	defer c.recording.Unlock()

	r := change(c.loadRecord())
	summary := r.summarise()
	c.unsaved.Store(&r)
	err := saveRecord(path, r, summary)
	if err == nil {
		c.unsaved.Store(nil)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.condition = summary
	return err
}

// fileStamp tells the versions of a file apart.
type fileStamp struct{ modified, size int64 }

// recallCondition takes over what other processes have recorded.
func (c *Controller) recallCondition(now time.Time) {
	if c.stateDir == "" || c.unsaved.Load() != nil {
		return
	}
	c.recording.Lock()
	defer c.recording.Unlock()

	path := c.recordFile()
	info, err := os.Stat(path)
	if err != nil {
		return
	}
	stamp := fileStamp{info.ModTime().UnixNano(), info.Size()}
	var head storedHead
	if stamp == c.recalled || !decodeFile(path, &head) || head.Condition == nil {
		return
	}
	c.recalled = stamp
	sanitiseCondition(head.Condition)
	head.Condition.Judged = unique.Make(head.Judged)

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.condition == nil || !head.Condition.Updated.Before(c.condition.Updated) {
		c.condition = expireCondition(head.Condition, now)
	}
}

// ListUnconfirmed returns the recorded parts that are missing or unread.
func (c *Controller) ListUnconfirmed() []Part { return foldParts(c.loadRecord().listUnconfirmed()) }

// Forget drops missing and unread parts from the record, by their labels. One that the BMC lists again comes back.
func (c *Controller) Forget(labels []string) error {
	return c.fail("forget parts", c.changeRecord(func(r record) record { return r.forget(labels) }))
}
