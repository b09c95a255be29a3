package machine

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
)

// People who share an account, but not a state directory, post in one place. Each hold has its
// own post, so that releasing one leaves a colleague's hold on the same target standing.

// postName returns the name of a hold's post.
func postName(h actions.Hold) string {
	sum := sha256.Sum256(fmt.Append(nil, h.Target.Key(), " ", h.Since.UnixNano()))
	return "hold-" + hex.EncodeToString(sum[:16])
}

// announces reports whether p is the post of h, a hold in our ledger. Release 32ffebba named
// posts after their target alone, so only the time tells.
func (p post) announces(h actions.Hold) bool {
	return p.account.ours() && (p.file == postName(h) || p.Target.Key() == h.Target.Key() && p.Since.Equal(h.Since))
}

// postsOn returns the names of our account's posts for a target: those of this ledger's hold, if
// it has one, or else those of colleagues. A maintenance run releases its holds itself.
func (l *Ledger) postsOn(ctx context.Context, target string) (own, colleagues []string) {
	holds, err := l.Ledger.Holds(ctx)
	if err != nil {
		return nil, nil // ours cannot be told from a colleague's, so all stay
	}
	i := slices.IndexFunc(holds, func(h actions.Hold) bool { return h.Target.Key() == target })
	if i >= 0 {
		own = []string{postName(holds[i])}
	}
	all, _ := l.board.all(ctx) // read errors are reported by Locks
	for _, p := range all {
		switch {
		case p.Run != "" || !p.account.ours() || p.Target.Key() != target || slices.Contains(own, p.file):
		case i >= 0 && p.announces(holds[i]):
			own = append(own, p.file)
		case i < 0 && !strings.HasPrefix(p.Purpose, actions.InWave("")):
			colleagues = append(colleagues, p.file)
		}
	}
	return own, colleagues
}

// Hold implements actions.Ledger.
func (l *Ledger) Hold(ctx context.Context, h actions.Hold) error {
	was, _ := l.postsOn(ctx, h.Target.Key())
	if err := l.Ledger.Hold(ctx, h); err != nil {
		return err
	}
	err := l.post(ctx, h)
	if l.failed(err); err == nil {
		l.unpost(ctx, slices.DeleteFunc(was, func(name string) bool { return name == postName(h) }))
	}
	return nil
}

func (l *Ledger) post(ctx context.Context, h actions.Hold) error {
	env := l.env()
	actions.Resolve(ctx, env, h.Target)
	return l.board.put(ctx, postName(h), post{Text: h.Why, Purpose: h.Purpose, Person: env.Actor.Person, Since: h.Since, Until: h.Until, Target: h.Target,
		Keys: actions.KeysOf(env, h.Target), On: actions.CarriersOf(env, h.Target)})
}

func (l *Ledger) unpost(ctx context.Context, names []string) {
	for _, name := range names {
		l.failed(l.board.remove(ctx, name))
	}
}

// Release implements actions.Ledger. It cannot release another account's hold.
func (l *Ledger) Release(ctx context.Context, target string) error {
	own, colleagues := l.postsOn(ctx, target)
	err := l.Ledger.Release(ctx, target)
	if err == nil {
		l.unpost(ctx, append(own, colleagues...))
	}
	return err
}

// Holds implements actions.Ledger. Errors reading other accounts' holds are reported by
// Locks.
func (l *Ledger) Holds(ctx context.Context) ([]actions.Hold, error) {
	out, err := l.Ledger.Holds(ctx)
	if err != nil {
		return nil, err
	}
	all, err := l.board.all(ctx)
	own := len(out)
	for _, p := range all {
		if p.Run != "" {
			continue
		}
		if i := slices.IndexFunc(out[:own], p.announces); i < 0 {
			out = append(out, p.hold())
		} else {
			out[i].Keys, out[i].On = p.Keys, p.On
		}
	}
	if env := l.env(); err == nil && env.Fleet != nil {
		l.posted.Do(func() { // repost holds that predate the board or were removed by a cleanup of old files
			for _, h := range out[:own] {
				if h.Keys == nil && actions.Identified(env, h.Target) { // a bare name would mean nothing to other accounts
					l.failed(l.post(ctx, h))
				}
			}
		})
	}
	slices.SortStableFunc(out, func(a, b actions.Hold) int { return a.Since.Compare(b.Since) })
	return out, nil
}
