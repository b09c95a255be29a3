package hosts

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/sanitize"
	"ringside/backends/ssh"
)

// file is a local file to copy to hosts. Sum pins its content: if the file changes after
// planning, the hosts reject it.
type file struct {
	From string      `json:"from"`
	To   string      `json:"to"`
	Sum  string      `json:"sha256"`
	Mode fs.FileMode `json:"mode"`
}

var copyFile = kind{
	Action: actions.Action{ID: CopyID, Verb: "copy", Title: "Copy a file to hosts", Help: "Copy a local file to hosts.", Local: true,
		Args: append([]actions.Arg{
			{Name: "from", Help: "the local file", Required: true},
			{Name: "to", Help: "its absolute path on the hosts, or a directory ending in /", Required: true, Check: absolute},
			sudoArg,
		}, pacing...)},
	patience: 3 * time.Second,
	parse: func(args actions.Args, p *params) (err error) {
		p.File, err = describe(args["from"], args["to"])
		return err
	},
	title: func(p *params, hosts string) string {
		return sanitize.Line(fmt.Sprintf("copy %s to %s on %s", filepath.Base(p.File.From), p.File.To, hosts+p.privileges()))
	},
	step: func(p *params, h *ssh.Host, _ actions.StepRecord) actions.Step {
		f := ssh.File{Path: p.File.To, Sum: p.File.Sum, Mode: p.File.Mode, Backup: p.ID, Sudo: p.sudoOn(h)}
		return actions.Step{Name: "copy to " + h.Spec().Name, Timeout: time.Hour,
			Done: func(ctx context.Context) (bool, error) {
				sum, err := h.Sum(ctx, f)
				return sum == f.Sum, plain(err)
			},
			Do: func(ctx context.Context, _ actions.Progress) error {
				if err := p.checkMarker(ctx, h); err != nil {
					return err
				}
				content, err := os.Open(p.File.From)
				if err != nil {
					return actions.NothingDone(err)
				}
				defer content.Close()
				f := f
				f.Content = content
				return plain(h.WriteFile(ctx, f))
			},
			Undo: func(ctx context.Context, _ actions.Progress) error {
				if err := p.checkMarker(ctx, h); err != nil {
					return err
				}
				return plain(h.Restore(ctx, f))
			}}
	},
}

func absolute(text string) error {
	if !path.IsAbs(text) {
		return errors.New("it must be an absolute path")
	}
	return nil
}

func describe(from, to string) (*file, error) {
	from, err := filepath.Abs(from)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(from)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", from)
	}
	content, err := os.Open(from)
	if err != nil {
		return nil, err
	}
	defer content.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, content); err != nil {
		return nil, err
	}
	if strings.HasSuffix(to, "/") {
		to += filepath.Base(from)
	}
	return &file{From: from, To: to, Sum: hex.EncodeToString(sum.Sum(nil)), Mode: info.Mode().Perm()}, nil
}
