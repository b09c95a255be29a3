

# The rest holds every task to the file "rules" in $RINGSIDE_OUT. Ansible has no hook before a task
# acts, so it wraps the methods that all of them pass through. Ringside plans a change only for
# hosts on which the preview shows that this worked.
import fcntl
import inspect

from ansible.errors import AnsibleConnectionFailure
from ansible.inventory.manager import split_host_pattern
from ansible.plugins.action import ActionBase

SERVICES = ("service", "systemd", "systemd_service", "sysvinit")
COMMANDS = ("command", "shell", "script", "raw")
HERE = ("localhost", "127.0.0.1", "::1")

with open(os.path.join(OUT, "rules")) as f:
    RULES = json.load(f)
WHOLE = set(RULES.get("whole", ()))


def refuse(host: Optional[str], why: str) -> NoReturn:
    write(host=host, refused=why)
    raise AnsibleConnectionFailure("Ringside: " + why)  # a rescue section cannot catch this


def admit_on_host(task: Task, host: str) -> None:
    if task.delegate_to and task.delegate_to != host:
        refuse(host, 'task "%s" has delegate_to, which needs playbook: in place of ansible:' % task.get_name())
    if task.run_once and RULES.get("several"):
        refuse(host, 'task "%s" has run_once, which needs playbook: in place of ansible:' % task.get_name())


def admit_task(task: Task, host: str) -> None:
    target = task.delegate_to or host
    if RULES.get("on_host"):
        admit_on_host(task, host)
    elif host in HERE and host not in RULES["hosts"]:
        if not local_play:
            refuse(host, "the play does not name localhost")
    elif host not in RULES["hosts"] and not RULES.get("gathers"):
        refuse(host, "%s is not one of the hosts of this wave" % host)
    if pace.admitted is not None and host not in pace.admitted:
        refuse(host, "%s is not one of the hosts of this wave" % host)
    if host in RULES.get("unmarked", ()) and not task.check_mode and task.changed_when not in (False, [False]):
        refuse(host, 'no marker, and task "%s" would really run in a preview' % task.get_name())
    if target != host and target in RULES["held"]:
        refuse(host, "it delegates to %s, which is %s" % (target, RULES["held"][target]))
    name = str(service_of(task.args))
    starts = module_of(task) in SERVICES and task.args.get("state") not in (None, "stopped") and not task.check_mode
    if starts and name in RULES["held_units"].get(target, ()):
        refuse(host, "%s is on hold on %s, and a task would start it" % (name, target))


def admit_machine(action: ActionBase, variables: Values) -> bool:
    """Reads the marker through the task's own connection, once for each machine."""
    host, connection = variables.get("inventory_hostname"), action._connection
    target = action._task.delegate_to or host
    if getattr(connection, "force_persistence", False):  # a device's API, which has no files
        return False
    local = connection.transport.split(".")[-1] == "local"
    if local and (target in HERE and target not in RULES["hosts"] or variables["hostvars"][target].get("ansible_connection") != "local"):
        return False  # this task, not the host, is meant to run on the control machine
    key = "%s %s %s %s" % (target, connection.transport, action._play_context.remote_addr, action._play_context.port)
    seen = flag("seen %s %s %s" % (host, key, RULES["hosts"].get(target)))
    if os.path.exists(seen):
        return True
    answer = execute(action, 'echo "uid=$(id -u);user=$(id -un);"; ' + RULES["identify"], sudoable=False)
    words = answer["stdout"].partition("ringside:")[2].split()
    marker = {}
    for word in reversed(words[1:]):
        marker[word.partition("=")[0]] = word.partition("=")[2]
    where = "Ansible reaches %s" % words[0] if words and target == host else "it delegates to %s" % target
    if not words:
        refuse(host, "the marker of %s cannot be read through Ansible's connection" % target)
    only_looks = not marker and host in RULES.get("unmarked", ())
    if marker.get("environment", "").lower() not in RULES["environments"] and not only_looks:
        refuse(host, "%s, %s" % (where, "whose marker says " + marker["environment"] if marker.get("environment") else "which has no marker"))
    expected = RULES["hosts"].get(target)
    if expected not in (None, "?") and expected.split() != words:
        refuse(host, "%s, which is not the machine that Ringside logs in to (%s)" % (where, expected.split()[0]))
    if target != host and marker.get("host") in RULES["held"]:
        refuse(host, "%s, which is %s" % (where, RULES["held"][marker["host"]]))
    write(host=host, reached=target, marked=marker.get("host", ""), root=target if "uid=0;" in answer["stdout"] else "")
    if target == host:
        write(host=host, user=answer["stdout"].partition(";user=")[2].partition(";")[0])
    open(seen, "w").close()
    return True


