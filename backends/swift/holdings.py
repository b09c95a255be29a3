"""Reports what a Swift node holds. It only reads, and runs on Python 2.7 and 3.

The request is JSON on stdin. The answer has these lines:

    ring NAME MD5 SECONDS    a ring file, and how long it has been here
    blind WHY                no disk can be read
    disk NAME                the next lines are about this disk
    data DIRECTORY           ... and about this directory, such as objects-1
    PART SUFFIXES OBJECTS OLD_SUFFIXES OLD_OBJECTS FRAGMENTS
    left DIRECTORY           a drained disk still has something there
    failed WHY               the disk was not read to its end
    end

OBJECTS counts a sample. The old figures leave out deletions, and writes that
other nodes may not have had when they were read. FRAGMENTS has a bit for each index.
"""
import base64
import errno
import hashlib
import json
import os
import re
import signal
import sys
import threading
import time
from os.path import join

SUFFIX = re.compile(r'[0-9a-f]{3}$')
OBJECT = re.compile(r'(\d+\.\d+)[^#]*(?:#(\d+)(#d)?)?\.data$')
STORE = re.compile(r'(accounts|containers|objects|async_pending)(-\d+)?$')
BOOKKEEPING = re.compile(r'\.|hashes\.|tmp|auditor_status|relink\.')


def list_names(path):
    """Replication removes directories while they are read."""
    try:
        return os.listdir(path)
    except OSError as e:
        if e.errno in (errno.ENOENT, errno.ENOTDIR):
            return []
        raise


def pick_ends(names, count):
    """Whole replicas give the same sample, and rsync fills the last names last."""
    names = sorted(names)
    return names if len(names) <= 2 * count else names[:count] + names[-count:]


def read_object(path, cutoff):
    names = [n for n in list_names(path) if n.endswith(('.data', '.db', '.ts', '.durable'))]
    old = any(n.endswith('.db') for n in names)
    marked_durable = any(n.endswith('.durable') for n in names)

    fragments = 0
    for match in filter(None, map(OBJECT.match, names)):
        written, index, durable = match.groups()
        if index and not (durable or marked_durable):
            continue
        old = old or float(written) < cutoff
        if index and int(index) < 32:
            fragments |= 1 << int(index)
    return bool(names), old, fragments


def read_partition(path, cutoff):
    names = list(filter(SUFFIX.match, list_names(path)))
    suffixes = old_suffixes = len(names)
    objects = old_objects = fragments = 0

    for suffix in pick_ends(names, 2):
        hashes = list_names(join(path, suffix))
        sample = [read_object(join(path, suffix, h), cutoff) for h in pick_ends(hashes, 1)]
        present = len(hashes) * sum(s[0] for s in sample) // max(1, len(sample))
        old = len(hashes) * sum(s[1] for s in sample) // max(1, len(sample))

        suffixes -= not present
        old_suffixes -= not old
        objects += present
        old_objects += old
        for s in sample:
            fragments |= s[2]
    return suffixes, objects, old_suffixes, old_objects, fragments


def has_file(path):
    inside = (join(path, n) for n in list_names(path) if not BOOKKEEPING.match(n))
    return any(not os.path.isdir(p) or has_file(p) for p in inside)


def read_disk(request, disk, lines):
    path = join(request['root'], disk)
    try:
        stores = sorted(filter(STORE.match, os.listdir(path)))
        for store in stores:
            if disk in (request['drained'] or []) and has_file(join(path, store)):
                lines.append('left ' + store)
            if store not in request['partitions']:
                continue

            lines.append('data ' + store)
            wanted = bytearray(base64.b64decode(request['partitions'][store] or ''))
            for part in (int(n) for n in list_names(join(path, store)) if n.isdigit()):
                if wanted and not (part // 8 < len(wanted) and wanted[part // 8] >> part % 8 & 1):
                    continue
                figures = read_partition(join(path, store, str(part)), request['cutoff'])
                if figures[0]:
                    lines.append('%d %d %d %d %d %d' % ((part,) + figures))
    except Exception as e:
        lines[1:] = ['failed %s' % (getattr(e, 'strerror', None) or type(e).__name__)]


def is_visible(path):
    """If Swift has mounts of its own, this login sees at most their empty mount points."""
    try:
        return os.path.ismount(path) or bool(list_names(path))
    except OSError:
        return True  # read_disk reports it


def print_disks(request):
    disks = request['disks'] or []
    if not any(is_visible(join(request['root'], d)) for d in disks):
        print('blind the login sees no disks in ' + request['root'])
        return

    answers = [['disk ' + d] for d in disks]
    threads = [threading.Thread(target=read_disk, args=(request, d, a)) for d, a in zip(disks, answers)]
    for thread in threads:
        thread.start()
    for thread, lines in zip(threads, answers):
        thread.join()
        print('\n'.join(lines))


def print_rings(directory):
    """A copy can keep its modification time, but not its change time."""
    try:
        for name in list_names(directory):
            if name.endswith('.ring.gz'):
                path = join(directory, name)
                with open(path, 'rb') as f:
                    digest = hashlib.md5(f.read()).hexdigest()
                arrived = max(os.stat(path).st_ctime, os.lstat(path).st_ctime)
                print('ring %s %s %d' % (name[:-len('.ring.gz')], digest, max(0, time.time() - arrived)))
    except (EnvironmentError, ValueError):
        pass  # no permission, or no MD5 in FIPS mode: the rings stay unknown


def main():
    request = json.load(sys.stdin)
    signal.alarm(request['seconds'])  # nobody waits for the answer after that
    os.nice(10)

    print('ringside:')
    print_disks(request)
    print_rings(request['rings'])
    print('end')


main()
