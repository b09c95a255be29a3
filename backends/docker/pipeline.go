package docker

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/moby/moby/api/types/container"

	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
)

// A pipeline is a connection on which many requests are sent without waiting for their responses
// (RFC 9112, section 9.3.2). So inspecting all containers takes one round trip. net/http cannot do that.
type pipeline struct {
	net.Conn
	expiry *time.Timer // runs while it is idle
}

const (
	pipelineStall = 2 * time.Second // a stuck container holds up those behind it
	pipelineIdle  = 30 * time.Second
	maxInspection = 9 << 20 // with its header
)

// takePipeline returns an idle pipeline or a new one, or nil.
func (e *Engine) takePipeline(ctx context.Context) *pipeline {
	for i := range e.pipelines {
		if p := e.pipelines[i].Swap(nil); p != nil && p.expiry.Stop() {
			return p
		}
	}
	if r := e.routeOverSSH(); r != nil && e.isDistant() {
		if c, err := r.dial(ctx); err == nil {
			return &pipeline{Conn: c}
		}
	}
	return nil
}

func (e *Engine) keepPipeline(p *pipeline) {
	p.expiry = time.AfterFunc(pipelineIdle, func() { p.Close() })
	for i := range e.pipelines {
		if e.pipelines[i].CompareAndSwap(nil, p) {
			return
		}
	}
	p.Close()
}

func (e *Engine) preparePipeline(ctx context.Context) {
	if p := e.takePipeline(ctx); p != nil {
		e.keepPipeline(p)
	}
}

// inspectPipelined adds inspections to out. It stops at any trouble, and returns the IDs that are
// left for ordinary requests, which can say what is wrong.
func (e *Engine) inspectPipelined(ctx context.Context, version string, ids []string, out map[string]known) (left []string) {
	p := e.takePipeline(ctx)
	if p == nil {
		return ids
	}
	defer context.AfterFunc(ctx, func() { p.Close() })()

	var text bytes.Buffer
	requests := make([]*http.Request, len(ids))
	for i, id := range ids {
		path := "/v" + version + "/containers/" + url.PathEscape(id) + "/json"
		requests[i] = &http.Request{URL: &url.URL{Host: "engine.invalid", Path: path}, Header: http.Header{"User-Agent": {"ringside"}}}
		_ = requests[i].Write(&text) // a buffer takes everything
	}
	safe.Go("docker pipeline", func() { _, _ = text.WriteTo(p) }) // the reader notices a failure

	limited := &io.LimitedReader{R: p}
	responses := bufio.NewReader(limited)
	for i, id := range ids {
		limited.N = maxInspection
		_ = p.SetReadDeadline(time.Now().Add(pipelineStall))
		in, err := e.readInspection(responses, requests[i])
		if IsNotFound(err) {
			continue
		}
		if err != nil || in.ID != id {
			p.Close()
			return ids[i:]
		}

		out[id] = knownOf(&in)
		bound.Progress(ctx)
	}

	e.keepPipeline(p)
	return nil
}

func (e *Engine) readInspection(responses *bufio.Reader, request *http.Request) (in container.InspectResponse, err error) {
	res, err := http.ReadResponse(responses, request)
	if err != nil {
		return in, err
	}
	e.rule(request).Hold(res)
	defer res.Body.Close()

	body, err := bound.Body(res)
	if err != nil {
		return in, err
	}
	if res.StatusCode == http.StatusNotFound {
		return in, errGone
	}
	err = json.Unmarshal(body, &in)
	return in, err
}
