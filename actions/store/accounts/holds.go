package accounts

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/identity"
)

// People who share an account, but not a state directory, post in one place. Each hold has its
// own post, so that releasing one leaves a colleague's hold on the same target standing.

// postName returns the name of a hold's post.
func postName(h actions.Hold) string {
	sum := sha256.Sum256(fmt.Append(nil, h.Key(), " ", h.Since.UnixNano()))
	return "hold-" + hex.EncodeToString(sum[:16])
}

// announces reports whether p is the post of h, a hold in our ledger. Earlier releases named
// posts otherwise, so only the time tells.
func (p post) announces(h actions.Hold) bool {
	sameStart := p.Target.Key() == h.Target.Key() && p.Since.Equal(h.Since)
	return p.account.ours() && (p.file == postName(h) || sameStart && cmp.Or(p.Hold, h.Key()) == h.Key())
}

// postsOf returns the names of our account's posts for a hold, as this ledger or a colleague's has it.
// A colleague's maintenance run releases its holds itself.
func (l *Ledger) postsOf(ctx context.Context, h actions.Hold) (names []string) {
	holds, _ := l.Ledger.Holds(ctx) // the write that follows reports errors
	if i := slices.IndexFunc(holds, func(own actions.Hold) bool { return own.Key() == h.Key() }); i >= 0 {
		h = holds[i]
		names = []string{postName(h)}
	} else if h.TurnIn() != "" {
		return nil
	}

	all, _ := l.board.all(ctx) // read errors are reported by Locks
	for _, p := range all {
		isHold := p.announces(h) || p.account.ours() && p.file == h.ID
		if p.Run == "" && isHold && !slices.Contains(names, p.file) {
			names = append(names, p.file)
		}
	}
	return names
}

// Hold implements actions.Ledger.
func (l *Ledger) Hold(ctx context.Context, h actions.Hold) error {
	was := l.postsOf(ctx, h)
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
	identity.Resolve(ctx, env, h.Target)
	return l.board.put(ctx, postName(h), post{Hold: h.Key(), Text: h.Why, Purpose: h.Purpose, Loud: h.Loud, Person: env.Actor.Person, Since: h.Since, Until: h.Until, Target: h.Target,
		Keys: identity.KeysOf(env, h.Target), On: identity.CarriersOf(env, h.Target)})
}

func (l *Ledger) unpost(ctx context.Context, names []string) {
	for _, name := range names {
		l.failed(l.board.remove(ctx, name))
	}
}

// Release implements actions.Ledger. It cannot release another account's hold.
func (l *Ledger) Release(ctx context.Context, h actions.Hold, by string) error {
	posts := l.postsOf(ctx, h)
	if err := l.Ledger.Release(ctx, h, by); err != nil {
		return err
	}

	if h.Posted { // it is in a colleague's ledger, which would post it again
		for _, name := range posts {
			l.failed(l.board.put(ctx, ended+name, post{Text: by, Since: h.Since, Until: h.Until, Keys: h.Keys}))
		}
	}
	l.unpost(ctx, posts)
	return nil
}

// followRelease reports whether a colleague on this account has released one of our holds, and if so
// ends it in our ledger too.
func (l *Ledger) followRelease(ctx context.Context, h actions.Hold) bool {
	name := ended + postName(h)
	release, found := l.board.readOwn(ctx, name)
	if found && l.Ledger.Release(ctx, h, release.Text) == nil { // otherwise the next reading tries again
		l.unpost(ctx, []string{name})
	}
	return found
}

// Holds implements actions.Ledger. Errors reading other accounts' holds are reported by
// Locks.
func (l *Ledger) Holds(ctx context.Context) ([]actions.Hold, error) {
	out, err := l.Ledger.Holds(ctx)
	if err != nil {
		return nil, err
	}
	all, err := l.board.all(ctx)
	out = slices.DeleteFunc(out, func(h actions.Hold) bool {
		hasLostItsPost := err == nil && !slices.ContainsFunc(all, func(p post) bool { return p.Since.Equal(h.Since) && p.announces(h) })
		return hasLostItsPost && l.followRelease(ctx, h)
	})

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
				if h.Keys == nil && identity.Identified(env, h.Target) { // a bare name would mean nothing to other accounts
					l.failed(l.post(ctx, h))
				}
			}
		})
	}
	slices.SortStableFunc(out, func(a, b actions.Hold) int { return a.Since.Compare(b.Since) })
	return out, nil
}
