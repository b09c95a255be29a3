"""day.py SEED APPLICATION… plays twenty drawn commands, and holds Ringside to three things:

1. After exit code 0, what worked still works, and all that was acknowledged is there.
2. After any other, "status" names what is broken.
3. Its own advice ends with everything working.

Only a command that says so may interrupt an application, or take its data back.
"""
import concurrent.futures
import glob
import os
import random
import re
import shlex
import sys
import threading
import time

import watcher
from orders import PEOPLE, Draw
from terminal import enter, read_problems, say, transcript

COMMANDS = 20
MOST_ADVICE = 6
FAILED = 3  # Ringside's exit code
GRACE = 15  # seconds in which an application must answer

CUSTOMERS = {
    'shop': watcher.Customer('shop1', '/orders/', '/uploads/'),
    'blog': watcher.Customer('shop1:81', '/orders/', '/uploads/'),
    'wiki': watcher.Customer('shop1:82', '/uploads/'),
    'pool': watcher.Reader(),
}

# Commands that change something, as messages print them.
PRINTED_ADVICE = re.compile(r'ringside ((?:runs (?:resume|rollback)|rollback|swap|services settle|(?:containers|units|projects) (?:start|rollback)) [\w/-]+(?: --(?:with-data|roles))?)')
ONLY_LOOKS = {'logs', 'show', 'list', 'check', 'history', 'dismiss', 'ack'}


class Stranded(Exception):
    """The site cannot take another command."""


class Day:
    def __init__(self, seed, applications):
        self.seed = seed
        self.customers = {name: CUSTOMERS[name] for name in applications}
        self.faults = 0
        self.backups = {}         # application: the directory of its latest backup, and what that must hold
        self.before_release = []  # what the blog had before its latest good release, and each attempt since

    def report(self, rule, text):
        self.faults += 1
        say(f'FAULT of seed {self.seed}, rule {rule}: {text}')

    def play(self):
        for work in [watcher.make_noise, *(customer.keep_visiting for customer in self.customers.values())]:
            threading.Thread(target=work, daemon=True).start()
        if broken := self.find_broken():
            raise Stranded(f'{broken} did not work to begin with')

        for number, orders in enumerate(Draw(random.Random(self.seed)).turns(COMMANDS)):
            if orders := [order for order in orders if order.application in self.customers]:
                Turn(self, orders, random.Random(f'{self.seed}/{number}')).play()

    def find_broken(self):
        tests = {name: customer.visit for name, customer in self.customers.items() if customer.paths}
        tests.update({host: lambda host=host: watcher.is_serving(host) for host in watcher.WEB})

        # Something that crashes in a loop answers now and then.
        deadline = time.monotonic() + GRACE
        last_failed = {}
        while True:
            now = time.monotonic()
            last_failed.update({name: now for name, works in tests.items() if not works()})
            broken = sorted(name for name, at in last_failed.items() if now - at < 5)
            if not broken or now > deadline:
                return broken
            time.sleep(0.2)


