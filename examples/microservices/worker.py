# The worker in Python. It takes from the same queue, and follows the same setting. Needs kazoo and pure-sasl.
import json
import os
import signal
import sys
from pathlib import Path
from threading import Event

from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss, SessionExpiredError

username, password = Path(os.environ['VIVARIUM_SASL_FILE']).read_text().strip().split(':', 1)
sasl = {'mechanism': 'DIGEST-MD5', 'username': username, 'password': password}


def work(zk):
    config, lost = {}, Event()
    zk.add_listener(lambda _state: lost.set())
    zk.DataWatch('/config/worker', lambda data, _stat: config.update({'carrier': 'post'} | json.loads(data or '{}')))
    shipments = zk.LockingQueue('/queues/shipments')
    while not lost.is_set():
        if item := shipments.get(timeout=1):
            print('shipped order', json.loads(item)['id'], 'by', config['carrier'], flush=True)
            shipments.consume()


# SIGTERM then closes the session too, so that another worker gets an unfinished order at once.
signal.signal(signal.SIGTERM, lambda *_: sys.exit())

# After a lost connection, LockingQueue may hold an item without knowing it. The end of its session frees that item.
while True:
    zk = KazooClient(os.environ['ZOOKEEPER'], sasl_options=sasl)
    zk.start()
    try:
        work(zk)
    except (ConnectionLoss, SessionExpiredError):
        print('the connection is lost', flush=True)
    finally:
        zk.stop()
        zk.close()
