# An Ansible callback plugin that writes one line of JSON per result to the file "report" in
# $RINGSIDE_OUT. masking.py, guard.py and batches.py are appended to it.
import functools
import hashlib
import json
import os
import re
from typing import Any, Callable, Dict, FrozenSet, Iterable, Iterator, List, NoReturn, Optional, Sequence, Set, Tuple

from ansible import context
from ansible.plugins.callback import CallbackBase

# Ansible publishes no types, and its classes differ between versions.
Executor = Any
Host = Any
Play = Any
Result = Any
Stats = Any
Task = Any
Batches = List[List[Host]]
Values = Dict[str, Any]  # a task's arguments, variables or result

OUT = os.environ["RINGSIDE_OUT"]
# A playbook may start another Ansible, which inherits this plugin and is none of its business.
OURS = os.environ.setdefault("RINGSIDE_OWNER", str(os.getpid())) == str(os.getpid())
TREES = ("unarchive", "synchronize", "git", "subversion")
NAMED_FILES = ("file", "lineinfile", "blockinfile", "replace")  # "name" is an alias of "path"
REPORTERS = ("debug", "assert", "fail")
PACKAGES = ("apt", "package", "apk", "pacman", "zypper", "apt_rpm", "opkg", "xbps")
REBOOT = re.compile(r"(^|[;&|\n])\s*(sudo\s+)?(/\S+/)?((systemctl\s+)?reboot|shutdown\s+-r)(\s|;|$)")


def write(**line: object) -> None:
    if OURS:
        fd = os.open(os.path.join(OUT, "report"), os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600)
        os.write(fd, (json.dumps(line) + "\n").encode())
        os.close(fd)


def flag(key: str) -> str:
    """Returns the path of a file by which Ansible's processes tell each other something."""
    return os.path.join(OUT, "flag-" + hashlib.sha256(key.encode()).hexdigest())


def begun(host: str, task: Task) -> str:
    """no_log hides why a task was skipped. This flag says that it was not for its condition."""
    return flag("begun %s %s" % (host, task._uuid))


def hidden(host: Optional[str], task: Task) -> str:
    """This flag says that a variable in a task's conditions depends on ansible_check_mode."""
    return flag("hidden %s %s" % (host, task._uuid))


def installed(machine: Optional[str], service: str = "*") -> str:
    """This flag says that a real run would have written a service's file by now. A package may bring any."""
    return flag("installed %s %s" % (machine, re.sub(r"@.*|\.service$", "", os.path.basename(service))))


def module_of(task: Task) -> str:
    return task.action.split(".")[-1]


def registered_by(task: Task) -> Set[str]:
    """Since ansible-core 2.21, register is a mapping with any number of variables."""
    return set(map(str, task.register if isinstance(task.register, dict) else filter(None, [task.register])))


def parts_of(result: Result) -> Tuple[str, Task, Values]:
    """Returns the host's name, the task and the values of a result. They are public since ansible-core 2.19."""
    host, task, values = (getattr(result, name if hasattr(result, name) else "_" + name) for name in ("host", "task", "result"))
    return host.get_name(), task, values


def needed(method: Callable[..., None]) -> Callable[..., None]:
    """Ends the playbook if a callback fails. Ansible would only warn, and go on without backups or gates."""
    @functools.wraps(method)
    def guarded(*args: Any, **more: Any) -> None:
        try:
            return method(*args, **more)
        except Exception as fault:
            if OURS:
                stop(unfit("%s: %s" % (type(fault).__name__, fault)))
    return guarded


def service_of(args: Values) -> object:
    return args.get("name") or args.get("service") or args.get("unit") or ""


def packages_of(task: Task, args: Values) -> object:
    is_package = module_of(task) in PACKAGES + ("dnf", "dnf5", "yum")
    return is_package and (args.get("name") or args.get("package") or args.get("pkg") or args.get("deb")) or ""


def reboots(task: Task) -> bool:
    command = str(task.args.get("_raw_params") or task.args.get("cmd") or "") if module_of(task) in COMMANDS else ""
    return module_of(task) == "reboot" or bool(REBOOT.search(command))


