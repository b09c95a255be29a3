

# This part masks secrets before Ansible prints them, so that no file has them in clear. Only Ansible knows
# the values of a playbook's variables.
from collections.abc import Mapping
from urllib.parse import unquote

SECRET_NAME = re.compile(r"(?i)(pass(word|wd|phrase)|secret|token|credentials?|apikey|key_base|requirepass|(^|[_-])pass|[_-](pwd?|key|salt|psk))$")
URL_PASSWORD = re.compile(r"://[^/\s:@]*:([^/\s]+)@")
SHORTEST_SECRET = 6  # a shorter one would mask parts of plain words
OF_ANSIBLE = ("hostvars", "vars", "groups", "ansible_facts")


def spellings_of(found: Iterable[str]) -> Set[str]:
    """Returns secrets as they are, as the filter "quote" writes them, and as Ansible prints both in JSON."""
    worth_masking = [secret for secret in found if len(secret) >= SHORTEST_SECRET and "{{" not in secret]
    worth_masking += [secret.replace("'", "'\"'\"'") for secret in worth_masking]
    return {form for secret in worth_masking for form in (secret, json.dumps(secret)[1:-1], json.dumps(secret, ensure_ascii=False)[1:-1])}


given_secrets = spellings_of(json.loads(os.environ.pop("RINGSIDE_SECRETS", "[]")))  # those in -e; no task inherits the list
known_secrets = set(given_secrets)


def learn_secrets(name: str, value: object, depth: int = 4) -> None:
    if isinstance(value, (Mapping, list)):
        children = value.items() if isinstance(value, Mapping) else ((name, item) for item in value[:100])
        for key, child in children if depth else ():
            if key not in OF_ANSIBLE:
                learn_secrets(str(key), child, depth - 1)
        return

    is_secret = SECRET_NAME.search(name) and "public" not in name.lower()
    try:
        text = str(value).strip() if is_secret or isinstance(value, str) else ""
    except Exception:  # it is in a vault that this run cannot open, so no task can print it
        return
    found = [form for password in URL_PASSWORD.findall(text) for form in (password, unquote(password))]
    if is_secret and not text.startswith("/"):
        found += text.splitlines()
    known_secrets.update(spellings_of(found))


def mask(text: str, secrets: Set[str] = known_secrets) -> str:
    for secret in sorted(secrets, key=len, reverse=True):  # one may begin with another
        text = text.replace(secret, "********")
    return text


def learning_variables(self: Any, *args: Any, **more: Any) -> Values:
    variables = plain_variables(self, *args, **more)
    learn_secrets("", variables)
    if more.get("task") and waits_for_person(more["task"]):  # a dry run must meet the pause that the real run would
        variables["ansible_check_mode"] = False
    return variables


def learning_callback(self: Any, *args: Any, **more: Any) -> object:
    """A result has its task with the templates filled in. It passes here before any plugin prints it."""
    for result in args:
        task = getattr(result, "task", None) or getattr(result, "_task", None)
        learn_secrets("", getattr(task, "environment", None))
    return plain_callback(self, *args, **more)


def masking_display(self: Any, msg: object, *args: Any, **more: Any) -> object:
    return plain_display(self, mask(msg) if isinstance(msg, str) else msg, *args, **more)
