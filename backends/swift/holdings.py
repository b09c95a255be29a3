"""Reports what a Swift node holds. It only reads, and runs on Python 2.7 and 3.

The request is JSON on stdin. The answer has these lines:

    ring NAME MD5 SECONDS    a ring file, and how long it has been here
    conf MD5                 swift.conf
    serving                  a server answers on one of the ports that were named
    reclaim KIND SECONDS     how long the daemons of a kind of server remember deletions
    blind WHY                no disk can be read
    disk NAME                the next lines are about this disk
    file-system ID           what tells its file system from any other
    used                     Swift has written to it
    read-only, root-only     who cannot write to it
    list DIRECTORY PART...   the partitions in a directory, such as objects-1
    sample DIRECTORY PART FLOOR [NAME WRITTEN FRAGMENTS]...
    damaged PATH WHY         a directory of a sampled partition cannot be read
    left DIRECTORY           a drained disk still has something there
    failed WHY               the disk was not read to its end
    end

A sample has every file from the last suffix down to FLOOR, so samples of different disks
can be compared. NAME is the suffix and a digest of the object's hash. FRAGMENTS has a bit
for each index; it is 1 for a whole copy and 0 for a deletion.
"""
import binascii
import errno
import fcntl
import glob
import hashlib
import json
import os
import re
import signal
import socket
import sys
import threading
import time
from os.path import join

MYPY = False  # Python 2.7 has neither annotations nor typing, so the types are comments
if MYPY:
    from typing import Any, Dict, Iterator, List, Optional, Tuple
    Request = Dict[str, Any]

SUFFIX = re.compile(r'[0-9a-f]{3}$')
PARTITION = re.compile(r'[0-9]{1,9}$')
OBJECT = re.compile(r'(\d{1,10})\.(\d{5})[^#]*(?:#(\d+)(#d)?)?\.(data|ts)$')
STORE = re.compile(r'(accounts|containers|objects|async_pending)(-\d+)?$')
BOOKKEEPING = re.compile(r'\.|hashes\.|tmp|auditor_status|relink\.')
SETTING = re.compile(r'(?:set\s+)?reclaim_age\s*[=:]\s*(\d+)')
RECLAIMERS = {
    'account': ['account-replicator'],
    'container': ['container-replicator'],
    'object': ['app:object-server', 'object-replicator', 'object-reconstructor'],
}
DEFAULT_RECLAIM_AGE = 604800
TICKS = 100000
LEAST_SUFFIXES = 4
XFS_IOC_FSGEOMETRY_V1 = 0x80705864
DAMAGE = (errno.EIO, errno.EBADMSG, errno.ELOOP, errno.ENODATA, 117)  # the last is EUCLEAN


def list_names(path, damage=None):
    # type: (str, Optional[List[OSError]]) -> List[str]
    """Replication removes directories while they are read. Given a list, it takes the errors of damaged ones."""
    try:
        return os.listdir(path)
    except OSError as e:
        if e.errno in DAMAGE and damage is not None:
            damage.append(e)
        elif e.errno not in (errno.ENOENT, errno.ENOTDIR):
            raise
        return []


def count_files(path, damage):
    # type: (str, List[OSError]) -> int
    if os.path.isfile(path):
        return 1
    return sum(count_files(join(path, n), damage) for n in list_names(path, damage) if not BOOKKEEPING.match(n))


def read_object(path, damage):
    # type: (str, List[OSError]) -> Iterator[Tuple[int, int]]
    """Yields the time and the fragments of each file that counts."""
    names = list_names(path, damage)
    if any(n.endswith('.db') for n in names):
        yield 0, 1
    marked_durable = any(n.endswith('.durable') for n in names)

    for match in filter(None, map(OBJECT.match, names)):
        seconds, fraction, index, durable, kind = match.groups()
        written = int(seconds + fraction)
        if kind == 'ts':
            yield written, 0
        elif not index:
            yield written, 1
        elif (durable or marked_durable) and int(index) < 32:
            yield written, 1 << int(index)


def number_name(suffix, name):
    # type: (str, str) -> int
    digest = hashlib.sha256(json.dumps(name).encode()).hexdigest()
    return int(suffix + digest[:12], 16)


def sample_partition(path, cutoff, size, damage):
    # type: (str, float, int, List[OSError]) -> List[int]
    """Begins at the end, which rsync fills last. Deletions do not fill a sample, and new writes hardly."""
    numbers = []  # type: List[int]
    filled = 0.0
    suffixes = sorted(filter(SUFFIX.match, list_names(path, damage)), reverse=True)
    for count, suffix in enumerate(suffixes):
        if filled >= size and count >= LEAST_SUFFIXES:
            return [int(suffix, 16) + 1] + numbers

        for name in list_names(join(path, suffix), damage):
            files = list(read_object(join(path, suffix, name), damage))
            for written, fragments in files:
                numbers += [number_name(suffix, name), written, fragments]
            live = [written for written, fragments in files if fragments]
            if live:
                filled += 1 if min(live) < cutoff * TICKS else 0.125
    return [0] + numbers


def describe_access(path, stores):
    # type: (str, List[str]) -> Iterator[str]
    if stores:
        yield 'used'
    if os.statvfs(path).f_flag & 1:  # ST_RDONLY
        yield 'read-only'
    places = [os.stat(join(path, s)) for s in stores] or [os.stat(path)]
    if all(p.st_uid == 0 and not p.st_mode & 0o022 for p in places):
        yield 'root-only'


