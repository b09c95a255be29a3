

# The rest describes each play in a preview. In a run, it gives each play the batches that were
# planned, and waits before each of them until Ringside writes its gate.
import importlib
import sys
import time

from ansible.release import __version__ as VERSION

STRATEGIES = ("linear", "free", "host_pinned")
THIS_MACHINE = "(localhost)"
ADDRESSES = ("ansible_host", "ansible_ssh_host", "ansible_port", "ansible_user", "ansible_connection")
# A condition with one of these words is about a host's state, and not about which host it is.
OF_STATE = re.compile(r"ringside_holds|check_mode|os_family|distribution|pkg_mgr|service_mgr|architecture|virtualization")
# So is one that asks this of a result. What a command printed may well say which host it is.
OF_PROGRESS = re.compile(r"\b(changed|skipped|stat)\b")
WRITERS = ("copy", "template", "lineinfile", "blockinfile", "assemble")


def stop(why: str) -> NoReturn:
    write(refused=why)
    sys.exit(4)  # Ansible would go on after an exception in a callback


def unfit(why: object) -> str:
    return "backups, markers and holds do not work under ansible-core %s (%s); choose another version with program:" % (VERSION, why)


def check_strategy(play: Play) -> None:
    name = re.sub(r"^ansible\.(builtin|legacy)\.", "", str(play.strategy))
    if name not in STRATEGIES and "{{" not in name:
        stop("markers and holds cannot be checked under the strategy %s; use linear, free or host_pinned" % name)


def in_fleet(name: str) -> str:
    return THIS_MACHINE if name in HERE and name not in RULES["hosts"] else RULES["names"].get(name, name)


def tasks_in(items: Iterable[Any]) -> Iterator[Task]:
    for item in items:
        if hasattr(item, "rescue"):
            for task in tasks_in(list(item.block) + list(item.rescue) + list(item.always)):
                yield task
        else:
            yield item


def words_in(value: object) -> Set[str]:
    return set(re.findall(r"\w+", str(value)))


def conditions_of(task: Optional[Task]) -> Set[str]:
    """Returns a task's conditions, with those of the blocks and includes around it."""
    if task is None:
        return set()
    own = task.when if isinstance(task.when, list) else [task.when]
    return conditions_of(task._parent).union(map(str, own))


def tie_of(task: Task) -> Optional[str]:
    """Returns what makes a task depend on which hosts share its batch, or None."""
    module = module_of(task)
    if module == "meta":
        return next((word for word in ("end_play", "end_batch", "refresh_inventory") if word in str(task.args)), None)
    if module in ("add_host", "group_by", "pause", "fetch"):
        return module
    if module in WRITERS and task.delegate_to in HERE and not task.run_once:
        return "files on localhost"
    return next((word for word in ("run_once", "any_errors_fatal", "throttle") if getattr(task, word)), None)


def ties_in_file(include: Task) -> List[str]:
    """Returns the ties in the file of an include_tasks, as far as its text shows them."""
    try:
        name, loader = str(include.args.get("_raw_params") or include.args.get("file")), include.get_loader()
        with open(loader.path_dwim_relative_stack(include.get_search_path(), "tasks", name)) as f:
            return re.findall(r"(?m)^[^#\n]*\b(run_once|any_errors_fatal|throttle|pause|fetch|group_by|add_host):", f.read())
    except Exception:  # its name may be a template; the run still stops at such a task
        return []


