// Three members on one host, under PM2. See docs/operating/production.md#without-a-store.
module.exports = {
  apps: [
    {
      name: 'shop',
      script: '/srv/shop/service.js',
      instances: 3,
      exec_mode: 'cluster',
      wait_ready: true,
      listen_timeout: 10_000, // more than the service takes to start. Each step of a reload takes this long.
      kill_timeout: 30_000,
      restart_delay: 1000,
      env: {
        VIVARIUM_ENSEMBLE: 'shop',
        VIVARIUM_ADDRESS: '127.0.0.1',
        VIVARIUM_JOIN: 'tcp://127.0.0.1:2888,tcp://127.0.0.1:2889,tcp://127.0.0.1:2890',
        VIVARIUM_DATA_DIR: '/var/lib/shop',
        VIVARIUM_SECRET_FILE: '/etc/shop/secret',
        VIVARIUM_HISTORY_PATHS: '/config',
        VIVARIUM_SASL_FILE: '/etc/shop/operator', // opens the client ports, for "vivarium status" and backups
      },
    },
  ],
}