def note_rights(action: ActionBase, variables: Values) -> None:
    """Tells when a backup needs root. Variables can ask for that too, unseen in the task."""
    if action._connection.become:
        host = variables.get("inventory_hostname")
        target = action._task.delegate_to or host
        user = str(action.get_become_option("become_user") or "root")
        noted = flag("become %s %s %s" % (host, target, user))
        if not os.path.exists(noted):
            write(host=host, root=target, user=user + " (become)" if target == host else "")
            open(noted, "w").close()


def guarded_run(self: ActionBase, tmp: object = None, task_vars: Optional[Values] = None) -> object:
    self._ringside_vars = task_vars or {}
    admit_task(self._task, self._ringside_vars.get("inventory_hostname"))
    if self._task.no_log:
        open(begun(self._ringside_vars.get("inventory_hostname"), self._task), "w").close()
    # synchronize is about to trade this connection for rsync's own, and raw does not use it in a dry run.
    if module_of(self._task) in ("synchronize", "raw") and not RULES.get("on_host") and admit_machine(self, self._ringside_vars):
        note_rights(self, self._ringside_vars)
    return run(self, tmp, task_vars)


def guarded_execute(self: ActionBase, cmd: str, *args: Any, **more: Any) -> object:
    variables = getattr(self, "_ringside_vars", None) or current
    if admit_machine(self, variables):
        note_rights(self, variables)
        cmd = ": %s; %s" % (RULES["tag"], cmd)  # a rollback finds what still runs by this word
    return execute(self, cmd, *args, **more)


def foresee_new_service(self: ActionBase, *args: Any, **more: Any) -> Values:
    """Lets a dry run go on past a service that is missing only because the dry run did not install it."""
    result, task = execute_module(self, *args, **more), self._task
    is_missing = task.check_mode and module_of(task) in SERVICES and "Could not find the requested service" in str(result.get("msg"))
    if not is_missing:
        return result

    machine = task.delegate_to or getattr(self, "_ringside_vars", {}).get("inventory_hostname")
    if os.path.exists(installed(machine)) or os.path.exists(installed(machine, str(service_of(task.args)))):
        return {"changed": True, "new_service": True}
    return result


def note_worker(self: Any, *args: Any, **more: Any) -> object:
    """Keeps the task and the variables of the worker that is about to be forked."""
    global upcoming
    upcoming = inspect.signature(new_worker).bind(self, *args, **more).arguments
    return new_worker(self, *args, **more)


def remember(self: Any, *args: Any, **more: Any) -> object:
    # Each task runs in a process of its own. Some plugins run commands without calling
    # ActionBase.run first.
    global current
    current, task = upcoming["task_vars"], upcoming["task"]
    if pace.admitted is None and pace.hangs_on_check_mode(task, current):
        open(hidden(current.get("inventory_hostname"), task), "w").close()
    if os.getpgrp() != os.getpid():
        return start(self, *args, **more)
    # Since Ansible 2.19 it has left the job's process group, so it says where to find it.
    with open(os.path.join(OUT, "worker-%d" % os.getpid()), "w") as mark:
        fcntl.flock(mark, fcntl.LOCK_EX)
        try:
            return start(self, *args, **more)
        finally:
            os.unlink(mark.name)


def own_batches(self: Executor, play: Play) -> Batches:
    """Leaves this machine out of a play that is for other hosts too, unless the play names it."""
    global local_play
    listed = self._inventory.get_hosts(play.hosts, ignore_limits=True, ignore_restrictions=True)
    local_play = any(name in HERE for name in split_host_pattern(play.hosts)) or all(h.name in HERE for h in listed)
    if local_play:
        return batches(self, play)
    kept = [[h for h in batch if h.name not in HERE or h.name in RULES["hosts"]] for batch in batches(self, play)]
    return [batch for batch in kept if batch]


def whole_play(self: Any, *args: Any, **more: Any) -> Values:
    """Lets a play list all hosts of the change, as it would without --limit and smaller batches."""
    variables = magic(self, *args, **more)
    play: Play = more.get("play") or args and args[0]
    if "ansible_play_hosts_all" not in variables or "{{" in str(play.hosts):
        return variables
    names = WHOLE.union(variables["ansible_play_hosts_all"])
    listed = self._inventory.get_hosts(play.hosts or "all", ignore_limits=True, ignore_restrictions=True)
    variables["ansible_play_hosts_all"] = [h.name for h in listed if h.name in names]
    active = [name for name in variables["ansible_play_hosts_all"] if name not in play._removed_hosts]
    for key in ("ansible_play_hosts",) if play.serial else ("ansible_play_hosts", "ansible_play_batch", "play_hosts"):
        if key in variables:
            variables[key] = active[:]
    return variables
