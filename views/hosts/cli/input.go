package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"

	"github.com/spf13/cobra"

	plans "ringside/actions/hosts"
	"ringside/backends/base/safe"
	"ringside/views/cli"
)

var inputLimit = fmt.Sprint(plans.MaxInput>>20, " MB")

// takeInput returns the input for the command of "hosts run". Without --stdin it takes only a file that
// nobody has read from, and leaves its offset alone: a pipe may stay idle forever, and the rest of a
// file belongs to the "while read" around Ringside.
func takeInput(ctx context.Context, a *cli.App, c *cobra.Command, command string) ([]byte, error) {
	if asked, _ := c.Flags().GetBool("stdin"); asked {
		if a.HandsOver() {
			return nil, cli.Usagef("the console has no input for --stdin; run this in a shell")
		}
		return readInput(ctx, a.Prompt.In)
	}

	file, isFile := cli.FileOf(a.Prompt.In)
	if !isFile || a.HandsOver() {
		return nil, nil
	}
	info, err := file.Stat()
	if err != nil { // it is closed
		return nil, nil
	}
	if offset, err := file.Seek(0, io.SeekCurrent); info.Mode().IsRegular() && err == nil && offset == 0 {
		return readInput(ctx, io.NewSectionReader(file, 0, math.MaxInt64))
	}

	isNull := info.Mode()&fs.ModeCharDevice != 0 && !a.IsTerminal(file)
	if reader := plans.FindReader(command); reader != "" && !isNull {
		return nil, cli.Usagef("nothing was run: %s would get no input; add --stdin to send it, or </dev/null if it needs none", reader)
	}
	return nil, nil
}

func readInput(ctx context.Context, from io.Reader) ([]byte, error) {
	var input bytes.Buffer
	done := make(chan error, 1)
	safe.Go("read the input", func() {
		_, err := io.CopyN(&input, from, plans.MaxInput+1)
		done <- err
	})

	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case err := <-done:
		switch {
		case err == nil:
			return nil, cli.Usagef("nothing was run: the input is larger than %s; send it with hosts copy, or add </dev/null if the command needs none", inputLimit)
		case !errors.Is(err, io.EOF):
			return nil, cli.Usagef("cannot read the input: %w", err)
		}
		return input.Bytes(), nil
	}
}
