# A service with a store, for any number of containers on one host. See docs/operating/production.md.
# Run `node prepare.mjs` once, and then `docker compose up --build`.
services:
  shop:
    build: { context: ., args: [BASE] }
    image: registry.example/shop:1
    command: [node, /app/service.js]
    deploy: { replicas: 3 }
    restart: unless-stopped
    stop_grace_period: 35s
    environment:
      VIVARIUM_STORE: file:///var/lib/shop
      VIVARIUM_SECRET_FILE: /run/secrets/shop
      VIVARIUM_HISTORY_PATHS: /config
    volumes: ["store:/var/lib/shop"]
    secrets: [shop]
    ports: ["127.0.0.1::8080"]
volumes:
  store:
secrets:
  shop: { file: ./secret }
