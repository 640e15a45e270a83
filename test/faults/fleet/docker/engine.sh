#!/usr/bin/env bash
# Debian's Docker Engine. engine.ts runs this file in the engine's directory, as root.
#   engine.sh confine      prepares the namespaces, and returns
#   engine.sh run          runs the engine until it ends
#   engine.sh base NODE    imports the image `base`, in place of node:26-slim
#
# The engine must not touch the machine:
# - It has network, mount, process, IPC and host name namespaces of its own, and no route out.
# - The machine's cgroups and kernel settings are read-only in it, and no container is privileged.
set -euo pipefail
: "${VIVARIUM_TEST_NAMESPACES:?this file runs only in the namespaces of: npm run suite -- docker}"
readonly home="$PWD" libraries="$TOOLS/usr/lib/$(uname -m)-linux-gnu:$TOOLS/lib/$(uname -m)-linux-gnu"

confine() {
  local target
  mount -t tmpfs none /opt # containerd writes there
  for target in $(findmnt -rno TARGET -R /sys/fs/cgroup); do mount -o remount,bind,ro "$target"; done
  for target in /proc/sys/{kernel,fs,vm}; do mount -o bind,ro "$target" "$target"; done
  # crun refuses a mix of versions 1 and 2.
  if mountpoint -q /sys/fs/cgroup/unified; then umount /sys/fs/cgroup/unified; fi
  mount --make-rshared /
  ip addr add "$REPORT_TO/32" dev lo

  mkdir -p bin config/cli-plugins
  printf '#!/bin/sh\nLD_LIBRARY_PATH=%s exec %s --cgroup-manager=disabled "$@"\n' \
    "$libraries" "$TOOLS/usr/bin/crun" > bin/runc
  chmod +x bin/runc
  ln -s /bin/false bin/modprobe
  ln -s "$COMPOSE" config/cli-plugins/docker-compose
  echo "{ \"deprecated-key-path\": \"$home/key.json\", \"dns\": [\"127.0.0.1\"] }" > daemon.json
}

run() {
  LD_LIBRARY_PATH="$libraries" exec unshare --uts --ipc dockerd --config-file daemon.json --data-root "$home/data" \
    --host "$DOCKER_HOST" --oom-score-adjust 0 --init-path "$TOOLS/usr/bin/tini-static"
}

# Node.js, npm, BusyBox and the user `node`. No registry is in reach, so ./app has the dependencies of the package.
base() {
  local npm name
  npm="$(realpath "$(command -v npm)")"
  mkdir -p base/{bin,etc,var/lib,usr/bin,usr/lib,home/node,root}
  cd base
  mkdir -m 1777 tmp
  cp "$1" bin/node
  cp "$(command -v busybox)" bin
  cp "$(command -v dash)" bin/sh # as in Node's slim images, it passes no signal on
  for name in bin/*; do ldd "$name" | grep -o '/[^ ]*' | xargs cp -L --parents -t .; done
  for name in $(busybox --list | grep -vx 'busybox\|sh'); do ln -s busybox "bin/$name"; done
  ln -s /bin/busybox usr/bin/env
  cp -a "${npm%/bin/*}" usr/lib/npm
  ln -s /usr/lib/npm/bin/npm-cli.js bin/npm
  printf 'root:x:0:0::/root:/bin/sh\nnode:x:1000:1000::/home/node:/bin/sh\n' > etc/passwd
  printf 'root:x:0:\nnode:x:1000:\n' > etc/group
  mv ../app app
  chmod -R a+rX .
  chown 1000:1000 home/node
  tar -c . | docker import --change 'ENV PATH=/bin npm_config_offline=true npm_config_update_notifier=false' - base
}

"$@"
