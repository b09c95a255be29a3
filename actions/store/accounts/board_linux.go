package accounts

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"ringside/backends/base/redact"
	"ringside/backends/base/safe"
	"ringside/backends/base/secrets"
)

// board is where accounts publish posts: "ringside-UID" directories inside a world-writable
// directory such as /var/tmp. Each directory represents the account that owns it, and only
// files owned by that account are read, so no account can impersonate another. If someone
// else has taken the name, "ringside-UID-…" is used instead.
//
// A run's process locks its file for as long as the process lives (fcntl(2), open file
// description locks). Taking such a lock requires write access, and the kernel releases it
// no matter how the process exits.
type board struct {
	base string
	turn chan struct{} // serializes I/O, so that a hung disk does not pile up goroutines
}

func newBoard(base string) *board { return &board{base, make(chan struct{}, 1)} }

const (
	prefix     = "ringside-"
	unfinished = ".new-" // name prefix of files still being written
)

// limit is the timeout for one read of the board, or one post. Tests increase it.
var limit = 2 * time.Second

// do runs f with a timeout, since file I/O has none of its own.
func (b *board) do(ctx context.Context, f func() error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	done := make(chan error, 1)
	select {
	case b.turn <- struct{}{}:
		safe.Go("post to other accounts", func() {
			defer func() { <-b.turn }()
			done <- f()
		})
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("%s timed out: check the %s* entries there", b.base, prefix)
	}
}

// checkTrust returns an error if the posts cannot be trusted.
func (b *board) checkTrust() error {
	fi, err := os.Stat(b.base)
	if err != nil {
		return err
	}
	if o := owner(fi); !fi.IsDir() || o != 0 && !o.ours() || fi.Mode().Perm()&0o022 != 0 && fi.Mode()&fs.ModeSticky == 0 {
		return fmt.Errorf("other users could modify Ringside's files in %s: make it a sticky directory owned by root", b.base)
	}
	return nil
}

// usable returns an error if this account cannot post. It has no side effects.
func (b *board) usable() error {
	if err := b.checkTrust(); err != nil {
		return err
	}
	if unix.Access(b.base, unix.W_OK|unix.X_OK) != nil && !ours(b.usual()) {
		return fmt.Errorf("%s is not writable", b.base)
	}
	return nil
}

// checkPosting is usable with a timeout.
func (b *board) checkPosting(ctx context.Context) error { return b.do(ctx, b.usable) }

func (b *board) usual() string { return filepath.Join(b.base, prefix+strconv.Itoa(os.Getuid())) }

// home returns this account's directory, creating it if necessary.
func (b *board) home() (path string, err error) {
	if err := b.usable(); err != nil {
		return "", err
	}
	path = b.usual()
	if err = os.Mkdir(path, 0o755); errors.Is(err, fs.ErrExist) {
		err = nil
	}
	if err == nil && !ours(path) { // someone else took the name
		mine, _ := filepath.Glob(path + "-*")
		mine = slices.DeleteFunc(mine, func(p string) bool { return !ours(p) })
		if len(mine) > 0 {
			path = mine[0]
		} else {
			path, err = os.MkdirTemp(b.base, filepath.Base(path)+"-")
		}
	}
	if err != nil {
		return "", err
	}
	return path, os.Chmod(path, 0o755) // regardless of the umask
}

func owner(fi fs.FileInfo) account { return account(fi.Sys().(*syscall.Stat_t).Uid) }

func ours(path string) bool {
	fi, err := os.Lstat(path)
	return err == nil && fi.IsDir() && owner(fi).ours()
}

// write publishes a post under name. The file is complete, and locked if requested, before
// anyone else can open it.
func (b *board) write(name string, p post, locked bool) (f *os.File, path string, err error) {
	dir, err := b.home()
	if err != nil {
		return nil, "", err
	}
	for _, s := range p.texts() {
		*s = secrets.Mask(*s)
	}
	text, err := json.Marshal(redact.Fields(p))
	if err != nil {
		return nil, "", err
	}
	if f, err = os.CreateTemp(dir, unfinished); err != nil { // mode 0600
		return nil, "", err
	}
	path = filepath.Join(dir, name)
	if locked {
		err = flock(f, unix.F_WRLCK, 0, 2)
	}
	if err == nil {
		_, err = f.Write(text)
	}
	if err == nil {
		err = f.Chmod(0o644)
	}
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		os.Remove(f.Name())
		f.Close()
		return nil, "", err
	}
	return f, path, nil
}

