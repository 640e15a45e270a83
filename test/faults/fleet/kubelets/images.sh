#!/usr/bin/env bash
# images.sh NODE: writes pause.tar and shop.tar into the current directory, without Docker or a registry.
# The image `shop` has that binary of Node.js and the folder ./app. Like a distroless image, it has no shell.
set -euo pipefail

# image NAME: packs the folder of that name.
image() {
  tar -C "$1" -cf layer .
  cat > config.json <<END
{ "architecture": "$(dpkg --print-architecture)", "os": "linux",
  "config": { "Env": ["PATH=/bin"], "Cmd": ["/pause"], "WorkingDir": "/app" },
  "rootfs": { "type": "layers", "diff_ids": ["sha256:$(sha256sum < layer | cut -c1-64)"] } }
END
  cat > manifest.json <<END
[{ "Config": "config.json", "RepoTags": ["registry.example/$1:1"], "Layers": ["layer"] }]
END
  tar -cf "$1.tar" --remove-files manifest.json config.json layer
  rm -r "$1"
}

mkdir -p pause shop/bin
gcc -static -x c -o pause/pause - <<END
#include <signal.h>
#include <unistd.h>
int main() { signal(SIGTERM, _exit); for (;;) pause(); }
END
image pause

mkdir -m 1777 shop/tmp
cp "$1" shop/bin/node
ldd "$1" | grep -o '/[^ ]*' | xargs cp -L --parents -t shop
# Only this file names the libraries that lie outside the default folders.
cp --parents /etc/ld.so.cache shop
cp -a app shop/app
chmod -R a+rX shop
image shop
