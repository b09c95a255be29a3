package compose

import (
	"slices"
	"strings"
)

// honoured lists the service keys that are applied to the container. `*` matches any name
// and `[]` a list entry. All other keys are rejected, so that new ones in the specification
// are never silently ignored.
var honoured = []string{
	"annotations.*",
	"cap_add", "cap_drop", "cgroup", "cgroup_parent",
	"command", "entrypoint",
	"cpu_period", "cpu_quota", "cpu_rt_period", "cpu_rt_runtime", "cpu_shares", "cpus", "cpuset",
	"depends_on.*.condition", "depends_on.*.required",
	"deploy.replicas", "deploy.resources.limits.cpus", "deploy.resources.limits.memory", "deploy.resources.limits.pids",
	"deploy.resources.reservations.memory",
	"device_cgroup_rules", "devices.[].permissions", "devices.[].source", "devices.[].target",
	"dns", "dns_opt", "dns_search", "domainname", "hostname",
	"env_file.[].format", "env_file.[].path", "env_file.[].required", "environment.*",
	"expose", "extends.file", "extends.service", "extra_hosts.*", "group_add",
	"healthcheck.disable", "healthcheck.interval", "healthcheck.retries", "healthcheck.start_interval",
	"healthcheck.start_period", "healthcheck.test", "healthcheck.timeout",
	"image", "init", "ipc", "label_file", "labels.*",
	"logging.driver", "logging.options.*",
	"mem_limit", "mem_reservation", "mem_swappiness", "memswap_limit",
	"network_mode", "networks.*.aliases", "networks.*.driver_opts.*", "networks.*.gw_priority", "networks.*.priority",
	"oom_kill_disable", "oom_score_adj", "pid", "pids_limit",
	"ports.[].app_protocol", "ports.[].host_ip", "ports.[].mode", "ports.[].name", "ports.[].protocol", "ports.[].published", "ports.[].target",
	"privileged", "profiles", "pull_policy", "read_only", "restart", "runtime", "scale", "security_opt", "shm_size",
	"stdin_open", "stop_grace_period", "stop_signal", "storage_opt", "sysctls.*", "tmpfs", "tty",
	"ulimits.*.hard", "ulimits.*.soft", "user", "userns_mode", "uts",
	"volumes.[].bind.create_host_path", "volumes.[].bind.propagation", "volumes.[].bind.recursive", "volumes.[].bind.selinux",
	"volumes.[].consistency", "volumes.[].read_only", "volumes.[].source", "volumes.[].target", "volumes.[].type",
	"volumes.[].tmpfs.mode", "volumes.[].tmpfs.size", "volumes.[].volume.labels.*", "volumes.[].volume.nocopy", "volumes.[].volume.subpath",
	"working_dir",
}

// refused explains why a key is not supported and what to do instead. Nested keys use the
// longest matching prefix.
var refused = map[string]string{
	"attach":             "a deploy runs in the background",
	"blkio_config":       "block device limits are not supported",
	"build":              "a deploy needs a pushed image: build and push it first, and keep build in another Compose file",
	"configs":            "these files are on the machine that runs Compose: bake them into the image, or mount them from the host",
	"container_name":     "the two colours need different names",
	"cpu_count":          "it is only for Windows containers",
	"cpu_percent":        "it is only for Windows containers",
	"credential_spec":    "it is only for Windows containers",
	"deploy":             "it is only for Swarm; under deploy, only replicas: 1 and resource limits are supported",
	"develop":            "it is only for development",
	"external_links":     "links are deprecated: use networks",
	"gpus":               "GPUs are not supported",
	"isolation":          "it is only for Windows containers",
	"links":              "links are deprecated: use networks",
	"mac_address":        "the two colours need different addresses on a network",
	"models":             "models are not supported",
	"networks":           "the two colours need different addresses and names on a network",
	"platform":           "push an image for the engine's platform",
	"post_start":         "hooks are not run: move this hook to the image's entrypoint",
	"pre_start":          "hooks are not run: move this hook to the image's entrypoint, or run it separately before the deploy",
	"pre_stop":           "hooks are not run: handle the stop signal instead",
	"provider":           "it is not a container",
	"pull_refresh_after": "a deploy pulls exactly the digest that it was given",
	"secrets":            "these files are on the machine that runs Compose: mount them from the host",
	"umask":              "it is not supported",
	"use_api_socket":     "it would give the service control of the engine",
	"volume_driver":      "set the volume's driver in the top-level volumes section",
	"volumes":            "image mounts are not supported",
	"volumes_from":       "mount the volumes directly",
	"depends_on":         "restarting with a dependency is not supported",
}

// why returns the reason that a service key is rejected.
func why(path string) string {
	for p := path; p != ""; {
		if reason, ok := refused[p]; ok {
			return reason
		}
		i := strings.LastIndexByte(p, '.')
		p = p[:max(i, 0)]
	}
	return "this version of Ringside does not support it"
}

// leadsTo reports whether path is an honoured key or a parent of one.
func leadsTo(path string) bool {
	return slices.ContainsFunc(honoured, func(k string) bool { return k == path || strings.HasPrefix(k, path+".") })
}
