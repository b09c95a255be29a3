package ssh

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/evidence"
	"ringside/backends/base/shellquote"
)

// Job is a command that runs detached on a host. It keeps running if the connection is lost
// or Ringside is killed, and can be found again by its ID. Each job has a directory on the
// host; mkdir succeeds only once, so a job cannot start twice.
type Job struct {
	Host *Host
	ID   string // letters and digits only
}

// JobsKept is the minimum time a host keeps a job's record.
const JobsKept = 30 * 24 * time.Hour

// Phase is a job's stage of execution.
type Phase string

// Phases.
const (
	Absent   Phase = "absent" // never started
	Running  Phase = "running"
	Exited   Phase = "exited"
	Vanished Phase = "vanished" // killed, or the host restarted
)

// JobState is a job's state as reported by the host.
type JobState struct {
	Phase  Phase
	Code   int    // Exited only
	Bytes  int64  // output size so far; set only while Running
	Output []byte // last 64 KB of combined stdout and stderr; empty while Running
}

// findJob sets $d to the directory of job $1, or to "". It falls back to /dev/shm, because
// commands must still run when the disk is full.
const findJob = `id=$1 d= home=$HOME/.ringside/jobs shm=/dev/shm/ringside-jobs-$USER
for base in "$home" "$shm"; do
if [ -d "$base/$id" ] && [ -O "$base" ] && [ ! -h "$base" ]; then d=$base/$id; break; fi
done
create() {
for base in "$home" "$shm"; do
(umask 077; mkdir -p "$base") && [ -O "$base" ] && [ ! -h "$base" ] || continue
mkdir "$base/$id" || { [ -d "$base/$id" ] && return 1; continue; }
if printf '%s\n' "$1" >"$base/$id/command"; then d=$base/$id; return; fi
rm -r "$base/$id"
done 2>/dev/null
echo "cannot write to $home: is the disk full?" >&2
exit 1
}
alive() {
read -r pid 2>/dev/null <"$d/pid" || return
if [ -d /proc/self ]; then tr -d '\000' 2>/dev/null <"/proc/$pid/cmdline" | grep -qF "$id"; else kill -0 "$pid" 2>/dev/null; fi
}
`

// receiveInput opens the job's $3 bytes of input as descriptor 3, once all have arrived. Their file has
// no name by the time it is written, so nothing stays on the host.
const receiveInput = `exec 3</dev/null
if [ "$3" -gt 0 ]; then
input=$(mktemp) || exit
exec 3<"$input" 4>"$input" 5<"$input"
rm -f "$input"
cat >&4 && [ $(wc -c <&5) -eq "$3" ] || { echo "not started: its input did not arrive whole; is ${input%/*} full?" >&2; exit 1; }
exec 4>&- 5<&-
fi
`

// startJob keeps only the first 4 MB and the last megabyte of the output, so that a chatty
// command cannot fill the disk.
const startJob = findJob + `[ -z "$d" ] || exit 0
` + receiveInput + `create "$2" || exit 0
detach=nohup; command -v setsid >/dev/null && detach=setsid
$detach sh -c 'echo $$ >"$0/pid"
{ sh "$0/command" <&3 3<&- 2>&1; echo $? >"$0/code.part"; mv "$0/code.part" "$0/code"; } |
{ dd bs=512 count=8192 of="$0/output"; tail -c 1048576 >"$0/tail"; }
: >"$0/closed"' "$d" </dev/null >/dev/null 2>&1 &
find "$home" -mindepth 1 -maxdepth 1 -mtime +31 -exec rm -r {} + 2>/dev/null
exit 0`

