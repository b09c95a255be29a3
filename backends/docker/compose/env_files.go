package compose

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/types"

	"ringside/backends/base/ownfile"
)

// envFile returns the file of variables that this environment reads instead of the given one, if it has its own.
func (s Source) envFile(file string) (_ string, isOwn bool) {
	wanted, _ := filepath.Abs(file)
	for replaced, own := range s.Settings.EnvFiles {
		if full, _ := filepath.Abs(replaced); full == wanted {
			own, _ = filepath.Abs(own)
			return own, true
		}
	}
	return file, false
}

// useOwnEnvFiles changes a service's env_file. A missing replacement is an error, even for an optional file.
func (s Source) useOwnEnvFiles(files []types.EnvFile) {
	for i, f := range files {
		if own, isOwn := s.envFile(f.Path); isOwn {
			files[i].Path = own
			files[i].Required = true
		}
	}
}

// addVariables fills in where a project's variables come from, what they are, and which hosts are its own.
func (out *Outline) addVariables(r *reader, p *types.Project) {
	files := []string{filepath.Join(r.dir, ".env")}
	for _, s := range p.AllServices() {
		out.Hosts = append(out.Hosts, s.Name, s.ContainerName, s.Hostname)
		for _, network := range s.Networks {
			if network != nil {
				out.Hosts = append(out.Hosts, network.Aliases...)
			}
		}
		for _, link := range s.Links {
			_, alias, _ := strings.Cut(link, ":")
			out.Hosts = append(out.Hosts, alias)
		}
		for _, f := range s.EnvFiles {
			files = append(files, f.Path)
		}
	}
	for i, host := range out.Hosts {
		out.Hosts[i] = strings.ToLower(host)
	}

	for _, file := range slices.Compact(slices.Sorted(slices.Values(files))) {
		if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() {
			out.EnvFiles = append(out.EnvFiles, file)
		}
	}

	for _, name := range p.SecretNames() {
		if file := p.Secrets[name].File; file != "" && !slices.Contains(slices.Concat(out.EnvFiles, out.SecretFiles), file) {
			out.SecretFiles = append(out.SecretFiles, file)
		}
	}
	for _, f := range r.files {
		out.Written += string(f.Content) + "\n"
	}

	resolved, _ := r.resolve(copyProject(p)) // Read reports a missing file
	for _, s := range cmp.Or(resolved, p).Services {
		out.Variables = append(out.Variables, s.Environment.ToMapping().Values())
	}
}

// ReadEnvFile returns the text of a file of variables, and their values as Compose reads them.
func ReadEnvFile(file string) (text string, values map[string]string, _ error) {
	raw, err := readSmall(file)
	if err != nil {
		return "", nil, err
	}
	if values, err = dotenv.GetEnvFromFile(types.NewMapping(os.Environ()), []string{file}); err != nil {
		return "", nil, fmt.Errorf("cannot read %s: %s", file, unquoted(err))
	}
	return ownfile.Text(raw), values, nil
}