class Pace:
    """Where the playbook stands. Each worker inherits a copy."""

    def __init__(self) -> None:
        self.executor: Executor = None
        self.known_groups: Optional[Set[str]] = None
        self.play = 0  # counted from 1
        self.peers: Set[str] = set()  # the play's hosts
        self.produced: Set[str] = set()  # the variables that its tasks set
        self.unseen: Set[str] = set()  # the variables whose real values a dry run lacks
        self.branches: Dict[str, Set[FrozenSet[str]]] = {}  # for each of those, the play's conditions on it
        self.of_check_mode = {"ansible_check_mode"}  # with the facts that were set from it
        self.ahead: List[Any] = []  # its batches that have not begun
        self.split = False  # they are smaller than its own
        self.admitted: Optional[Set[str]] = None if RULES.get("batches") is None else set()
        self.admitter: int  # the process that has opened the latest gate

    def batches_of(self, executor: Executor, play: Play) -> Batches:
        check_strategy(play)
        self.executor, self.play, self.produced, self.split = executor, self.play + 1, set(), False
        self.branches = {}
        own = own_batches(executor, play)
        self.peers = {host.name for batch in own for host in batch}
        if self.admitted is not None:
            return self.planned_batches(play, own)

        self.ahead = [None] * len(own)
        self.describe(play, own)
        return own

    def describe(self, play: Play, own: Batches) -> None:
        inventory = self.executor._inventory
        if self.known_groups is None:
            self.known_groups = set(inventory.groups)
        terms = [term.lstrip("&!") for term in split_host_pattern(play.hosts)]
        written = str(play.get_ds().get("hosts"))

        write(play=self.play, outline=dict(
            name=mask(play.get_name(), given_secrets),
            listed=[in_fleet(h.name) for h in inventory.get_hosts(play.hosts, ignore_limits=True, ignore_restrictions=True)],
            batches=[[in_fleet(h.name) for h in batch] for batch in own],
            serial=bool(play.serial),
            new_group=any(term not in self.known_groups and term not in inventory.hosts and term not in HERE for term in terms),
            open="{{" in str(play.hosts) or "hostvars" in written,
        ))
        if play.max_fail_percentage is not None:
            self.tie("max_fail_percentage")
        if play.order not in (None, "inventory"):
            self.tie("order")
        for task in tasks_in(play.compile() + play.compile_roles_handlers() + play.handlers):
            if "{{" in str(task.tags) or task.evaluate_tags(play.only_tags, play.skip_tags, {}):
                self.note_task(task)

    def describe_rest(self, plays: Sequence[Play]) -> None:
        """Describes the plays that a dry run did not reach."""
        if self.executor is None or self.admitted is not None:
            return
        self.executor._inventory.remove_restriction()
        for play in plays[self.play:]:
            try:
                play.serial = play.serial if isinstance(play.serial, list) else [play.serial]
                self.batches_of(self.executor, play)
            except Exception:  # its templates are not filled in
                write(play=self.play, outline=dict(name=play.get_name(), open=True))

    def planned_batches(self, play: Play, own: Batches) -> Batches:
        planned = [dict(batch, number=n) for n, batch in enumerate(RULES["batches"]) if batch["play"] == self.play]
        if planned and planned[0].get("open"):
            self.ahead = planned * len(own) if planned[0]["hosts"] else []
            return own[:len(self.ahead)]

        hosts = [host for batch in own for host in batch]
        expected = {name for batch in planned for name in batch["hosts"] + batch.get("done", [])}
        for host in hosts:
            if in_fleet(host.name) not in expected:
                stop('play "%s" is also for %s, which the preview did not show; preview the change again' % (play.get_name(), host.name))

        filled = [(batch, [host for host in hosts if in_fleet(host.name) in batch["hosts"]]) for batch in planned]
        self.ahead = [batch for batch, members in filled if members]
        self.split = len(planned) > 1 and not play.serial
        return [members for _, members in filled if members]

    def begin_batch(self) -> None:
        batch = self.ahead.pop(0) if self.ahead else None
        if batch is None:
            return

        number = batch["number"]
        gate, begun = (os.path.join(OUT, "%s-%d" % (name, number)) for name in ("gate", "begun"))
        if os.path.exists(begun):  # the batches of an open play share a gate
            try:
                return os.kill(self.admitter, 0)
            except OSError:
                stop("Ringside ended in the middle of a play; apply the change again")

        self.admitted = set()
        write(waits=True, batch=number, bad=failed_hosts(self.executor._tqm._stats))
        with open(os.path.join(OUT, "reached.part"), "w") as f:
            f.write(str(number))
        os.rename(f.name, os.path.join(OUT, "reached"))

        since = time.monotonic()
        while not os.path.exists(gate):
            waited = time.monotonic() - since
            if waited > RULES["patience"] or os.path.exists(os.path.join(OUT, "dismissed")) or not os.path.isdir(OUT):
                sys.exit(0)
            time.sleep(0.02 if waited < 60 else 0.5)

        with open(gate) as f:
            leave = json.load(f)["rules"]
        RULES["hosts"].update(leave["hosts"])
        RULES.update(held=leave["held"], held_units=leave["held_units"])
        open(begun, "w").close()
        self.admitted, self.admitter = set(leave["hosts"]).union(name for name in HERE if name not in RULES["hosts"]), leave["pid"]

    def was_cut_short(self, bad: List[str]) -> bool:
        """Reports whether Ansible has left out batches, or hosts that did not fail."""
        return bool(self.ahead or self.executor and set(self.executor._tqm._failed_hosts).difference(bad))

    def tie(self, what: str, host: Optional[str] = None) -> None:
        """Notes that the play needs its own batches. If that comes too late, the play ends."""
        if self.split:
            why = 'the play uses %s, which the preview did not see; give it serial: "100%%" to keep its hosts together' % what
            refuse(host, why) if host else stop(why)
        elif not os.path.exists(flag("tie %d %s" % (self.play, what))):
            open(flag("tie %d %s" % (self.play, what)), "w").close()
            write(play=self.play, tie=what)

    def note_task(self, task: Task) -> None:
        self.produced.update(registered_by(task), task.args if module_of(task) == "set_fact" else [])
        tie = tie_of(task)
        if tie:
            self.tie(tie)

        # A dry run may skip the task, and never evaluate what it reads.
        text = str(task.get_ds())
        if not self.split and re.search(r"hostvars(?!\[\s*inventory_hostname\s*\])", text):
            own = set(task.args).union(registered_by(task))
            if self.produced.difference(own).intersection(words_in(text)):
                self.tie("hostvars")

    def note_branches(self, task: Task) -> None:
        """Ties a play whose hosts may take different ways, if a dry run cannot tell who takes which."""
        if module_of(task) == "set_fact":
            for variables in (self.unseen, self.of_check_mode):
                if variables & words_in([task.args, task.when]):
                    variables.update(task.args)
        if module_of(task) in REPORTERS + ("set_fact",):
            return

        if module_of(task) == "include_tasks" and (self.unseen | self.of_check_mode) & words_in(conditions_of(task)):
            for what in ties_in_file(task):
                self.tie(what)

        picking = list(filter(self.is_picking, conditions_of(task)))
        for variable in self.unseen & words_in(picking):
            ways = self.branches.setdefault(variable, set())
            ways.add(frozenset(text for text in picking if variable in words_in(text)))
            if len(ways) > 1:
                self.tie("conditions on a result that a dry run cannot see")

    def has_unseen_condition(self, task: Task) -> bool:
        """Reports whether a task's conditions read a result or a fact that the real run may set differently."""
        doubtful = (self.unseen | self.of_check_mode) - {"ansible_check_mode"}
        return bool(doubtful & words_in(conditions_of(task)))

    def hangs_on_check_mode(self, task: Task, variables: Values) -> bool:
        """Reports whether a task's conditions reach ansible_check_mode through other variables."""
        ahead, seen = words_in(task.when) - {"ansible_check_mode"}, set()
        while ahead and not ahead & self.of_check_mode:
            seen |= ahead
            templates = [text for text in map(variables.get, ahead) if isinstance(text, str) and "{" in text]
            ahead = words_in(" ".join(templates)) - seen
        return bool(ahead)

    def note_read(self, host: Optional[str], owner: Optional[str], variable: str) -> None:
        if owner == host or owner not in self.peers:
            return
        is_fact = str(variable).startswith("ansible_") and variable not in ADDRESSES
        if variable in self.produced or is_fact and not self.split:  # the preview has cached the facts
            self.tie("hostvars", host)

    def is_picking(self, condition: str) -> bool:
        if re.search(r"inventory_hostname|group", condition):
            return True
        of_progress = OF_PROGRESS.search(condition) and self.produced & words_in(condition)
        return not (of_progress or OF_STATE.search(condition))

    def picks_hosts(self, task: Task) -> bool:
        """Reports whether a condition may keep a task to some of the play's hosts."""
        return any(map(self.is_picking, conditions_of(task)))


