package compose

import (
	"cmp"
	"fmt"
	"path"
	"path/filepath"

	"github.com/compose-spec/compose-go/v2/types"

	"ringside/backends/base/bound"
	"ringside/backends/base/redact"
	"ringside/backends/base/secrets"
	"ringside/backends/docker"
)

// registerSecrets makes those in a project's variables and secret files known.
func (r *reader) registerSecrets(p *types.Project) {
	names := fmt.Sprintln(p.Name, r.dir, r.Vars, p.VolumeNames(), p.NetworkNames())
	var found []string
	for _, s := range p.AllServices() {
		names += fmt.Sprintln(p.Name+"-"+s.Name, p.Name+"_"+s.Name, s.ContainerName, s.Image)
		found = append(found, redact.InVariables(s.Environment.ToMapping().Values())...)
	}

	for _, def := range p.Secrets {
		found = append(found, def.Content, p.Environment[def.Environment])
	}
	for _, file := range r.listSecretFiles(p) {
		text, _ := bound.File(file, docker.MaxSecretFile) // whoever copies it reports that
		found = append(found, redact.InFile(string(text))...)
	}

	for _, secret := range found {
		secrets.Copied(secret, names)
	}
}

// listSecretFiles returns the files of a project's secrets, and those that stand in for them in this environment.
func (r *reader) listSecretFiles(p *types.Project) (files []string) {
	for _, name := range p.SecretNames() {
		if file := p.Secrets[name].File; file != "" {
			own, _ := r.envFile(file)
			files = append(files, file, own)
		}
	}
	return files
}

func (r *reader) listEnvFiles(p *types.Project) (files []string) {
	for _, s := range p.AllServices() {
		for _, f := range s.EnvFiles {
			files = append(files, f.Path)
		}
	}
	for _, own := range r.Settings.EnvFiles {
		own, _ = filepath.Abs(own)
		files = append(files, own)
	}
	return files
}

// secretPaths returns where a service's container has its secrets.
func secretPaths(s types.ServiceConfig) (paths []string) {
	for _, ref := range s.Secrets {
		target := cmp.Or(ref.Target, ref.Source)
		if !path.IsAbs(target) {
			target = path.Join("/run/secrets", target)
		}
		paths = append(paths, target)
	}
	return paths
}
