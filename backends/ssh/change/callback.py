# An Ansible callback plugin that writes one line of JSON per result to $RINGSIDE_REPORT.
import json
import os

from ansible.plugins.callback import CallbackBase


class CallbackModule(CallbackBase):
    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "aggregate"
    CALLBACK_NAME = "ringside"

    def write(self, **line):
        with open(os.environ["RINGSIDE_REPORT"], "a") as f:
            f.write(json.dumps(line) + "\n")

    def result(self, result, failed=False, skipped=False):
        task, items = result._task, result._result.get("results")
        for r in items if (task.loop or task.loop_with) and items else [result._result]:
            args = r.get("invocation", {}).get("module_args") or task.args
            if "censored" in r:
                args = {}
            self.write(
                task=task.get_name(),
                module=task.action.split(".")[-1],
                changed=bool(r.get("changed")),
                unchecked=bool(r.get("skipped", skipped) and "skip_reason" not in r and "skipped_reason" not in r),
                failed=bool(failed and r.get("failed", not items)),
                message=str(r.get("msg", "")) if failed else "",
                path=str(r.get("dest") or args.get("dest") or args.get("path") or ""),
                name=str(args.get("name") or ""),
                state=str(args.get("state") or ""),
                diff=self._get_diff(r["diff"]) if r.get("changed") and r.get("diff") else "",
            )

    def v2_runner_on_ok(self, result):
        self.result(result)

    def v2_runner_on_skipped(self, result):
        # Ansible removes "skipped" from a task's result, though not from the items of a loop.
        self.result(result, skipped=True)

    def v2_runner_on_failed(self, result, ignore_errors=False):
        self.result(result, not ignore_errors)

    def v2_playbook_on_stats(self, stats):
        self.write(end=True)