def waits_for_person(task: Task) -> bool:
    return module_of(task) == "pause" and task.args.get("seconds") is None and task.args.get("minutes") is None


def describe_pause(task: Task) -> str:
    prompt = ' ("%.200s")' % mask(str(task.args["prompt"])) if task.args.get("prompt") and not task.no_log else ""
    return 'task "%s" waits for a person%s, and nobody can answer; skip it with a condition or --skip-tags, or give it seconds' % (mask(task.get_name()), prompt)


def existed(r: Values) -> bool:
    """Reports whether the result of the file module is about something that was there before."""
    before: Any = r["diff"].get("before") if hasattr(r.get("diff"), "get") else None
    return hasattr(before, "get") and before.get("state") != "absent"


def written(module: str, args: Values, r: Values) -> Tuple[str, bool]:
    """Returns the path that a task writes, and whether it may write any file beneath it."""
    path = str(r.get("dest") or args.get("dest") or args.get("path") or args.get("destfile") or module in NAMED_FILES and args.get("name") or "")
    diffs = r.get("diff") or []
    diffs = [d for d in (diffs if isinstance(diffs, list) else [diffs]) if isinstance(d, dict)]
    if module in TREES or module == "copy" and r.get("src") and not diffs and "checksum" not in r:
        return path, True
    if module == "file":
        path = path or str(r.get("path") or "")
        was = [d["before"].get("state") for d in diffs if isinstance(d.get("before"), dict)]
        return path, args.get("state") == "absent" and "directory" in was or is_set(args.get("recurse")) and existed(r)
    if module in ("copy", "template") and not r.get("dest"):  # a dry run does not look into directories
        for d in diffs:
            if str(d.get("before_header", "")).startswith(path.rstrip("/") + "/"):
                return d["before_header"], False
        if path.endswith("/"):
            path += os.path.basename(str(args.get("src") or ""))
    return path, False


def mode_of(args: Values) -> str:
    mode = args.get("mode")
    return "%o" % mode if isinstance(mode, int) else str(mode or "")


def is_set(value: object) -> bool:
    return str(value).lower() not in ("", "none", "false", "no", "0")


def complaint_in(r: Values) -> str:
    return mask(str(r.get("msg", ""))) + (" (exit code %s)" % r["rc"] if r.get("rc") else "")


def save_output(host: str, r: Values) -> str:
    """Keeps the last megabyte of what a failed task printed, and returns the file's name. no_log leaves nothing."""
    text = "\n".join(mask(str(r[key])) for key in ("stdout", "module_stdout", "stderr", "module_stderr") if r.get(key))
    if not text or not OURS or RULES.get("on_host") or context.CLIARGS.get("check"):
        return ""
    if len(text) > 1 << 20:
        text = text[-(1 << 20):].partition("\n")[2]  # half a secret would not be recognised
    name = "failed-" + hashlib.sha256(host.encode()).hexdigest()
    with os.fdopen(os.open(os.path.join(OUT, name), os.O_WRONLY | os.O_TRUNC | os.O_CREAT, 0o600), "wb") as file:
        file.write(text.encode(errors="replace"))
    return name


def note_echoes(task: Task, r: Values) -> None:
    """Lists the variables of a task's environment that its masked result still repeats. Ringside masks the secret ones, and removes the list."""
    if not OURS or RULES.get("on_host") or context.CLIARGS.get("check"):
        return
    text = "\n".join(mask(str(r.get(key, ""))) for key in ("msg", "stdout", "module_stdout", "stderr", "module_stderr"))
    layers = task.environment if isinstance(task.environment, list) else [task.environment]
    echoed = ["%s=%s\0" % (name, value) for layer in layers if isinstance(layer, dict) for name, value in layer.items() if str(value).strip() in text]
    if echoed:
        with os.fdopen(os.open(os.path.join(OUT, "echoed"), os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600), "wb") as file:
            file.write("".join(echoed).encode(errors="replace"))


def failed_hosts(stats: Stats) -> List[str]:
    return sorted(h for h in stats.processed if stats.summarize(h)["failures"] or stats.summarize(h)["unreachable"])


