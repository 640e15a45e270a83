"""Runs the tests that kazoo ships, unchanged, against the ensemble of kazoo-suite.ts.

kazoo_suite.py JOB, where JOB is JSON with: hosts, secureHosts, secrets, report, tests, deselect

kazoo's module that starts JVMs is replaced. A test that stops or starts a server prints `@stop N` or `@start N`, and
waits for a line on standard input.
"""
import json
import os
import sys
import threading
import types
from pathlib import Path

import kazoo
import pytest

job = json.loads(sys.argv[1])
addresses = job['hosts'].split(',')
secure_addresses = job['secureHosts'].split(',')
# pytest redirects the standard descriptors.
answers, requests = os.fdopen(os.dup(0)), os.fdopen(os.dup(1), 'w')
asking = threading.Lock()


def ask(request):
    with asking:
        print(f'\n@{request}', file=requests, flush=True)
        if not answers.readline():
            os._exit(1)


class Server:
    def __init__(self, index):
        self.index = index
        self.address = addresses[index]
        self.secure_address = secure_addresses[index]
        self.running = True

    def run(self):
        ask(f'start {self.index}')
        self.running = True

    def stop(self):
        self.running = False
        ask(f'stop {self.index}')


class Cluster(list):
    def start(self):
        for server in self:
            server.run()

    def terminate(self):
        """kazoo asks for a new ensemble after each class. One serves all, as each test has a chroot of its own."""

    def get_logs(self):
        return []

    def get_ssl_client_configuration(self):
        own, authority = (Path(job['secrets'], name).read_bytes() for name in ('alice.pem', 'ca.pem'))
        return {'client_key': own, 'client_cert': own, 'ca_cert': authority}


class Report(dict):
    """A plugin of pytest that keeps the worst outcome of each test's setup, call and teardown."""

    __hash__ = object.__hash__

    def pytest_runtest_logreport(self, report):
        if report.failed or self.get(report.nodeid, {}).get('status', 'passed') == 'passed':
            detail = report.longrepr[2] if report.skipped else report.longreprtext
            self[report.nodeid] = {'status': report.outcome, 'detail': detail}


def refuse_other_addresses(event, args):
    """Fails a test that would leave the ensemble, as one of a later kazoo might."""
    if event == 'socket.getaddrinfo' and args[0] not in ('127.0.0.1', b'127.0.0.1'):
        pytest.fail(f'The test looks up {args[0]}. Add it to left-out.ts.')
    if event == 'socket.connect' and f'{args[1][0]}:{args[1][1]}' not in addresses + secure_addresses:
        pytest.fail(f'The test dials {args[1]}. Add it to left-out.ts.')


cluster = Cluster(Server(index) for index in range(len(addresses)))
sys.modules['kazoo.testing.common'] = types.SimpleNamespace(ZookeeperCluster=lambda **_: cluster)
sys.addaudithook(refuse_other_addresses)
os.chdir(Path(kazoo.__file__).parent / 'tests')
outcomes = Report()
options = ['-q', '--tb=short', '--rootdir=.', '--timeout=120', '-p', 'no:cacheprovider']
code = pytest.main([*options, *(f'--deselect={test}' for test in job['deselect']), *job['tests']], plugins=[outcomes])
Path(job['report']).write_text(json.dumps(outcomes))
print(f'\n@end {int(code)}', file=requests, flush=True)
# Some tests leave threads behind.
os._exit(0)