// put posts a hold or a finished run's changes, replacing any post with the same name.
func (b *board) put(ctx context.Context, name string, p post) error {
	return b.do(ctx, func() error {
		f, path, err := b.write(name, p, false)
		if err != nil {
			return err
		}
		old, _ := filepath.Glob(filepath.Join(filepath.Dir(path), ended+"*")) // oldest first, since IDs sort by time
		for _, o := range old[:max(0, len(old)-maxEnded)] {
			os.Remove(o)
		}
		return f.Close()
	})
}

// remove deletes one of this account's posts.
func (b *board) remove(ctx context.Context, name string) error {
	return b.do(ctx, func() error {
		mine, _ := filepath.Glob(b.usual() + "*")
		for _, dir := range mine {
			if err := os.Remove(filepath.Join(dir, name)); err != nil && ours(dir) && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		return nil
	})
}

// flock changes the lock on a byte range, which may extend past the end of the file. Two
// bytes are locked while a run is waiting to start, and only the first while it runs. The
// transition is therefore an unlock, which no one can block.
func flock(f *os.File, kind int16, from, length int64) error {
	return unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: kind, Start: from, Len: length})
}

func stateOf(f *os.File) state {
	l := unix.Flock_t{Type: unix.F_RDLCK, Len: 2}
	err := unix.FcntlFlock(f.Fd(), unix.F_OFD_GETLK, &l)
	switch {
	case err != nil || l.Type != unix.F_WRLCK:
		return gone
	case l.Len == 2:
		return wanting
	}
	return running
}

// open opens an untrusted file. It does not follow symlinks, cross file systems, or block on
// a FIFO or lease.
func open(in *os.File, name string, flags int) (*os.File, error) {
	flags |= unix.O_RDONLY | unix.O_NOFOLLOW | unix.O_NONBLOCK | unix.O_NOCTTY | unix.O_CLOEXEC
	for {
		fd, err := unix.Openat2(int(in.Fd()), name, &unix.OpenHow{Flags: uint64(flags), Resolve: unix.RESOLVE_BENEATH | unix.RESOLVE_NO_XDEV | unix.RESOLVE_NO_SYMLINKS})
		if errors.Is(err, unix.ENOSYS) || errors.Is(err, unix.EPERM) { // Linux before 5.6, or a container that forbids the call
			fd, err = unix.Openat(int(in.Fd()), name, flags, 0)
		}
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil {
			return nil, err
		}
		return os.NewFile(uintptr(fd), filepath.Join(in.Name(), name)), nil
	}
}

// starved reports whether err is a system failure rather than a problem with the file, in
// which case the unread post may be valid.
func starved(err error) bool {
	return slices.ContainsFunc([]error{unix.EMFILE, unix.ENFILE, unix.ENOMEM, unix.EIO}, func(e error) bool { return errors.Is(err, e) })
}

// all returns the active runs and holds of all accounts.
func (b *board) all(ctx context.Context) ([]post, error) { return b.read(ctx, false) }

// past returns the changes made by all accounts' finished runs.
func (b *board) past(ctx context.Context) ([]post, error) { return b.read(ctx, true) }

// read reads all accounts' posts. Malformed entries are silently ignored, since anyone can
// create them.
func (b *board) read(ctx context.Context, past bool) ([]post, error) {
	var found []post
	size := map[account]int64{}
	err := b.scan(ctx, func(dir *os.File, by account) error {
		some, err := readDir(dir, by, size, past)
		found = append(found, some...)
		return err
	})
	if err != nil {
		return nil, err
	}
	return found, nil
}

// readOwn returns this account's post with the given name, if it can be read.
func (b *board) readOwn(ctx context.Context, name string) (post, bool) {
	var found []post
	err := b.scan(ctx, func(dir *os.File, by account) error {
		if !by.ours() {
			return nil
		}
		if p, err := readFile(dir, name, by, map[account]int64{}); err == nil {
			found = append(found, p)
		}
		return nil
	})
	if err != nil || found == nil {
		return post{}, false
	}
	return found[0], true
}

// scan calls visit with the directory of each account. After an error, visit may still be running.
func (b *board) scan(ctx context.Context, visit func(dir *os.File, by account) error) error {
	return b.do(ctx, func() error {
		if err := b.checkTrust(); err != nil {
			return err
		}
		if err := unix.Access(b.base, unix.R_OK|unix.X_OK); err != nil { // without X_OK it would look empty
			return fmt.Errorf("%s: %w", b.base, err)
		}

		base, err := os.Open(b.base)
		if err != nil {
			return err
		}
		defer base.Close()
		for dirs := map[account]int{}; ; {
			names, end := base.Readdirnames(1000)
			for _, name := range names {
				if !claims(base, name, dirs) {
					continue
				}
				if err := enter(base, name, visit); err != nil {
					return err
				}
			}
			if errors.Is(end, io.EOF) {
				return nil
			} else if end != nil {
				return end
			}
		}
	})
}

