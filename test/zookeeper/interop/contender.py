"""A Python service that shares grants with services in other languages, by kazoo.

contender.py HOSTS KIND PATH NAME CONTENDERS ROUNDS HOLD_MS SESSION_MS LEDGER

turns.ts explains the arguments.
Each contender is a thread. In each round it holds the grant for HOLD_MS, and says so in the file LEDGER:
`<monotonic ns> enter|leave <NAME> <AIM>`. It prints `ready` when its session is open.
"""
import sys
import threading
import time
from functools import partial

from kazoo.client import KazooClient
from kazoo.recipe.lock import Lock


class SharedLock(Lock):
    """A lock that Curator and vivarium respect: its znodes are named like theirs."""

    _NODE_NAME = '-lock-'
    _EXCLUDE_NAMES = ['-lock-']


class SharedWriteLock(Lock):
    _NODE_NAME = '-__WRIT__'
    _EXCLUDE_NAMES = ['__READ__', '__WRIT__']


class SharedReadLock(Lock):
    _NODE_NAME = '-__READ__'
    _EXCLUDE_NAMES = ['__WRIT__']

    def _get_predecessor(self, node):
        """As in kazoo 2.9. Earlier versions also wait for later writers, which wait for this reader."""
        writers = [name for name in self.client.get_children(self.path) if '__WRIT__' in name]
        return max((name for name in writers if name[-10:] < node[-10:]), key=lambda name: name[-10:], default=None)


hosts, kind, path, name, contenders, rounds, hold_ms, session_ms, ledger = sys.argv[1:]


def inside(aim='alone'):
    ledger_file.write(b'%d enter %s %s\n' % (time.monotonic_ns(), name.encode(), aim.encode()))
    time.sleep(int(hold_ms) / 1000)
    ledger_file.write(b'%d leave %s %s\n' % (time.monotonic_ns(), name.encode(), aim.encode()))


def holding(grant, aim='alone'):
    with grant:
        inside(aim)


def one_round():
    """What one round is, by the kind of grant."""
    if kind == 'lock':
        return partial(holding, zk.Lock(path, name))
    if kind == 'kazoo-lock':
        return partial(holding, Lock(zk, path, name, extra_lock_patterns=['-lock-']))
    if kind == 'election':
        return partial(zk.Election(path, name).run, inside)
    if kind == 'semaphore':
        permits = zk.Semaphore(path + '/leases', name, max_leases=2)
        permits.lock_path = path + '/locks'
        return partial(holding, permits, 'permit')
    if kind == 'read-write':
        read, write = SharedReadLock(zk, path, name), SharedWriteLock(zk, path, name)
        return lambda: (holding(read, 'read'), holding(write, 'write'))
    if kind == 'queue':
        queue = zk.LockingQueue(path)
        return lambda: (inside(queue.get().decode()), queue.consume())
    raise ValueError(kind)


def contend():
    take = one_round()
    for _ in range(int(rounds)):
        take()


zk = KazooClient(hosts=hosts, timeout=int(session_ms) / 1000)
zk.Lock = partial(SharedLock, zk)
zk.start()
print('ready', flush=True)
with open(ledger, 'ab', buffering=0) as ledger_file:
    threads = [threading.Thread(target=contend) for _ in range(int(contenders))]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
zk.stop()
