"""kazoo_reconfig.py HOSTS LINE: takes the running server 4, whose line is LINE, into the ensemble and out again."""
import sys
import threading
import unittest

from kazoo.client import KazooClient
from kazoo.exceptions import BadArgumentsError, BadVersionError, NoAuthError

hosts, line = sys.argv[1:]
raises = unittest.TestCase().assertRaises
zk = KazooClient(hosts, timeout=60)
zk.start(60)
raises(BadArgumentsError, zk.reconfig, 'some thing', None, None)
raises(NoAuthError, zk.reconfig, line, None, None)
zk.add_auth('digest', 'super:secret')

changed = threading.Event()
first, _ = zk.get('/zookeeper/config', watch=lambda _: changed.set())
for _ in range(5):
    text, stat = zk.reconfig(line, None, None)
    assert text.decode().split('\n')[3:] == [line, f'version={stat.mzxid:x}'], text
    text, _ = zk.reconfig(None, '4', None, from_config=stat.mzxid)
    assert b'server.4' not in text, text
assert changed.wait(60)
raises(BadVersionError, zk.reconfig, line, None, None, from_config=stat.mzxid)

zk.reconfig(line, None, None)
text, _ = zk.reconfig(None, None, first.decode())
assert text.split(b'\n')[:-1] == first.split(b'\n')[:-1], text
zk.stop()