class Turn:
    """One order, or two at once, with all that it takes to have the site working again."""

    def __init__(self, day, orders, dice):
        self.day = day
        self.orders = orders
        self.dice = dice
        self.results = []
        self.stored_before = {name: set(customer.acknowledged) for name, customer in day.customers.items()}
        self.backups = dict(day.backups)

    def play(self):
        for order in self.orders:
            self.prepare(order)
        self.enter_at_once(self.orders, is_first=True)

        for order in self.orders:
            order.fix_cause()
        for order in self.orders:
            if order.is_repeated:
                self.enter_at_once([order], is_first=False)

        if any(result.code for result in self.results) or self.day.find_broken():
            self.follow_advice()
        for name in self.day.customers:
            self.compare_data(name)

    def prepare(self, order):
        order.prepare()
        if order.application in self.backups:
            order.line = order.line.replace('BACKUP', self.backups[order.application][0])
        elif 'BACKUP' in order.line:
            order.line = f'services backup {order.application}'
        if order.line.startswith('deploy blog'):
            self.day.before_release.append(self.stored_before['blog'])

    def enter_at_once(self, orders, is_first):
        def enter_order(order):
            remarks = [order.flaw, order.remark, 'at once' * (len(orders) > 1)] if is_first else ['again']
            return enter(order.person, order.line, order.accepts, order.killed_after * is_first, ', '.join(filter(None, remarks)))

        was_broken = [] if is_first else self.day.find_broken()
        failures = {name: customer.failures for name, customer in self.day.customers.items()}
        with concurrent.futures.ThreadPoolExecutor() as pool:
            results = list(pool.map(enter_order, orders))
        self.results += results

        for order, result in zip(orders, results):
            if result.code == 0:
                self.remember_success(order, result)
        if any(result.code for result in results):
            return

        if newly_broken := [name for name in self.day.find_broken() if name not in was_broken]:
            self.day.report(1, f'exit code 0, and {newly_broken} no longer works')
        excused = {*was_broken, *newly_broken, *(name for order in self.orders for name in order.interrupts)}
        for name, customer in self.day.customers.items():
            if name not in excused and customer.failures > failures[name]:
                self.day.report(1, f'exit code 0, and {customer.failures - failures[name]} requests to {name} failed meanwhile')

    def remember_success(self, order, result):
        name = order.application
        if order.line.startswith('services backup'):
            directory = max(path for path in glob.glob(f'ringside-backups/{name}-*') if os.path.basename(path) in result.said)
            self.day.backups[name] = directory, self.stored_before[name]
        if order.line.startswith('deploy blog'):
            del self.day.before_release[:-1]

    def follow_advice(self):
        """Goes on until everything works, and no killed run is left."""
        followed = []
        while True:
            broken = self.day.find_broken()
            problems = {person: read_problems(person) for person in PEOPLE}
            if broken and not followed:
                self.compare_status([name for name in self.day.find_broken() if name in broken], problems)

            is_left_killed = not followed and any(result.code < 0 for result in self.results)
            if not broken and not is_left_killed:
                return

            advice = [piece for piece in self.collect_advice(problems, broken) if piece not in followed]
            if not advice and not broken:
                return
            if not advice or len(followed) == MOST_ADVICE:
                self.day.report(3, f'the advice is used up, and {broken} does not work')
                raise Stranded('the day ends here')

            followed.append(advice[0])
            self.results.append(enter(*advice[0], accepts=None, remark=f'advice; broken: {", ".join(broken) or "nothing"}'))

    def compare_status(self, broken, problems):
        """Outside a team, only a service has a record that others can read."""
        for name in broken:
            application = 'pool' if name in watcher.WEB else name
            involved = {order.person for order in self.orders if application in (order.application, *order.interrupts)}
            failed = involved & {result.person for result in self.results if result.code}
            for person in PEOPLE if name in ('shop', 'blog') else failed or involved or PEOPLE:
                if not any(is_about(problem, name) for problem in problems[person]):
                    self.day.report(2, f'{name} does not work, and the status of {person} does not name it')

    def collect_advice(self, problems, broken):
        """Returns pairs of a person and a command line. Who has seen something bad fail prefers to go back."""
        advice = []
        for result in reversed(self.results):
            if result.code and broken:
                advice += [(result.person, line) for line in PRINTED_ADVICE.findall(result.said)]
        for person in sorted(PEOPLE, key=lambda person: person != self.orders[0].person):
            for problem in problems[person]:
                if is_abandoned_run(problem) or any(is_about(problem, name) for name in broken):
                    lines = PRINTED_ADVICE.findall(problem['do']) + [shlex.join(piece['argv']) for piece in problem['advice']]
                    if problem['do'].startswith('roll it back'):
                        lines.append('runs rollback ' + problem['subject'])
                    advice += [(person, line) for line in lines if not ONLY_LOOKS & set(line.split())]

        ended_runs = [result.line.split()[-1] for result in self.results if result.code == 0 and result.line.startswith('runs ')]
        advice = [(person, line) for person, line in advice if line.split()[-1] not in ended_runs]

        knows_of_flaw = any(order.flaw for order in self.orders) and any(result.code == FAILED for result in self.results)
        prefers_back = knows_of_flaw or self.dice.random() < 0.5
        return sorted(advice, key=lambda piece: ('--with-data' in piece[1], ('rollback' in piece[1]) != prefers_back))

    def compare_data(self, name):
        customer = self.day.customers[name]
        acknowledged = set(customer.acknowledged)
        stored = customer.list_stored()
        if stored is None:
            raise Stranded(f'{name} does not list its data')

        lost = min((state - stored for state in self.list_promised_states(name, acknowledged)), key=len)
        if lost:
            self.day.report(1, f'{name} has lost {len(lost)} acknowledged items, such as {min(lost)}')
        customer.acknowledged -= acknowledged - stored
        customer.acknowledged |= stored

    def list_promised_states(self, name, acknowledged):
        """The application must hold all of one of these."""
        restores = [result for result in self.results if result.line.startswith(f'services restore {name}')]
        if restores and all(result.code == 0 for result in self.results):
            return [self.backups[name][1]]

        states = [acknowledged]
        if restores:
            states += [self.backups[name][1], self.stored_before[name]]
        if any(result.line == f'rollback {name} --with-data' for result in self.results):
            states += self.day.before_release
        return states


def is_abandoned_run(problem):
    return problem['text'].startswith('abandoned run')


def is_about(problem, name):
    is_noise = re.search('old-backup|mirror|service/overdue', problem['id'])
    words = ' '.join([problem['subject'], problem['text'], problem['why'], *problem['members']]).replace('web[1-2]', 'web1 web2')
    return not is_noise and re.search(rf'\b{name}\b(?!/)' if name == 'shop' else name, words)


def main():
    day = Day(int(sys.argv[1]), sys.argv[2:])
    try:
        day.play()
    except Stranded as why:
        sys.exit(f'seed {day.seed}: {why}; see {transcript.name}')
    if day.faults:
        sys.exit(f'seed {day.seed}: {day.faults} faults; see {transcript.name}')


main()