def label_variables(self: Any, host: str) -> object:
    variables = variables_of(self, host)
    if isinstance(variables, HostVarsVars):
        variables._ringside_owner = str(host)
    return variables


def watch_variable(self: Any, name: str) -> object:
    if current:
        pace.note_read(current.get("inventory_hostname"), getattr(self, "_ringside_owner", None), name)
    return variable_of(self, name)


# The private names that this plugin leans on: wherever Ansible runs, and only on the control machine.
PRIVATE_NAMES = {
    "plugins.action.ActionBase": "_execute_module _task",
    "plugins.callback.CallbackBase": "_get_diff",
    "playbook.task.Task": "_uuid _parent",
    "playbook.play.Play": "_uuid",
}
PRIVATE_NAMES_OF_CONTROL = {
    "plugins.action.ActionBase": "_low_level_execute_command _connection _play_context",
    "playbook.play.Play": "_removed_hosts",
    "executor.playbook_executor.PlaybookExecutor": "_get_serialized_batches _inventory _tqm",
    "executor.task_queue_manager.TaskQueueManager": "_stats _failed_hosts",
    "vars.manager.VariableManager": "_get_magic_variables _inventory",
}


def require(private_names: Dict[str, str]) -> None:
    """Raises an error unless each class has its names, or a constructor that mentions them."""
    for path, names in private_names.items():
        module, _, title = path.rpartition(".")
        owner = getattr(importlib.import_module("ansible." + module), title)
        constructors = [inspect.unwrap(base.__init__) for base in owner.__mro__]
        known = set(dir(owner)).union(*(made.__code__.co_names for made in constructors if inspect.isfunction(made)))
        for name in names.split():
            if name not in known:
                raise AttributeError("it lacks %s.%s" % (title, name))


