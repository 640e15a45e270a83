# Members without a disk. Apply it with services.yaml; see docs/operating/production.md#without-a-store.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  replicas: 3
  minReadySeconds: 2 # promoteAfterMs: by then the new pod can take over a vote
  strategy:
    type: RollingUpdate
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } # a new pod has the data before an old one goes
  selector:
    matchLabels: { app: shop }
  template:
    metadata:
      labels: { app: shop }
      annotations: { prometheus.io/scrape: "true", prometheus.io/port: "8080" }
    spec:
      terminationGracePeriodSeconds: 35
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 2000 # lets the user read the secret
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash] # the pods that a rollout replaces do not count
          labelSelector:
            matchLabels: { app: shop }
      containers:
        - name: shop
          image: registry.example/shop:1
          workingDir: /app
          command: [node, /app/service.js]
          env:
            - { name: VIVARIUM_ENSEMBLE, value: shop }
            - name: VIVARIUM_ADDRESS
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - { name: VIVARIUM_DATA_DIR, value: ":memory:" }
            - { name: VIVARIUM_REPLACE_AFTER_MS, value: "5000" } # a dead member in memory never comes back
            - { name: VIVARIUM_JOIN, value: "dns://shop-peers:2888" }
            - { name: VIVARIUM_SECRET_FILE, value: /etc/shop/secret }
            - { name: VIVARIUM_HISTORY_PATHS, value: /config }
            - { name: VIVARIUM_SASL_FILE, value: /etc/shop/operator } # opens the client port, for this user alone
            - { name: VIVARIUM_CLIENT_PORT, value: "2181" } # at the pod's address, so that status reaches all members
            - name: VIVARIUM_SERVER # for the command vivarium in this pod
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
          ports:
            - { name: peer, containerPort: 2888 }
            - { name: client, containerPort: 2181 }
            - { name: http, containerPort: 8080 }
          resources:
            requests: { cpu: 250m, memory: 384Mi } # no limit of CPU: a throttled leader is replaced
          readinessProbe:
            httpGet: { path: /readyz, port: http } # with stayReadyWithoutQuorum
            periodSeconds: 2
          livenessProbe:
            httpGet: { path: /livez, port: http }
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            preStop:
              sleep: { seconds: 3 } # until the service sends no more requests here
          volumeMounts:
            - { name: secret, mountPath: /etc/shop, readOnly: true }
      volumes:
        - name: secret
          secret: { secretName: shop-peers, defaultMode: 0440 }
