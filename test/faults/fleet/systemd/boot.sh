#!/bin/bash
# boot.sh NAME CHECKOUT NODE: becomes systemd, on a host with that name, Node.js in /usr/bin, and the checkout in /srv.
# host.ts runs it as process 1 of new namespaces. The host sees the machine's programs, and keeps all changes in memory.
# None of the machine's units or generators runs.
set -euo pipefail
readonly name="$1" checkout="$2" node="$3"
if (($$ != 1)); then
  echo 'boot.sh must be process 1 of its own namespaces' >&2
  exit 2
fi

memory() { mount -t tmpfs -o "mode=$1" tmpfs "$2"; }

memory 755 /mnt
mkdir /mnt/{upper,work,root}
mount -t overlay -o lowerdir=/,upperdir=/mnt/upper,workdir=/mnt/work overlay /mnt/root
cd /mnt/root

for folder in dev run srv var; do memory 755 "$folder"; done
mkdir -p dev/{shm,pts} run/units srv/checkout var/{lib,log,tmp}
for folder in dev/shm tmp var/tmp; do memory 1777 "$folder"; done
cp -a /dev/{null,zero,full,random,urandom,tty,ptmx,fd,stdin,stdout,stderr} dev
mount -t devpts -o newinstance devpts dev/pts
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup

# The machine may be a container, and the host is none.
rm -f .dockerenv etc/{hostname,hosts,resolv.conf} usr/bin/node
cp /etc/resolv.conf etc
echo "$name" > etc/hostname
echo '127.0.0.1 localhost' > etc/hosts
touch usr/bin/node
mount --bind -o ro "$node" usr/bin/node
mount --bind -o ro "$checkout" srv/checkout
for target in sysinit basic multi-user network-online shutdown; do
  printf '[Unit]\nDefaultDependencies=no\n' > "run/units/$target.target"
done

pivot_root . mnt
umount --lazy /mnt
# systemd passes credentials to a unit by the propagation of a mount.
mount --make-rshared /
exec env -i container=test SYSTEMD_UNIT_PATH=/run/units SYSTEMD_{,ENVIRONMENT_}GENERATOR_PATH=/run/none \
  /lib/systemd/systemd --system --unit=multi-user.target --log-target=null --show-status=no
