package record

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"ringside/backends/base/human"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/secrets"
	"ringside/backends/docker"
)

// withheld starts the fingerprint that stands for a value. No variable or argument can contain it.
const withheld = "\x00"

// shortValue is the length up to which a fingerprint would hide nothing: "4", "true", "debug".
const shortValue = 5

// Seal returns a container's settings without anything that could be a secret. A value stays only if it
// does not look like one, and is very short or spelled out in the Compose file, whose text is written.
// Any other is replaced by a fingerprint, with which Unseal finds it where it is stored anyway.
func Seal(spec docker.Spec, run, written string) json.RawMessage {
	var own docker.Spec
	raw, _ := json.Marshal(spec) // the API's own types always marshal
	_ = json.Unmarshal(raw, &own)
	delete(own.Config.Labels, docker.LabelRecord)

	replaceValues(&own, func(_, value string, suspect bool) string {
		spelledOut := !slices.ContainsFunc(strings.Fields(value), func(word string) bool { return !strings.Contains(written, word) })
		secret := suspect || secrets.Mask(value) != value
		if value == "" || !secret && (spelledOut || len(value) <= shortValue) {
			return value
		}
		return fingerprint(run, value)
	})

	raw, _ = json.Marshal(own)
	return raw
}

// Unseal is the reverse of Seal. It looks for the withheld values in other containers, and in the
// Compose file's definition of today. Only that definition says which local files to copy: a record
// comes from an engine, and must not choose them.
func Unseal(settings json.RawMessage, run string, today docker.Spec, others []docker.Spec) (spec docker.Spec, err error) {
	if err := json.Unmarshal(settings, &spec); err != nil {
		return spec, fmt.Errorf("cannot read its record: %w", err)
	}

	known := map[string]string{}
	for _, source := range append(slices.Clip(others), today) {
		replaceValues(&source, func(_, value string, _ bool) string {
			known[fingerprint(run, value)] = value
			return value
		})
	}

	var lost []string
	replaceValues(&spec, func(name, value string, _ bool) string {
		if strings.HasPrefix(value, withheld) && known[value] == "" {
			lost = append(lost, name)
		}
		return cmp.Or(known[value], value)
	})

	for i, f := range spec.Files {
		at := slices.IndexFunc(today.Files, func(now docker.File) bool { return now.Target == f.Target })
		if f.Source != "" && at < 0 {
			lost = append(lost, f.Target)
		} else if f.Source != "" {
			spec.Files[i] = today.Files[at]
		}
	}

	if lost != nil {
		return docker.Spec{}, fmt.Errorf("the Compose file and the other containers no longer have this container's value of %s", sanitize.Line(human.Few(slices.Compact(lost), 3)))
	}
	return spec, nil
}

// fingerprint is short on purpose: it tells a few hundred values apart, but cannot confirm a guess
// among billions.
func fingerprint(run, value string) string {
	sum := sha256.Sum256([]byte(run + withheld + value))
	return withheld + hex.EncodeToString(sum[:4])
}

// replaceValues replaces each free text of a spec. suspect is set for one that looks like a secret.
func replaceValues(s *docker.Spec, replace func(name, value string, suspect bool) string) {
	for i, variable := range s.Config.Env {
		if name, value, ok := strings.Cut(variable, "="); ok {
			s.Config.Env[i] = name + "=" + replace(name, value, redact.Value(name, value, true) != value)
		}
	}

	inArguments := func(name string, args []string) {
		shown := slices.Clone(redact.Args(args))
		for i, arg := range args {
			args[i] = replace(name, arg, shown[i] != arg || redact.Command(arg) != arg)
		}
	}
	inArguments("command", s.Config.Cmd)
	inArguments("entrypoint", s.Config.Entrypoint)
	if h := s.Config.Healthcheck; h != nil && len(h.Test) > 0 {
		inArguments("healthcheck", h.Test[1:])
	}

	options := []map[string]string{s.Config.Labels, s.Host.LogConfig.Config, s.Host.Annotations}
	for _, m := range s.Host.Mounts {
		if o := m.VolumeOptions; o != nil && o.DriverConfig != nil {
			options = append(options, o.DriverConfig.Options)
		}
	}
	for _, values := range options {
		for name, value := range values {
			if !strings.HasPrefix(name, "ringside.") && !strings.HasPrefix(name, "com.docker.compose.") {
				values[name] = replace(name, value, redact.Value(name, value, false) != value)
			}
		}
	}

	for i, f := range s.Files {
		s.Files[i].Content = replace(f.Target, f.Content, true)
	}
}
