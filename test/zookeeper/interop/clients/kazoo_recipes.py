"""Every recipe of kazoo, shared by two sessions. programs.ts has the arguments and the dialogue.

Each check stops at its `yield` while the leader may be killed, and then finds its recipe as it left it.
"""
import datetime
import os
import sys
import threading
import time
import traceback
from concurrent.futures import ThreadPoolExecutor

from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError
from kazoo.recipe.cache import TreeCache
from kazoo.security import CREATOR_ALL_ACL, make_acl

hosts, root, access, secrets = sys.argv[1:]
ACCESS = {
    'plain': dict(auth_data=[('digest', 'alice:secret')]),
    'tls': dict(use_ssl=True, ca=f'{secrets}/ca.pem', certfile=f'{secrets}/alice.pem', keyfile=f'{secrets}/alice.pem'),
    'sasl': dict(sasl_options=dict(mechanism='DIGEST-MD5', username='alice', password='secret')),
}
FOR_EVER = dict(max_tries=-1, max_delay=0.2)
in_background = ThreadPoolExecutor(16).submit
checks = []
check = checks.append


def until(condition):
    while not condition():
        time.sleep(0.01)


@check
def identity(a, b, path):
    a.create(path, b'mine', acl=CREATOR_ALL_ACL)
    own = a.get_acls(path)[0][0].id
    print(f'identity {own.scheme}:{own.id}')
    a.create(f'{path}/other', acl=[make_acl(own.scheme, own.id.replace('alice', 'bob'), all=True)])
    yield
    assert b.get(path)[0] == b'mine'
    refused = b.get_async(f'{path}/other')
    refused.wait()
    assert isinstance(refused.exception, NoAuthError)


@check
def contended_lock(a, b, path):
    """Two threads take turns all the time, so requests are in flight when the leader dies."""
    a.create(path, b'0')
    turns, enough = [], threading.Event()

    def work(client):
        lock = client.Lock(f'{path}/lock')
        while not enough.is_set():
            with lock:
                value = int(client.retry(client.get, path)[0])
                client.retry(client.set, path, b'%d' % (value + 1))
                turns.append(value)

    workers = [in_background(work, client) for client in (a, b)]
    until(lambda: len(turns) >= 5)
    yield
    goal = len(turns) + 5
    until(lambda: len(turns) >= goal or any(worker.done() for worker in workers))
    enough.set()
    for worker in workers:
        worker.result()
    assert turns == list(range(len(turns))), turns


@check
def read_write_lock(a, b, path):
    readers, writer = [a.ReadLock(path), b.ReadLock(path)], b.WriteLock(path)
    assert all(reader.acquire() for reader in readers)
    waiting = in_background(writer.acquire)
    until(lambda: len(a.get_children(path)) == 3)
    yield
    for reader in readers:
        assert not waiting.done()
        reader.release()
    assert waiting.result()


@check
def semaphore(a, b, path):
    first, second, third = (client.Semaphore(path, max_leases=2) for client in (a, a, b))
    assert first.acquire() and second.acquire()
    yield
    assert not third.acquire(blocking=False)
    first.release()
    assert third.acquire()


@check
def election(a, b, path):
    leaders, resign = [], threading.Event()
    in_background(a.Election(path, 'a').run, lambda: (leaders.append('a'), resign.wait()))
    until(lambda: leaders)
    second = in_background(b.Election(path, 'b').run, leaders.append, 'b')
    until(lambda: a.Election(path).contenders() == ['a', 'b'])
    yield
    assert leaders == ['a']
    resign.set()
    second.result()
    assert leaders == ['a', 'b']


@check
def barriers(a, b, path):
    a.Barrier(path).create()
    both = [client.DoubleBarrier(f'{path}-double', 2) for client in (a, b)]
    for entering in [in_background(barrier.enter) for barrier in both]:
        entering.result()
    yield
    assert not b.Barrier(path).wait(0)
    waiting = in_background(b.Barrier(path).wait)
    assert a.Barrier(path).remove() and waiting.result()
    assert all(barrier.participating for barrier in both)
    for leaving in [in_background(barrier.leave) for barrier in both]:
        leaving.result()


@check
def counter(a, b, path):
    first, second = a.Counter(path), b.Counter(path)
    first += 5
    yield
    second -= 2
    assert second.value == 3


@check
def queues(a, b, path):
    a.Queue(path).put(b'late')
    a.Queue(path).put(b'urgent', priority=1)
    first, second = (client.LockingQueue(f'{path}-locking') for client in (a, b))
    first.put_all([b'one', b'two'])
    assert first.get() == b'one'
    yield
    assert [b.Queue(path).get() for _ in range(3)] == [b'urgent', b'late', None]
    assert second.get() == b'two'
    assert first.consume() and second.consume() and len(second) == 0


@check
def parties(a, b, path):
    members = [a.Party(path, 'a'), a.ShallowParty(f'{path}-shallow', 'a')]
    for member in members:
        member.join()
    yield
    for member, seen in zip(members, [b.Party(path), b.ShallowParty(f'{path}-shallow')]):
        assert list(seen) == ['a']
        member.leave()
        until(lambda: len(seen) == 0)


@check
def leases(a, b, path):
    hour = datetime.timedelta(hours=1)
    assert a.NonBlockingLease(f'{path}/0', hour, 'a')
    yield
    assert not b.NonBlockingLease(f'{path}/0', hour, 'b')
    assert b.MultiNonBlockingLease(2, path, hour, 'b')


@check
def watchers_and_cache(a, b, path):
    a.create(path, b'old')
    seen, cache = {}, TreeCache(a, path)
    a.DataWatch(path, lambda data, stat: seen.update(data=data))
    a.ChildrenWatch(path, lambda children: seen.update(children=children))
    cache.start()
    until(lambda: cache.get_data(path))
    yield
    with b.transaction() as both:
        both.set_data(path, b'new')
        both.create(f'{path}/child', b'young')
    until(lambda: seen == dict(data=b'new', children=['child']))
    until(lambda: cache.get_data(path).data == b'new' and cache.get_children(path) == {'child'})
    cache.close()


@check
def partitioner(a, b, path):
    """It begins after the kill: kazoo's partitioner does not set its watch again after a lost connection."""
    yield
    both = [client.SetPartitioner(path, range(4), identifier=str(id(client)), time_boundary=0.2) for client in (a, b)]

    def is_shared():
        for member in both:
            assert not member.failed
            if member.release:
                member.release_set()
        return all(member.acquired for member in both) and sorted(map(list, both)) == [[0, 2], [1, 3]]

    until(is_shared)


def main():
    clients = [
        KazooClient(hosts + root, timeout=60, connection_retry=FOR_EVER, command_retry=FOR_EVER, **ACCESS[access])
        for _ in range(2)
    ]
    for client in clients:
        client.start(60)
        client.ensure_path('/')
        client.add_listener(lambda state: state == 'SUSPENDED' and print('disconnected'))
    sessions = [client.client_id for client in clients]
    running = [each(*clients, f'/{each.__name__}') for each in checks]
    for each in running:
        next(each)
    print('midway')
    input()
    for client in clients:
        client.retry(client.sync, '/')
    for each in running:
        next(each, None)
        print(f'ok {each.__name__}')
    assert [client.client_id for client in clients] == sessions
    for client in clients:
        client.stop()
    print('done')


try:
    main()
except BaseException:
    traceback.print_exc()
# Threads that wait for a lock would keep the process.
os._exit(0)
