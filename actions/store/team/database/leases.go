package database

import (
	"context"
	"time"
)

// Lease is the right to do a named job, which one process of the team has at a time.
type Lease struct {
	Holder string `json:"holder"`
	Token  int64  `json:"token"` // grows with each new holder
	Mine   bool   `json:"-"`
}

// Claim takes or renews a lease, on the database's clock, unless another holder has it. holder must
// be unique to the process. A length of 0 gives the lease up. Count the length from before the call.
func (d *DB) Claim(ctx context.Context, name, holder string, length time.Duration) (l Lease, err error) {
	err = d.Call(ctx, "claim", map[string]any{"name": Text(name), "holder": Text(holder), "seconds": length.Seconds()}, &l)
	l.Mine = err == nil && length > 0 && l.Holder == Text(holder)
	return l, err
}