// jobState waits at most five seconds for the remaining output, because a daemon started by
// the command may hold the pipe open indefinitely.
const jobState = findJob + `if [ -z "$d" ]; then echo ringside:absent; exit; fi
if [ ! -e "$d/code" ] && { [ ! -s "$d/pid" ] && [ -z "$(find "$d" -prune -mmin +1)" ] || alive; }; then
echo ringside:running $(wc -c 2>/dev/null <"$d/output"); exit
fi
if [ -e "$d/code" ]; then
for pause in 0.02 0.05 0.1 0.3 0.5 1 1 2; do [ -e "$d/closed" ] || sleep $pause; done
echo "ringside:exited $(cat "$d/code")"
else
echo ringside:vanished
fi
cat "$d/output" "$d/tail" 2>/dev/null | tail -c "$2"`

//go:embed stop.sh
var stopJob string

// grace is the time between SIGTERM and SIGKILL.
const grace = 5 * time.Second

// name includes the host, because hosts may share a home directory.
func (j Job) name() string { return j.ID + "." + j.Host.spec.Name }

// DiscardOutput returns shell code that deletes the output of a finished job. The job stays on record.
func (j Job) DiscardOutput() string {
	return "(set -- " + shellquote.Join(j.name()) + "\n" + findJob + `[ -z "$d" ] || rm -f "$d/output" "$d/tail")` + "\n"
}

// Start starts the job unless it has already been started. It is safe to call again.
func (j Job) Start(ctx context.Context, command string, input []byte) error {
	_, err := j.Host.Output(ctx, Script{Name: "start", Text: startJob, Args: []string{j.name(), command, strconv.Itoa(len(input))}, Input: bytes.NewReader(input)})
	return err
}

// Stop ends the job with SIGTERM, and with SIGKILL five seconds later. It uses sudo for the
// processes of other users. Daemons that have detached keep running, as does whatever a job
// left behind when it exited.
//
// Stop returns nil only if nothing of the job is left; otherwise the error names what still
// runs. It is safe in any phase. A Vanished job may have left processes, so stop it too.
func (j Job) Stop(ctx context.Context) error { return j.stop(ctx, grace) }

func (j Job) stop(ctx context.Context, grace time.Duration) error {
	_, err := j.Host.Answer(ctx, Script{Name: "stop", Text: "echo ringside:\n" + findJob + stopJob, Args: []string{j.name(), strconv.Itoa(int(grace.Seconds()))}})
	return err
}

// stateOutput is the most bytes of output in a JobState.
const stateOutput = 64 << 10

// State queries the host for the job's state.
func (j Job) State(ctx context.Context) (JobState, error) { return j.readState(ctx, stateOutput) }

// FailureLog returns the last megabyte of an ended job's output or, if that cannot be read, what its state has.
func (j Job) FailureLog(ctx context.Context, ended JobState) []string {
	output, isCut := string(ended.Output), len(ended.Output) >= stateOutput
	if isCut {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		if more, err := j.readState(ctx, evidence.MaxSize); err == nil && len(more.Output) > len(output) {
			output, isCut = string(more.Output), len(more.Output) >= evidence.MaxSize
		}
	}

	if isCut { // half a secret would not be recognised
		_, output, _ = strings.Cut(output, "\n")
	}
	return evidence.Split(output)
}

func (j Job) readState(ctx context.Context, outputSize int) (s JobState, err error) {
	out, err := j.Host.Answer(ctx, Script{Name: "state", Text: jobState, Args: []string{j.name(), strconv.Itoa(outputSize)}, Limit: outputSize + DefaultLimit})
	if err != nil {
		return s, err
	}
	head, output, _ := strings.Cut(string(out), "\n")
	phase, figure, _ := strings.Cut(head, " ")
	s.Phase, s.Output = Phase(phase), []byte(output)
	switch s.Phase {
	case Absent, Vanished:
	case Running:
		s.Bytes, _ = strconv.ParseInt(figure, 10, 64)
	case Exited:
		if s.Code, err = strconv.Atoi(figure); err != nil { // the disk was too full to record it
			s.Phase = Vanished
		}
	default:
		return s, j.Host.fail("state", errors.New("invalid response from the host"))
	}
	return s, nil
}
