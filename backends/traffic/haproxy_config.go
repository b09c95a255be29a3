package traffic

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
)

const nameConfigHint = `set "config" to all the files and directories that HAProxy gets with -f, in that order`

// readConfig returns HAProxy's whole configuration, and its files.
func (h *haproxy) readConfig(ctx context.Context) (text string, files []string, _ error) {
	files, err := h.findConfigFiles(ctx)
	if err != nil {
		return "", nil, err
	}

	for _, file := range files {
		part, err := h.on.read(ctx, file, maxFile)
		if err != nil {
			return "", nil, configUnread(file, err)
		}
		text += string(part) + "\n"
	}
	return text, files, nil
}

func configUnread(file string, err error) error {
	unread := &reason{why: sanitize.Line(fmt.Sprintf("cannot read %s: %v", file, err)), err: err}
	if errors.Is(err, fs.ErrNotExist) {
		unread.hint = nameConfigHint
	}
	return unread
}

// findConfigFiles asks HAProxy, unless the paths are configured: in a container, it has other paths than its host.
func (h *haproxy) findConfigFiles(ctx context.Context) (files []string, _ error) {
	loaded, err := h.listLoadedFiles(ctx)
	if err != nil {
		return nil, err
	}

	if h.Config == nil {
		if loaded == nil {
			return nil, &reason{why: "HAProxy does not say which files it has loaded", hint: nameConfigHint}
		}
		if i := slices.IndexFunc(loaded, func(file string) bool { return !path.IsAbs(file) }); i >= 0 {
			return nil, &reason{why: "HAProxy has loaded " + sanitize.Line(loaded[i]) + " from an unknown directory", hint: nameConfigHint}
		}
		return loaded, nil
	}

	for _, configured := range h.Config {
		names, isDirectory, err := h.on.listFiles(ctx, configured)
		if err != nil {
			return nil, configUnread(configured, err)
		}
		if !isDirectory {
			files = append(files, configured)
		}
		for _, name := range slices.Sorted(slices.Values(names)) {
			if strings.HasSuffix(name, ".cfg") && !strings.HasPrefix(name, ".") { // as HAProxy does
				files = append(files, path.Join(configured, name))
			}
		}
	}
	if len(files) < len(loaded) {
		why := fmt.Sprintf(`HAProxy has loaded %s, but "config" has only %d: %s`, human.Count(len(loaded), "file"), len(files), human.Some(loaded))
		return nil, &reason{why: sanitize.Line(why), hint: nameConfigHint}
	}
	return files, nil
}

// listLoadedFiles reads an answer such as
//
//	HAPROXY_CFGFILES=/etc/haproxy/haproxy.cfg;/etc/haproxy/conf.d/web.cfg
func (h *haproxy) listLoadedFiles(ctx context.Context) (files []string, _ error) {
	answer, err := h.command(ctx, "show env HAPROXY_CFGFILES")
	list, isSet := strings.CutPrefix(strings.TrimSpace(answer), "HAPROXY_CFGFILES=")
	if err != nil || !isSet {
		return nil, err
	}
	for file := range strings.SplitSeq(list, ";") {
		files = append(files, path.Clean(file))
	}
	return files, nil
}
