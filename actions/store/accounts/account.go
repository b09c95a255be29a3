package accounts

import (
	"context"
	"fmt"
	"os"
	"os/user"
	"strconv"
	"strings"
	"sync"
	"time"

	"ringside/actions"
	"ringside/backends/base/bound"
	"ringside/backends/base/proc"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
)

// account is a local user, identified by UID.
type account int

func (a account) ours() bool { return int(a) == os.Getuid() }

// named caches account names.
var named sync.Map // account → func() string

// String returns the account's name, or its UID if the name service is slow.
func (a account) String() string {
	look, _ := named.LoadOrStore(a, sync.OnceValue(func() string {
		found := make(chan string, 1)
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		safe.Go("look up an account", func() { found <- sanitize.Line(a.lookUpName(ctx)) })
		select {
		case name := <-found:
			if name != "" {
				return name
			}
		case <-ctx.Done():
		}
		return fmt.Sprintf("uid %d", int(a))
	}))
	return look.(func() string)()
}

// lookUpName returns "" for an unknown account. Without cgo, Go reads only /etc/passwd, which lacks
// the accounts of LDAP.
func (a account) lookUpName(ctx context.Context) string {
	uid := strconv.Itoa(int(a))
	if u, err := user.LookupId(uid); err == nil {
		return u.Username
	}

	entry := bound.NewOutput(4 << 10)
	cmd := proc.Command(ctx, "getent", "passwd", uid)
	cmd.Stdout = entry
	if cmd.Run() != nil {
		return ""
	}
	name, _, _ := strings.Cut(entry.String(), ":")
	return name
}

// with returns the account's name and the person who claims to be using it.
func (a account) with(person string) string { return actions.Named(a.String(), person) }

var hostname = sync.OnceValue(func() string {
	h, _ := os.Hostname()
	return sanitize.Line(h)
})
