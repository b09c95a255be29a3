package webserver

import (
	"path"
	"slices"
	"strings"
)

// usualLogs are those that a configuration need not name.
var usualLogs = map[string][]string{"nginx": {"/var/log/nginx/access.log"}, "haproxy": {"/var/log/haproxy.log"}}

// findFiles returns the paths of those logs that are files on the host.
func (c *config) findFiles(logs []string) (files []string) {
	if c.Container != "" {
		return nil
	}

	for _, file := range logs {
		file = strings.Replace(file, "${APACHE_LOG_DIR}", "/var/log/apache2", 1)
		if name, isRelative := strings.CutPrefix(file, "logs/"); isRelative {
			file = path.Join("/var/log", c.Program, name)
		}
		if path.IsAbs(file) && !strings.HasPrefix(file, "/dev/") && !slices.Contains(files, file) {
			files = append(files, file)
		}
	}
	return files
}
