package docker

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"

	"github.com/moby/moby/client"

	"ringside/backends/base/bound"
	"ringside/backends/base/sanitize"
)

// CopyImageFrom streams an image from another engine through this process. progress gets the number
// of bytes so far.
func (e *Engine) CopyImageFrom(ctx context.Context, source *Engine, ref string, progress func(int64)) error {
	from, err := source.open()
	if err != nil {
		return err
	}
	to, err := e.open()
	if err != nil {
		return err
	}

	archive, err := from.ImageSave(ctx, []string{ref})
	if err != nil {
		return source.fail("save "+sanitize.Line(ref), err)
	}
	defer archive.Close()

	defer e.stock.changed()
	answer, err := to.ImageLoad(ctx, &countingReader{Reader: archive, report: progress}, client.ImageLoadWithQuiet(true))
	if err == nil {
		defer answer.Close()
		err = findLoadError(answer)
	}
	return e.fail("load "+sanitize.Line(ref), err)
}

// findLoadError reads the messages of a load, which can fail after the status 200.
func findLoadError(answer io.Reader) error {
	text, err := bound.All(answer, bound.Small)
	for line := range bytes.Lines(text) {
		var m struct{ ErrorDetail struct{ Message string } }
		if json.Unmarshal(line, &m) == nil && m.ErrorDetail.Message != "" {
			return errors.New(sanitize.Line(m.ErrorDetail.Message))
		}
	}
	return err
}

type countingReader struct {
	io.Reader
	total  int64
	report func(int64)
}

func (c *countingReader) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	c.total += int64(n)
	c.report(c.total)
	return n, err
}
