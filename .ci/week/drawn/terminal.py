"""Enters commands as one of the two operators. They share a machine, but each has a ledger."""
import dataclasses
import json
import os
import re
import shlex
import subprocess
import threading
import time

LONGEST_COMMAND = 900  # seconds
transcript = open(os.environ['TRANSCRIPT'], 'w', buffering=1)


@dataclasses.dataclass
class Result:
    person: str
    line: str
    code: int
    said: str


def say(text):
    print(text)
    print('##', text, file=transcript)


def start(person, words, **streams):
    environment = dict(os.environ, RINGSIDE_USER=person)
    if person == 'colleague':
        environment['XDG_STATE_HOME'] += '-colleague'
    return subprocess.Popen([os.environ['RINGSIDE'], *words], env=environment, text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, **streams)


def enter(person, line, accepts=(), killed_after=0, remark=''):
    words = shlex.split(line) + ['--yes', '--reason', 'everyday work']
    if accepts is not None:
        words += ['--accept', ','.join(accepts) or 'none']

    began = time.monotonic()
    process = start(person, words, stderr=subprocess.STDOUT)
    limit = threading.Timer(LONGEST_COMMAND, process.terminate)
    limit.start()
    said, steps = '', 0
    for text in process.stdout:
        said += text
        steps += bool(re.match(r'\S done ', text))
        if killed_after and steps == killed_after:
            time.sleep(0.2)  # into the next step
            process.kill()
            break
    code = process.wait()
    limit.cancel()
    if code >= 0:  # it may have ended just before the kill
        said += process.stdout.read()

    ending = f'killed after {steps}' if code < 0 else f'exit {code}'
    say(f'{time.monotonic() - began:4.0f} s  {ending:14}  {person:9}  ringside {line}' + (f'  # {remark}' if remark else ''))
    transcript.write(said)
    return Result(person, line, code, said)


def read_problems(person):
    rows = json.loads(start(person, ['status', '-o', 'json'], stderr=transcript).communicate()[0])
    problems = [row for row in rows if row['kind'] == 'problem']
    for problem in problems:
        print(f'status of {person}:', json.dumps(problem), file=transcript)
    return problems
