package dump

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// flushRedis reads the server's arguments, one in a line, and tries every place where people keep its
// password. A server without save points is a cache, which a snapshot would fill with old keys at its next start.
const flushRedis = `cli=$(command -v redis-cli || command -v valkey-cli) || { echo 'its image has no redis-cli' >&2; exit 1; }
arguments=$(cat)
option() {
	printf '%s\n' "$arguments" | sed -n "/^--$1\$/{n;p;}"
	{ printf '%s\n' "$arguments" "$REDIS_ARGS"; for word in $arguments; do case $word in *.conf) cat "$word" || true ;; esac; done; } |
		sed -nE "s/(^|.*--)$1 +[\"']?([^ \"']+).*/\\2/p"
}
port=$(option port | sed -n '/^[0-9]*$/{p;q;}')
passwords=$(option requirepass; env | sed -nE 's/^[^=]*(PASS|AUTH)[^=]*=//p'; for file in /run/secrets/*; do cat "$file" 2>/dev/null || true; echo; done)
ask() { "$cli" -p "${port:-${REDIS_PORT_NUMBER:-6379}}" "$@"; }
says() { case $(ask INFO persistence) in *"$1"*) ;; *) false ;; esac; }

IFS='
'
set -f
for password in $passwords; do
	! says loading: 2>/dev/null || break
	export REDISCLI_AUTH="$password" VALKEYCLI_AUTH="$password"
done
says loading: || { echo 'cannot log in; put its password into the variable REDISCLI_AUTH' >&2; exit 1; }

if ! says aof_enabled:1 && [ "$(ask CONFIG GET save)" != save ]; then
	while says rdb_bgsave_in_progress:1; do sleep 0.2; done
	answer=$(ask BGSAVE)
	case $answer in *started* | *'already in progress'*) ;; *) echo "$answer" >&2; exit 1 ;; esac
	while says rdb_bgsave_in_progress:1; do sleep 0.2; done
	says rdb_last_bgsave_status:ok || { echo '` + snapshotFailed + `' >&2; exit 1; }
fi`

const snapshotFailed = "its snapshot has failed"

// MayFlushLater reports whether an error of FlushRedis comes from the link or the disk, and not from the set-up.
func MayFlushLater(err error) bool {
	_, isOfEngine := errors.AsType[*fleet.Error](err)
	return isOfEngine || strings.Contains(err.Error(), snapshotFailed)
}

// FlushRedis makes Redis or Valkey write all that it has acknowledged to its files.
func FlushRedis(ctx context.Context, e *docker.Engine, container string) error {
	original, err := e.Original(ctx, container)
	if err != nil {
		return err
	}

	config := original.Settings().Config
	arguments := strings.Join(slices.Concat(config.Entrypoint, config.Cmd), "\n")
	return RunScript(ctx, e, container, flushRedis, strings.NewReader(arguments), io.Discard)
}
