package install

import "time"

// How long a plan, and an install that makes no progress, keep SSH from recording a host's key.
const (
	planLasts    = time.Hour
	installLasts = 24 * time.Hour
)

// ExpectInstall notes that this process is planning to erase a host.
func (b *Store) ExpectInstall(host string) { b.planned.Store(host, time.Now()) }

// AwaitsNewKey reports whether a host is between the plan of its install and its new marker.
func (b *Store) AwaitsNewKey(host string) bool {
	if at, isPlanned := b.planned.Load(host); isPlanned && time.Since(at.(time.Time)) < planLasts {
		return true
	}

	r, _ := b.Record(host) // without a record, SSH goes by its own settings
	return r.Stage <= SSH && !r.Aside && time.Since(r.Since) < installLasts
}
