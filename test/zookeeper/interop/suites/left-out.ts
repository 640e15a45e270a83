/** Tests of the clients that would reach beyond the ensemble, with the reason. They run against neither server. */

export const LEFT_OUT_OF_KAZOO = new Map([
  ['test_client.py::TestClientConstructor::test_connection_timeout', 'It dials 127.0.0.1:9.'],
  ['test_client.py::TestClientConstructor::test_invalid_hostname', 'It asks DNS for nosuchhost.'],
  ['test_client.py::TestReconfig::test_no_super_auth', 'It asks for a member at 0.0.0.0:1234.'],
  ['test_client.py::TestReconfig::test_add_remove_observer', 'It binds ports on every interface.'],
  ['test_utils.py::TestCreateTCPConnection::test_slow_connect', 'It dials 127.0.0.1:2181.'],
])

export const LEFT_OUT_OF_ZOOKEEPER = new Map([
  [
    'does combine config from constructor and the init fn similar to the lodash "defaults" fn',
    'It dials 127.0.0.1:2181.',
  ],
])