// enter calls visit with a directory, unless others than its owner can write to it.
func enter(base *os.File, name string, visit func(dir *os.File, by account) error) error {
	dir, err := open(base, name, unix.O_DIRECTORY)
	if starved(err) {
		return err
	} else if err != nil {
		return nil
	}
	defer dir.Close()
	fi, err := dir.Stat()
	if err != nil || fi.Mode().Perm()&0o022 != 0 {
		return nil
	}
	return visit(dir, owner(fi))
}

// claims reports whether name is a directory owned by the account that it names. It must be
// cheap, since an attacker could create 100,000 entries; once an account has four
// directories, the rest are skipped without a system call.
func claims(base *os.File, name string, dirs map[account]int) bool {
	rest, ok := strings.CutPrefix(name, prefix)
	digits, _, _ := strings.Cut(rest, "-")
	uid, err := strconv.Atoi(digits)
	if !ok || err != nil || dirs[account(uid)] >= 4 {
		return false
	}
	var st unix.Statx_t
	err = unix.Statx(int(base.Fd()), name, unix.AT_SYMLINK_NOFOLLOW|unix.AT_NO_AUTOMOUNT|unix.AT_STATX_DONT_SYNC, unix.STATX_UID, &st)
	if err != nil || int(st.Uid) != uid {
		return false
	}
	dirs[account(uid)]++
	return true
}

func readDir(dir *os.File, by account, size map[account]int64, past bool) (out []post, err error) {
	names, _ := dir.Readdirnames(maxFiles)
	for _, file := range names {
		if !past && strings.HasPrefix(file, ended) {
			continue
		}
		p, err := readFile(dir, file, by, size)
		if starved(err) {
			return nil, err
		} else if err != nil {
			continue
		}
		over := p.over(time.Now())
		if over == past && (!past || p.Run != "") {
			out = append(out, p)
		}
		if strings.HasPrefix(file, ended) { // under the usual name, a dead run's lock would replace its changes of pools
			continue
		}
		if path := filepath.Join(dir.Name(), file); over && p.account.ours() && p.Run != "" {
			os.Rename(path, filepath.Join(filepath.Dir(path), ended+p.Run)) // its process died and may have changed any of its targets
		} else if over && p.account.ours() {
			os.Remove(path)
		}
	}
	return out, nil
}

func readFile(dir *os.File, name string, by account, size map[account]int64) (p post, err error) {
	if strings.HasPrefix(name, unfinished) {
		return p, fs.ErrInvalid
	}
	f, err := open(dir, name, 0)
	if err != nil {
		return p, err
	}
	defer f.Close()
	fi, err := f.Stat()
	if err != nil || !fi.Mode().IsRegular() || owner(fi) != by || fi.Size() > maxPost {
		return p, cmp.Or(err, fs.ErrInvalid)
	}
	if size[by] += fi.Size(); size[by] > maxPosts {
		return p, fs.ErrInvalid
	}
	if p, err = parse(f, time.Now()); err == nil {
		p.account, p.file, p.state = by, name, stateOf(f)
		if fi, err := os.Stat(fmt.Sprintf("/proc/%d", p.PID)); err != nil || owner(fi) != by {
			p.PID = 0 // do not point the user at another account's process
		}
	}
	return p, err
}

// take posts a run unless another run has locked one of its targets. Each contender posts
// first and then checks, so at least one of them sees the other. The later one backs off.
func (b *board) take(ctx context.Context, p post, past func(post) bool) (free func(), err error) {
	var f *os.File
	var path string
	remove := func() {
		os.Remove(path)
		f.Close()
	}
	var half atomic.Bool // if we stop waiting for the write, whichever of the two ends last removes the post
	err = b.do(ctx, func() (err error) {
		if f, path, err = b.write("run-"+rand.Text(), p, true); err == nil && half.Swap(true) {
			remove()
		}
		return err
	})
	if err != nil {
		if half.Swap(true) {
			remove()
		}
		return nil, err
	}
	free = remove
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		all, err := b.all(ctx)
		if err != nil {
			free()
			return nil, err
		}
		undecided := false
		for _, o := range all {
			if o.Run == "" || o.Run == p.Run || !o.Keys.Meet(p.Keys) || past(o) {
				continue
			}
			if o.state == running || o.Run < p.Run || ctx.Err() != nil {
				free()
				return nil, &takenError{o}
			}
			undecided = true // the other run will either back off when it sees ours, or start soon
		}
		if !undecided {
			return free, flock(f, unix.F_UNLCK, 1, 1)
		}
		time.Sleep(5 * time.Millisecond)
	}
}
