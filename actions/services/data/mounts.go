package data

import (
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker"
)

var (
	// ofTheSystem matches the directories of a host that belong to no application.
	ofTheSystem = lazyregexp.New(`^/(|home|root|tmp|usr|var|var/(lib|log|tmp))$|` +
		`^/(s?bin|boot|dev|etc|lib\d*|proc|run|sys|usr/(s?bin|lib\d*|share)|var/(log|run))(/|$)|^/var/lib/docker(/[^/]*)?$`)

	// settingsFile matches the single files that containers are given, and do not write.
	settingsFile = lazyregexp.New(`\.(sock|socket|conf|cnf|cfg|ini|ya?ml|toml|pem|crt|key|sh|sql|env)$`)

	scratchPath  = lazyregexp.New(`^(/var)?/(tmp|run|cache|log)(/|$)`)
	socketPath   = lazyregexp.New(`^(/var)?/run(/|$)`)
	settingsPath = lazyregexp.New(`^/(etc/|run/secrets(/|$)|docker-entrypoint-initdb\.d(/|$))`)
)

// IsScratch reports whether no program expects to keep its files at a container's path.
func IsScratch(at string) bool { return scratchPath.MatchString(at) }

// IsSetting reports whether images look at a path for configuration, secrets or scripts that set them up.
func IsSetting(at string) bool { return settingsPath.MatchString(at) }

// IsIn reports whether a container needs what it has written to a mount.
func IsIn(m docker.Storage) bool { return mayBeIn(m) && !IsScratch(m.Path) }

// mayBeIn is true for caches and logs as well. A backup saves those if somebody has given them a place.
func mayBeIn(m docker.Storage) bool {
	return m.Written && !ofTheSystem.MatchString(m.OnHost) && !settingsFile.MatchString(m.OnHost)
}

func isNamedVolume(m docker.Storage) bool { return m.Volume != "" && !m.Unnamed }

// FindMountOf returns the innermost of a container's mounts that has a path.
func FindMountOf(mounts []docker.Storage, at string) (found docker.Storage, ok bool) {
	for _, m := range mounts {
		if strings.HasPrefix(at+"/", m.Path+"/") && len(m.Path) > len(found.Path) {
			found = m
		}
	}
	return found, found.Path != ""
}

// IsKept reports whether a part with the given mounts still has some data. It may have moved to another path,
// unless other data takes its place.
func IsKept(had docker.Storage, mounts []docker.Storage) bool {
	if i := slices.IndexFunc(mounts, func(m docker.Storage) bool { return m.Path == had.Path }); i >= 0 {
		return mounts[i].Source() == had.Source()
	}
	return slices.ContainsFunc(mounts, func(m docker.Storage) bool { return m.Source() == had.Source() })
}
