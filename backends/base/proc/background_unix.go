//go:build unix

package proc

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"ringside/backends/base/safe"
)

// HasTerminal reports whether the process has a controlling terminal that has not hung up.
func HasTerminal() bool {
	fd, err := unix.Open("/dev/tty", unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	return err == nil && unix.Close(fd) == nil
}

// closeStreams replaces the standard streams with /dev/null, so that nobody waits for them.
func closeStreams() error {
	null, err := unix.Open(os.DevNull, unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	return errors.Join(unix.Dup2(null, 0), unix.Dup2(null, 1), unix.Dup2(null, 2), unix.Close(null))
}

// MoveToBackground does what ctrl-z and "bg" do, in a shell with job control. A Go program cannot fork.
func MoveToBackground() error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()

	woken := make(chan os.Signal, 1)
	signal.Notify(woken, unix.SIGCONT)
	defer signal.Stop(woken)

	waker := Command(ctx, "sh", "-c", `while { sleep 0.3 || sleep 1; kill -s CONT -- "-$0"; }; do :; done`, strconv.Itoa(unix.Getpgrp()))
	OwnSession(waker)
	if err := waker.Start(); err != nil {
		return err
	}

	err := errors.Join(closeStreams(), unix.Kill(0, unix.SIGSTOP))
	select {
	case <-woken:
	case <-time.After(5 * time.Second):
	}
	cancel()
	_ = waker.Wait() // it was killed
	return err
}

// parentVariable names the process that waits in RunDetached.
const parentVariable = "RINGSIDE_DETACHED_FROM"

// IsDetached reports whether RunDetached has started this process, and still waits for it.
func IsDetached() bool { return os.Getenv(parentVariable) == strconv.Itoa(os.Getppid()) }

// RunDetached runs this command again in a session of its own, with the same streams. It returns when
// that process exits or calls ReleaseParent.
func RunDetached() (exitCode int, _ error) {
	self, err := os.Executable()
	if err != nil {
		return 0, err
	}

	signals := make(chan os.Signal, 4)
	Notify(signals, unix.SIGUSR1, unix.SIGINT, unix.SIGTERM, unix.SIGHUP)

	child := Command(context.Background(), self, os.Args[1:]...)
	child.Stdin, child.Stdout, child.Stderr = os.Stdin, os.Stdout, os.Stderr
	child.Env = append(os.Environ(), parentVariable+"="+strconv.Itoa(os.Getpid()))
	OwnSession(child)
	if err := child.Start(); err != nil {
		return 0, err
	}

	exited := make(chan error, 1)
	safe.Go("wait for the detached command", func() { exited <- child.Wait() })
	for {
		select {
		case s := <-signals:
			if s == unix.SIGUSR1 {
				return 0, nil
			}
			_ = child.Process.Signal(s) // it may have exited
		case err := <-exited:
			if child.ProcessState.Exited() {
				return child.ProcessState.ExitCode(), nil
			}
			return 0, err
		}
	}
}

// ReleaseParent gives up the streams, and lets RunDetached return.
func ReleaseParent() error {
	if err := closeStreams(); err != nil || !IsDetached() {
		return err
	}
	return unix.Kill(os.Getppid(), unix.SIGUSR1)
}
