package accounts

import (
	"context"
	"fmt"
	"os"
	"os/user"
	"strconv"
	"sync"
	"time"

	"ringside/actions"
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
		safe.Go("look up an account", func() {
			name := ""
			if u, err := user.LookupId(strconv.Itoa(int(a))); err == nil {
				name = sanitize.Line(u.Username)
			}
			found <- name
		})
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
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

// with returns the account's name and the person who claims to be using it.
func (a account) with(person string) string { return actions.Named(a.String(), person) }

var hostname = sync.OnceValue(func() string {
	h, _ := os.Hostname()
	return sanitize.Line(h)
})