class CallbackModule(CallbackBase):
    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "aggregate"
    CALLBACK_NAME = "ringside"

    plays: Tuple[Play, ...] = ()
    started: Tuple[str, ...] = ()
    early = False
    turns: Dict[Tuple[str, str], List[Tuple[Task, Values]]] = {}
    steps: Dict[str, Tuple[int, bool, bool]] = {}  # by task: its number, whether its conditions pick hosts, and whether it may fail in a dry run
    unrefreshed: Set[str] = set()  # hosts whose package lists a real run would have refreshed
    stopped: Set[Tuple[str, str]] = set()  # the services that a real run would have stopped by now, with their machines

    def starts_again(self, machine: str, task: Task, args: Values) -> bool:
        """Reports whether a task would start a service that still runs only because this is a dry run."""
        if not task.check_mode or module_of(task) not in SERVICES or not args.get("state"):
            return False

        service = (machine, re.sub(r"\.service$", "", str(service_of(args))))
        if args["state"] == "stopped":
            self.stopped.add(service)
            return False
        was_stopped = service in self.stopped
        self.stopped.discard(service)
        return was_stopped

    def note_install(self, machine: str, task: Task, args: Values, path: str) -> None:
        if args.get("state") in ("absent", "removed"):
            return
        if packages_of(task, args):
            open(installed(machine), "w").close()
        elif path.endswith((".service", ".socket", ".timer")) or "/init.d/" in path:
            open(installed(machine, path), "w").close()

    def is_blind(self, host: str, task: Task, args: Values, r: Values, passed_over: bool) -> bool:
        """Reports whether a real run may change something where the dry run saw nothing."""
        if not task.check_mode:
            return False
        if waits_for_person(task):  # its condition was judged as in a real run
            return False
        if passed_over:
            directly = "ansible_check_mode" in str(r.get("false_condition", task.when))
            return (directly or os.path.exists(hidden(host, task))) and module_of(task) not in REPORTERS
        if module_of(task) in PACKAGES:
            refreshes = is_set(args.get("update_cache")) or is_set(args.get("cache_valid_time"))
            if refreshes:
                self.unrefreshed.add(host)
            upgrades = is_set(args.get("upgrade")) or args.get("state") == "latest"
            return host in self.unrefreshed and upgrades or refreshes and not any(args.get(key) for key in ("name", "package", "pkg", "deb"))
        return module_of(task) in COMMANDS and "would have run" in str(r.get("msg"))

    @needed
    def turn(self, result: Result) -> None:
        host, task, values = parts_of(result)
        self.turns.setdefault((host, task._uuid), []).append((task, dict(values)))

    v2_runner_item_on_ok = v2_runner_item_on_failed = v2_runner_item_on_skipped = turn

    @needed
    def result(self, result: Result, failed: bool = False, skipped: bool = False, ignored: bool = False) -> None:
        host, whole, values = parts_of(result)
        items = values.get("results")
        loops = whole.loop or whole.loop_with
        items = items if loops and isinstance(items, list) else []
        # The result of a loop has its task as written, with "{{ item }}". Each turn has it filled in.
        turns = self.turns.pop((host, whole._uuid), [])
        if items and len(items) == len(turns):
            turns, loops = [(task, r) for (task, _), r in zip(turns, items)], False
        elif items or not turns:
            turns = [(whole, r) for r in items or [values]]
        else:  # no_log hides the items
            loops = False
        for task, r in turns:
            args = r.get("invocation", {}).get("module_args") or {}
            if not args or module_of(task) in ("copy", "template") and not loops:
                args = task.args
            if "censored" in r:  # of a secret task, only what it acts on is told
                args = {} if loops else {k: v for k, v in task.args.items() if k in ("dest", "destfile", "path", "state") or k in ("name", "service", "unit") and module_of(task) in SERVICES + NAMED_FILES}
            path, tree = written(module_of(task), args, r)
            delegated = r.get("_ansible_delegated_vars") or {}
            unchecked = bool(r.get("skipped", skipped) and "skip_reason" not in r and "skipped_reason" not in r and ("censored" not in r or os.path.exists(begun(host, whole))))
            passed_over = bool(r.get("skipped", skipped)) and not unchecked
            if waits_for_person(task) and not r.get("skipped", skipped) and not failed and OURS:
                stop(describe_pause(task))  # without a terminal, Ansible has not waited; the next task has yet to start
            may_ask = bool(task.check_mode and waits_for_person(task) and pace.has_unseen_condition(task))
            if unchecked:
                pace.unseen.update(registered_by(whole))
            step, picks, excused = self.steps.get(whole._uuid, (0, False, False))
            on = str(delegated.get("ansible_delegated_host") or task.delegate_to or ("localhost" if task.connection == "local" else ""))
            starts_again = not passed_over and self.starts_again(on or host, task, args)
            if task.check_mode and r.get("changed"):
                self.note_install(task.delegate_to or host, task, args, path)
            if failed or ignored:
                note_echoes(task, r)
            write(
                host=host,
                on=on,
                play=len(self.started),
                task=mask(task.get_name(), given_secrets),
                module=module_of(task),
                changed=bool(r.get("changed") or starts_again),
                ran=bool(r.get("changed") and context.CLIARGS.get("check") and not task.check_mode),
                unchecked=unchecked,
                mayask=may_ask,
                blind=bool(may_ask or ignored and excused or self.is_blind(host, task, args, r, passed_over)),
                new=bool(r.get("new_service")),
                existed=existed(r),
                step=step,
                picked=picks and not passed_over,
                failed=bool(failed and r.get("failed", not items)),
                message=complaint_in(r) if failed else "",
                output=save_output(host, r) if failed and r.get("failed", not items) else "",
                path=path,
                mode=mode_of(args),
                tree=bool(tree or "censored" in r and not path and module_of(task) not in SERVICES + COMMANDS),
                name=str(service_of(args)),
                packages=str(packages_of(task, args)),
                reboots=reboots(task),
                state=str(args.get("state") or ""),
                once=bool(task.run_once and task.changed_when not in (False, [False])),
                become=bool(task.become),
                diff=mask(self._get_diff(r["diff"]), given_secrets) if r.get("changed") and r.get("diff") else "",
            )

    def v2_runner_on_ok(self, result: Result) -> None:
        self.result(result)

    def v2_runner_on_skipped(self, result: Result) -> None:
        # Ansible removes "skipped" from a task's result, though not from the items of a loop.
        self.result(result, skipped=True)

    def v2_runner_on_failed(self, result: Result, ignore_errors: bool = False) -> None:
        self.result(result, not ignore_errors, ignored=ignore_errors)

    def v2_runner_on_unreachable(self, result: Result) -> None:
        host, task, values = parts_of(result)
        write(host=host, task=mask(task.get_name(), given_secrets), unreachable=True, message=complaint_in(values))

    def v2_playbook_on_start(self, playbook: Any) -> None:
        self.plays += tuple(playbook.get_plays())
        for play in self.plays if OURS else ():
            check_strategy(play)

    @needed
    def v2_playbook_on_task_start(self, task: Task, is_conditional: bool = False) -> None:
        self.steps.setdefault(task._uuid, (len(self.steps) + 1, pace.picks_hosts(task), "ansible_check_mode" in str(task.ignore_errors)))
        if pace.executor:
            pace.note_task(task)
            if pace.admitted is None:
                pace.note_branches(task)

    def v2_playbook_on_handler_task_start(self, task: Task) -> None:
        self.v2_playbook_on_task_start(task)

    @needed
    def v2_playbook_on_play_start(self, play: Play) -> None:
        if play._uuid not in self.started:
            self.started += (play._uuid,)
        if OURS and not RULES.get("on_host") and pace.play != len(self.started):
            stop(unfit("its batches cannot be paused"))
        pace.begin_batch()

    def v2_playbook_on_no_hosts_remaining(self) -> None:
        self.early = True

    def v2_playbook_on_vars_prompt(self, varname: str, *args: Any, **more: Any) -> None:
        write(refused="the playbook asks for %s, and nobody can answer; set it with -e" % varname)

    def v2_playbook_on_stats(self, stats: Stats) -> None:
        bad = failed_hosts(stats)
        early = bool(bad and (self.early or pace.was_cut_short(bad) or len(self.started) < len(self.plays)))
        pace.describe_rest(self.plays)
        write(end=True, version=VERSION, verdict=True, bad=bad, early=early)
