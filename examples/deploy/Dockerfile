ARG BASE=node:26-slim
FROM $BASE
WORKDIR /app

# Install your application here instead.
COPY vivarium-*.tgz ./
RUN echo '{ "type": "module" }' > package.json \
  && npm install --no-audit --no-fund ./vivarium-*.tgz \
  && cp node_modules/vivarium/dist/examples/deploy/*.js .

# A new volume gets the owner of this folder.
RUN mkdir -p /var/lib/shop && chown node:node /var/lib/shop
USER node
HEALTHCHECK --interval=5s --start-period=60s \
  CMD ["node", "-e", "fetch('http://127.0.0.1:8080/readyz').then(({ ok }) => process.exit(ok ? 0 : 1))"]
# A shell or npm would not pass SIGTERM on.
CMD ["node", "service.js"]
