package docker

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// Environ returns the environment variables that point the docker CLI at this engine. It
// links the engine's TLS files into dir, because docker expects fixed names. Until ctx ends,
// fleet.DockerEnv can replace an SSH login with Ringside's own.
func (e *Engine) Environ(ctx context.Context, dir string) ([]string, error) {
	env := []string{"DOCKER_HOST=" + e.spec.Address + e.spec.Socket, "DOCKER_CONTEXT=" + e.spec.Context, "DOCKER_TLS=", "DOCKER_TLS_VERIFY=", "DOCKER_CERT_PATH="}
	if socket := e.lendSocket(ctx); socket != "" {
		env = append(env, fleet.LentSocket+"="+socket)
	}

	t := e.spec.TLS
	if t == nil {
		return env, nil
	}
	for name, file := range map[string]string{"ca.pem": t.CA, "cert.pem": t.Cert, "key.pem": t.Key} {
		if abs, err := filepath.Abs(file); file != "" {
			if err := errors.Join(err, os.Symlink(abs, filepath.Join(dir, name))); err != nil {
				return nil, err
			}
		}
	}
	if t.SkipVerify {
		return append(env, "DOCKER_CERT_PATH="+dir, "DOCKER_TLS=1"), nil
	}
	return append(env, "DOCKER_CERT_PATH="+dir, "DOCKER_TLS_VERIFY=1"), nil
}

// BuiltOn reports whether an image starts with the layers of base.
func (e *Engine) BuiltOn(ctx context.Context, image, base string) (bool, error) {
	cl, err := e.open()
	if err != nil {
		return false, err
	}
	var layers [2][]string
	for i, ref := range []string{image, base} {
		if _, err := imageName(ref); err != nil {
			return false, e.fail("find image", err)
		}
		img, err := cl.ImageInspect(ctx, ref)
		if err != nil {
			return false, e.fail("find image "+sanitize.Line(ref), err)
		}
		layers[i] = img.RootFS.Layers
	}
	return len(layers[0]) >= len(layers[1]) && slices.Equal(layers[0][:len(layers[1])], layers[1]), nil
}

// Stamp creates a copy of image with extra labels and names it ref. It does so by
// committing a container that is never started; scratch is that container's name.
func (e *Engine) Stamp(ctx context.Context, image, ref, scratch string, labels map[string]string) error {
	cl, err := e.open()
	if err != nil {
		return err
	}
	op := "stamp " + sanitize.Line(ref)
	c, err := cl.ContainerCreate(ctx, client.ContainerCreateOptions{Name: scratch, Config: &container.Config{Image: image, Labels: labels},
		HostConfig: &container.HostConfig{NetworkMode: "none"}})
	if err != nil {
		return e.fail(op, err)
	}
	if _, err := cl.ContainerCommit(ctx, c.ID, client.ContainerCommitOptions{Reference: ref, Comment: "stamped by Ringside"}); err != nil {
		return e.fail(op, err)
	}
	return e.Remove(ctx, c.ID, true, true)
}

// TagAs gives an image another name.
func (e *Engine) TagAs(ctx context.Context, image, ref string) error {
	cl, err := e.open()
	if err != nil {
		return err
	}
	_, err = cl.ImageTag(ctx, client.ImageTagOptions{Source: image, Target: ref})
	return e.fail("tag "+sanitize.Line(ref), err)
}

var pushedDigest = lazyregexp.New(`: digest: (sha256:[0-9a-f]{64}) `)

// Push tells the engine to push an image, and returns the digest that the engine reports.
func (e *Engine) Push(ctx context.Context, ref string, progress func(PullProgress)) (digest string, err error) {
	err = e.callRegistry(ctx, "push", ref, func(cl client.APIClient, auth string) error {
		if auth == "" {
			auth = "e30=" // "{}": older engines require the header
		}
		stream, err := cl.ImagePush(ctx, ref, client.ImagePushOptions{RegistryAuth: auth})
		if err != nil {
			return err
		}
		defer stream.Close()
		for m, err := range stream.JSONMessages(ctx) {
			switch {
			case err != nil:
				return err
			case m.Error != nil:
				return m.Error
			case m.Progress != nil && strings.HasPrefix(m.Status, "Pushing"):
				progress(PullProgress{Layer: sanitize.Line(m.ID), Current: m.Progress.Current, Total: m.Progress.Total})
			}
			if found := pushedDigest.FindStringSubmatch(m.Status); found != nil {
				digest = found[1]
			}
		}
		return nil
	})
	if err != nil {
		return "", err
	}
	if digest == "" {
		return "", e.fail("push "+sanitize.Line(ref), &reason{why: "the engine reported no digest"})
	}
	return digest, nil
}
