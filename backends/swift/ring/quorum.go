package ring

import "fmt"

// Quorum describes how many replicas of a partition Swift needs for reads and writes. The
// zero value applies to replicated policies and to account and container rings.
type Quorum struct {
	data, parity, copies int // erasure code parameters; zero for replication
}

// maxFragments limits the number of fragments in an erasure code. The libraries support at
// most 32 fragments, and a ring can have at most 255 replicas.
const maxFragments = 255

// ErasureCoded returns the quorum for a policy with the given numbers of data and parity
// fragments. copies is the duplication factor, normally 1.
func ErasureCoded(data, parity, copies int) (Quorum, error) {
	if data < 1 || parity < 1 || copies < 1 || data > maxFragments || parity > maxFragments || copies > maxFragments || (data+parity)*copies > maxFragments {
		return Quorum{}, fmt.Errorf("invalid erasure code: %d+%d fragments with duplication factor %d", data, parity, copies)
	}
	return Quorum{data, parity, copies}, nil
}

// Erasure reports whether q is for an erasure-coded policy.
func (q Quorum) Erasure() bool { return q.data > 0 }

// String describes the scheme: "replicated", "ec 4+2", "ec 4+2 x2".
func (q Quorum) String() string {
	switch {
	case !q.Erasure():
		return "replicated"
	case q.copies > 1:
		return fmt.Sprintf("ec %d+%d x%d", q.data, q.parity, q.copies)
	}
	return fmt.Sprintf("ec %d+%d", q.data, q.parity)
}

// Replicas returns the replica count that the policy's ring must have, or 0 if any count is
// allowed.
func (q Quorum) Replicas() int { return (q.data + q.parity) * q.copies }

// Write returns how many of n primaries must be up for a write to succeed without handoffs.
// For replication this is Swift's quorum_size, floor((n+1)/2). For erasure coding it is
// (data+1) * copies, since pyeclib's min_parity_fragments_needed is 1 for every code it
// supports.
func (q Quorum) Write(n int) int {
	if q.Erasure() {
		return (q.data + 1) * q.copies
	}
	return (n + 1) / 2
}

// Read returns how many distinct replicas or fragments a read needs. Non-MDS codes such as
// flat_xor_hd may need more.
func (q Quorum) Read() int {
	if q.Erasure() {
		return q.data
	}
	return 1
}

// Overhead returns the raw bytes stored per byte of data, given the ring's replica count.
func (q Quorum) Overhead(replicas float64) float64 {
	if q.Erasure() {
		return replicas / float64(q.data)
	}
	return replicas
}

// fragments returns the number of distinct fragments, or 0 for replication.
func (q Quorum) fragments() int { return q.data + q.parity }