def wrap(owner: type, method: str, wrapper: Callable[..., Any]) -> Callable[..., Any]:
    original = getattr(owner, method)
    setattr(owner, method, wrapper)
    return original


pace: Pace = Pace()
current: Values = {}
upcoming: Values = {}
local_play: bool = False
if OURS:
    try:
        from ansible.executor.playbook_executor import PlaybookExecutor
        from ansible.executor.process.worker import WorkerProcess
        from ansible.executor.task_executor import TaskExecutor
        from ansible.executor.task_queue_manager import TaskQueueManager
        from ansible.utils.display import Display
        from ansible.vars.hostvars import HostVars, HostVarsVars
        from ansible.vars.manager import VariableManager

        # Since ansible-core 2.21, a result has its arguments, with their aliases resolved, only on request.
        os.environ["ANSIBLE_INJECT_INVOCATION"] = "1"

        require(PRIVATE_NAMES)
        run = wrap(ActionBase, "run", guarded_run)
        execute_module = wrap(ActionBase, "_execute_module", foresee_new_service)
        plain_variables = wrap(VariableManager, "get_vars", learning_variables)
        plain_callback = wrap(TaskQueueManager, "send_callback", learning_callback)
        plain_display = wrap(Display, "display", masking_display)
        if not RULES.get("on_host"):
            require(PRIVATE_NAMES_OF_CONTROL)
            if not {"task", "task_vars"}.issubset(inspect.signature(WorkerProcess.__init__).parameters):
                raise AttributeError("its WorkerProcess takes no task and task_vars")
            new_worker = wrap(WorkerProcess, "__init__", note_worker)
            execute = wrap(ActionBase, "_low_level_execute_command", guarded_execute)
            start = wrap(TaskExecutor, "run", remember)
            batches = wrap(PlaybookExecutor, "_get_serialized_batches", lambda self, play: pace.batches_of(self, play))
            magic = wrap(VariableManager, "_get_magic_variables", whole_play)
            variables_of = wrap(HostVars, "__getitem__", label_variables)
            variable_of = wrap(HostVarsVars, "__getitem__", watch_variable)
    except (AttributeError, ImportError) as lack:
        stop(unfit(lack))
