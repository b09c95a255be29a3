package dockerfile

import (
	"cmp"
	"encoding/csv"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/distribution/reference"

	"ringside/backends/docker"
)

// Flags is what a command line of docker build says.
type Flags struct {
	Names            []string // of all that are given: "--secret"
	Arguments        map[string]string
	Target, Platform string
	File             string // a full path, unless it is "-" or the context is a URL
	Pull             bool

	SecretFiles  []string // full paths
	SecretValues []string // of those that come from variables

	Directories map[string]string // the full paths of the named contexts on this machine
	contexts    map[string]string
}

func readFlags(b docker.Build) Flags {
	f := Flags{Arguments: map[string]string{}, Directories: map[string]string{}, contexts: map[string]string{}}
	for i, arg := range b.Flags {
		if !strings.HasPrefix(arg, "-") {
			continue
		}
		flag, value, isJoined := strings.Cut(arg, "=")
		if !isJoined && i+1 < len(b.Flags) {
			value = b.Flags[i+1]
		}
		f.Names = append(f.Names, flag)

		name, text, isAssigned := strings.Cut(value, "=")
		switch flag {
		case "--build-arg":
			if !isAssigned {
				text, isAssigned = lookUp(b, name)
			}
			if isAssigned {
				f.Arguments[name] = text
			}
		case "--build-context":
			f.contexts[Familiar(name)] = text
			if info, err := os.Stat(fullPath(b, text)); err == nil && info.IsDir() {
				f.Directories[Familiar(name)] = fullPath(b, text)
			}
		case "--secret":
			f.addSecret(b, value)
		case "--target":
			f.Target = value
		case "--platform":
			f.Platform = value
		case "--file", "-f":
			f.File = fullPath(b, value)
		case "--pull":
			isTrue, _ := strconv.ParseBool(value)
			f.Pull = isTrue || !isJoined
		}
	}
	return f
}

// addSecret reads "id=token,src=token.txt". An ID alone names a variable, or else a file.
func (f *Flags) addSecret(b docker.Build, text string) {
	options := readOptions(text)
	source := cmp.Or(options["src"], options["source"])

	variable := options["env"]
	if variable == "" && (source == "" || options["type"] == "env") {
		variable = cmp.Or(source, options["id"])
	}

	if value, isSet := lookUp(b, variable); isSet {
		f.SecretValues = append(f.SecretValues, value)
	} else if options["env"] == "" {
		f.SecretFiles = append(f.SecretFiles, fullPath(b, cmp.Or(source, options["id"])))
	}
}

func readOptions(text string) map[string]string {
	fields, _ := csv.NewReader(strings.NewReader(text)).Read() // docker reports what is malformed
	options := map[string]string{}
	for _, field := range fields {
		key, value, _ := strings.Cut(field, "=")
		options[strings.ToLower(key)] = value
	}
	return options
}

func lookUp(b docker.Build, name string) (value string, isSet bool) {
	for _, variable := range slices.Backward(b.Env) {
		if value, isSet = strings.CutPrefix(variable, name+"="); isSet {
			return value, true
		}
	}
	return os.LookupEnv(name)
}

func fullPath(b docker.Build, file string) string {
	if file == "-" || filepath.IsAbs(file) || b.IsFromURL() {
		return file
	}
	return filepath.Join(b.Context, file)
}

// Familiar returns the spelling by which the names of images, stages and contexts are compared.
func Familiar(name string) string {
	if named, err := reference.ParseNormalizedNamed(name); err == nil {
		return strings.TrimSuffix(reference.FamiliarString(named), ":latest")
	}
	return name
}