def identify_file_system(path):
    # type: (str) -> Iterator[str]
    """statvfs has a part of the UUID for ext4, Btrfs and tmpfs, but only the device's number for XFS."""
    directory = os.open(path, os.O_RDONLY)
    try:
        geometry = fcntl.ioctl(directory, XFS_IOC_FSGEOMETRY_V1, b'\0' * 112)
        yield 'file-system ' + binascii.hexlify(geometry[64:80]).decode()
    except EnvironmentError:
        number = getattr(os.statvfs(path), 'f_fsid', 0)  # since Python 3.7
        if number >> 32:
            yield 'file-system %x' % number
    finally:
        os.close(directory)


def read_store(request, disk, store):
    # type: (Request, str, str) -> Iterator[str]
    root = join(request['root'], disk)
    path = join(root, store)
    wanted = (request['sample'] or {}).get(store, [])
    listed = store in (request['list'] or [])
    if not wanted and not listed:
        return

    parts = set(filter(PARTITION.match, list_names(path)))
    if listed:
        yield ' '.join(['list', store] + list(parts))
    for part in parts.intersection(map(str, wanted)):
        damage = []  # type: List[OSError]
        numbers = sample_partition(join(path, part), request['cutoffs'][store], request['size'], damage)
        yield ' '.join(['sample', store, part] + ['%d' % n for n in numbers])

        if not damage and join(disk, store, part) in (request['search'] or []):
            count_files(join(path, part), damage)
        for e in damage[:1]:
            yield 'damaged %s %s' % (name_path(e, root), e.strerror)


def name_path(error, root):
    # type: (OSError, str) -> str
    return re.sub(r'[^!-~]', '?', os.path.relpath(error.filename, root))


def has_data(path, store):
    # type: (str, str) -> bool
    """Swift never removes a partition that it cannot read to its end, so samples judge that one."""
    for name in list_names(path):
        damage = []  # type: List[OSError]
        if not BOOKKEEPING.match(name) and count_files(join(path, name), damage):
            if not damage or store.startswith('async_pending'):
                return True
    return False


def read_disk(request, disk, lines):
    # type: (Request, str, List[str]) -> None
    path = join(request['root'], disk)
    try:
        stores = sorted(filter(STORE.match, os.listdir(path)))
        lines.extend(describe_access(path, stores))
        lines.extend(identify_file_system(path))
        for store in stores:
            if disk in (request['drained'] or []) and has_data(join(path, store), store):
                lines.append('left ' + store)
            lines.extend(read_store(request, disk, store))
    except Exception as e:
        lines[1:] = ['failed %s' % (getattr(e, 'strerror', None) or type(e).__name__)]
        if isinstance(e, EnvironmentError) and e.errno in DAMAGE and e.filename not in (None, path):
            lines[1] += ' in ' + name_path(e, path)


def is_visible(path):
    # type: (str) -> bool
    """If Swift has mounts of its own, this login sees at most their empty mount points."""
    try:
        return os.path.ismount(path) or bool(list_names(path))
    except OSError:
        return True  # read_disk reports it


def print_disks(request):
    # type: (Request) -> None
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
    # type: (str) -> None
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


def print_conf(directory):
    # type: (str) -> None
    for path in join(directory, 'swift.conf'), '/etc/swift/swift.conf':
        try:
            with open(path, 'rb') as f:
                print('conf ' + hashlib.md5(f.read()).hexdigest())
            return
        except (EnvironmentError, ValueError):
            if os.path.exists(path):
                return  # as for the rings


def print_serving(address, ports):
    # type: (str, List[int]) -> None
    """The kernel also accepts the connection of a server that hangs, so this waits for its answer."""
    for port in ports:
        try:
            connection = socket.create_connection((address, port), 1)
            connection.sendall(b'OPTIONS / HTTP/1.0\r\n\r\n')
            if connection.recv(5) == b'HTTP/':
                print('serving')
                return
        except EnvironmentError:
            continue


def read_reclaim_ages(config, kind):
    # type: (str, str) -> List[int]
    """Returns the setting of each daemon in one configuration, which is a file or a conf.d directory."""
    ages = {}  # type: Dict[str, Optional[int]]
    section = ''
    for path in sorted(glob.glob(join(config, '*.conf'))) if os.path.isdir(config) else [config]:
        with open(path, 'rb') as f:
            lines = f.read().decode('utf-8', 'replace').splitlines()
        for line in lines:
            setting = SETTING.match(line.strip())
            if line.startswith('['):
                section = line[1:].split(']')[0]
                ages.setdefault(section, None)
            elif setting:
                ages[section] = int(setting.group(1))

    default = ages.get('DEFAULT') or DEFAULT_RECLAIM_AGE
    found = [ages[s] or default for s in RECLAIMERS[kind] if s in ages]
    return found or ([default] if ages.get('DEFAULT') else [])


def print_reclaim_ages(directory):
    # type: (str) -> None
    """Looks where swift-init does. The daemon that forgets first decides."""
    for kind in RECLAIMERS:
        ages = []  # type: List[int]
        try:
            for pattern in '*.conf', '*.conf.d', '/*.conf', '/*.conf.d':
                for config in glob.glob(join(directory, kind + '-server' + pattern)):
                    ages += read_reclaim_ages(config, kind)
        except EnvironmentError:
            continue  # no permission: the setting stays unknown
        if ages:
            print('reclaim %s %d' % (kind, min(ages)))


def main():
    # type: () -> None
    request = json.load(sys.stdin)
    signal.alarm(request['seconds'])  # nobody waits for the answer after that
    os.nice(10)

    print('ringside:')
    print_disks(request)
    directory = request['preferred'] if os.path.isdir(request['preferred']) else request['rings']
    print_rings(directory)
    print_conf(directory)
    print_serving(request['address'], request['ports'] or [])
    print_reclaim_ages(directory)
    print('end')


main()
