#!/usr/bin/python3
"""Uses the site as its customers do, until SIGTERM. Then it prints its counts as NAME=NUMBER.

It runs on the desk, and shares nothing with Ringside. A drawn day imports it, and asks after each command.
"""
import http.client
import itertools
import re
import signal
import socket
import subprocess
import threading

WEB = 'web1', 'web2'
DAEMONS = 'nginx', 'app', 'queue', 'docker'
done = threading.Event()


def ask(host, method='GET', path='/'):
    """Returns the body of a good answer, or None."""
    connection = http.client.HTTPConnection(host, timeout=10)
    try:
        connection.request(method, path)
        answer = connection.getresponse()
        return answer.read() if answer.status == 200 else None
    except (OSError, http.client.HTTPException):
        return None
    finally:
        connection.close()


def ssh(host, command):
    return subprocess.run(['ssh', '-n', '-o', 'ConnectTimeout=5', host, command], capture_output=True, text=True).stdout


def make_noise():
    """Logs in, with a listening port as a colleague's tunnel has, and polls the monitoring agent."""
    while not done.is_set():
        for host in WEB:
            ssh(host, 'timeout 3 /opt/shop listen 127.0.0.1:6010')
            try:
                socket.create_connection((host, 6556), 1).close()
            except OSError:
                done.wait(1)


def count_daemons_down(host):
    return len(DAEMONS) - ssh(host, 'systemctl is-active ' + ' '.join(DAEMONS)).split().count('active')


def is_serving(host):
    """Decides as a load balancer does."""
    return ask(host, path='/in-pool') is not None and ask(host) is not None


class Customer:
    """Keeps writing named rows and files to one application, and remembers which were acknowledged."""

    def __init__(self, address, *paths):
        self.address = address
        self.paths = paths
        self.acknowledged = set()
        self.failures = 0
        self.numbers = itertools.count()

    def visit(self):
        """Reports whether the application works."""
        for path in self.paths:
            name = f'{path}item{next(self.numbers)}'
            if ask(self.address, 'PUT', name) is None:
                return False
            self.acknowledged.add(name)
        return True

    def keep_visiting(self):
        while not done.wait(0.5):
            self.failures += not self.visit()

    def list_stored(self):
        """Returns what the application has now, or None if it does not say."""
        lists = {path: ask(self.address, path=path) for path in self.paths}
        if None in lists.values():
            return None
        return {path + name for path, text in lists.items() for name in re.findall(r'item\d+', text.decode())}


class Reader(Customer):
    """Is content with any host of the web pool, and writes nothing."""

    def __init__(self):
        super().__init__(None)

    def visit(self):
        return any(is_serving(host) for host in WEB)


def count_until_ended():
    counts = dict.fromkeys(['requests', 'shop_failed', 'web_failed', 'orders_taken'], 0)
    signal.signal(signal.SIGTERM, lambda *_: done.set())
    rows_before = int(ask('shop1', path='/orders'))
    print('watching=1', flush=True)

    threading.Thread(target=make_noise, daemon=True).start()
    while not done.wait(0.1):
        counts['requests'] += 2
        counts['orders_taken' if ask('shop1', 'POST', '/orders') else 'shop_failed'] += 1
        counts['web_failed'] += not any(ask(host) for host in WEB)  # a browser tries the next address

    rows = int(ask('shop1', path='/orders') or 0) - rows_before
    counts['rows_lost'] = max(0, counts['orders_taken'] - rows)
    counts['daemons_down'] = sum(count_daemons_down(host) for host in WEB)
    for name, number in counts.items():
        print(f'{name}={number}')


if __name__ == '__main__':
    count_until_ended()
