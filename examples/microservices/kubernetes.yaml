# Three services in one fleet. See docs/guide/microservices.md.
# Create the Secret "shop" apart from this file: it decrypts the store, which "kubectl delete -f" leaves.
# To uninstall, delete the Deployments first, with --cascade=foreground. The pods need their Role to save the last writes.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: shop-member
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: shop-member
rules:
  - { apiGroups: [""], resources: [configmaps], verbs: [get, create, update, delete] } # the record and the backups
  - { apiGroups: [""], resources: [pods], verbs: [get] } # whether a container has terminated
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: shop-member
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: shop-member }
subjects: [{ kind: ServiceAccount, name: shop-member }]
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: shop-client
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: shop-client
rules:
  - { apiGroups: [""], resources: [configmaps], verbs: [get] } # the addresses of the members
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: shop-client
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: shop-client }
subjects: [{ kind: ServiceAccount, name: shop-client }]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: gateway
spec:
  replicas: 2
  selector:
    matchLabels: { app: gateway }
  template:
    metadata:
      labels: { app: gateway }
      annotations: { prometheus.io/scrape: "true", prometheus.io/port: "8080" }
    spec:
      serviceAccountName: shop-member
      terminationGracePeriodSeconds: 35
      securityContext: { runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000 }
      topologySpreadConstraints: # the loss of one node leaves a pod with the data
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels: { app: gateway }
      containers:
        - name: gateway
          image: registry.example/shop:1
          command: [node, /app/gateway.mjs]
          env:
            - { name: VIVARIUM_SERVICE, value: gateway }
            - { name: VIVARIUM_STORE, value: "kubernetes://shop" }
            - { name: VIVARIUM_NODE, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } } # needed with a store on S3
            - { name: VIVARIUM_HISTORY_PATHS, value: /config }
            - { name: VIVARIUM_SECRET_FILE, value: /etc/shop/secret }
            - { name: HOST, value: 0.0.0.0 }
          ports: [{ name: http, containerPort: 8080 }]
          resources:
            requests: { cpu: 250m, memory: 384Mi }
          readinessProbe: { httpGet: { path: /readyz, port: http }, periodSeconds: 2 }
          livenessProbe: { httpGet: { path: /livez, port: http }, timeoutSeconds: 5, failureThreshold: 6 }
          lifecycle:
            preStop: { sleep: { seconds: 3 } } # until the Service sends no more requests here
          volumeMounts: [{ name: secret, mountPath: /etc/shop, readOnly: true }]
      volumes:
        - name: secret
          secret: { secretName: shop, defaultMode: 0440 }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders
spec:
  replicas: 2
  selector:
    matchLabels: { app: orders }
  template:
    metadata:
      labels: { app: orders }
      annotations: { prometheus.io/scrape: "true", prometheus.io/port: "8080" }
    spec:
      serviceAccountName: shop-member
      terminationGracePeriodSeconds: 35
      securityContext: { runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000 }
      topologySpreadConstraints: # the loss of one node leaves a pod with the data
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels: { app: orders }
      containers:
        - name: orders
          image: registry.example/shop:1
          command: [node, /app/orders.mjs]
          env:
            - { name: VIVARIUM_SERVICE, value: orders }
            - { name: VIVARIUM_STORE, value: "kubernetes://shop" }
            - { name: VIVARIUM_NODE, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } } # needed with a store on S3
            - { name: VIVARIUM_HISTORY_PATHS, value: /config }
            - { name: VIVARIUM_SECRET_FILE, value: /etc/shop/secret }
            - { name: HOST, value: 0.0.0.0 }
          ports: [{ name: http, containerPort: 8080 }]
          resources:
            requests: { cpu: 250m, memory: 384Mi }
          readinessProbe: { httpGet: { path: /readyz, port: http }, periodSeconds: 2 }
          livenessProbe: { httpGet: { path: /livez, port: http }, timeoutSeconds: 5, failureThreshold: 6 }
          # The port opens when the settings are loaded, which can take two minutes after a crash of the fleet.
          startupProbe: { httpGet: { path: /livez, port: http }, periodSeconds: 2, failureThreshold: 70 }
          volumeMounts: [{ name: secret, mountPath: /etc/shop, readOnly: true }]
      volumes:
        - name: secret
          secret: { secretName: shop, defaultMode: 0440 }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: worker
spec:
  replicas: 2
  selector:
    matchLabels: { app: worker }
  template:
    metadata:
      labels: { app: worker }
      annotations: { prometheus.io/scrape: "true", prometheus.io/port: "8080" }
    spec:
      serviceAccountName: shop-client
      terminationGracePeriodSeconds: 35
      securityContext: { runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000 }
      topologySpreadConstraints: # the loss of one node leaves a worker
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels: { app: worker }
      containers:
        - name: worker
          image: registry.example/shop:1
          command: [node, /app/worker.mjs]
          env:
            - { name: VIVARIUM_SERVICE, value: worker }
            - { name: VIVARIUM_CONNECT, value: "kubernetes://shop" } # a client: no vote, and no copy of the data
            - { name: VIVARIUM_SECRET_FILE, value: /etc/shop/secret }
            - { name: HOST, value: 0.0.0.0 }
          ports: [{ name: http, containerPort: 8080 }]
          resources:
            requests: { cpu: 250m, memory: 192Mi }
          readinessProbe: { httpGet: { path: /readyz, port: http }, periodSeconds: 2 }
          livenessProbe: { httpGet: { path: /livez, port: http }, timeoutSeconds: 5, failureThreshold: 6 }
          # The port opens when the settings are loaded, which can take two minutes after a crash of the fleet.
          startupProbe: { httpGet: { path: /livez, port: http }, periodSeconds: 2, failureThreshold: 70 }
          volumeMounts: [{ name: secret, mountPath: /etc/shop, readOnly: true }]
      volumes:
        - name: secret
          secret: { secretName: shop, defaultMode: 0440 }
---
apiVersion: v1
kind: Service
metadata:
  name: shop
spec:
  selector: { app: gateway }
  ports: [{ name: http, port: 80, targetPort: http }]
