# A service with a store, for any number of replicas. See docs/operating/production.md.
# To uninstall, delete the Deployment first, with --cascade=foreground. The pods need their Role to save the last writes.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  replicas: 2
  selector:
    matchLabels: { app: shop }
  template:
    metadata:
      labels: { app: shop }
      annotations: { prometheus.io/scrape: "true", prometheus.io/port: "8080" }
    spec:
      serviceAccountName: shop
      terminationGracePeriodSeconds: 35
      securityContext: { runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000 }
      topologySpreadConstraints: # the loss of one node leaves a pod with the data
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash] # the pods that a rollout replaces do not count
          labelSelector:
            matchLabels: { app: shop }
      containers:
        - name: shop
          image: registry.example/shop:1
          command: [node, /app/service.js]
          env:
            - { name: VIVARIUM_STORE, value: "kubernetes://shop" }
            - { name: VIVARIUM_NODE, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } } # needed with a store on S3
            - { name: VIVARIUM_SECRET_FILE, value: /etc/shop/secret }
            - { name: VIVARIUM_HISTORY_PATHS, value: /config }
          ports: [{ name: http, containerPort: 8080 }]
          resources:
            requests: { cpu: 250m, memory: 384Mi }
          readinessProbe: { httpGet: { path: /readyz, port: http }, periodSeconds: 2 }
          livenessProbe: { httpGet: { path: /livez, port: http }, timeoutSeconds: 5, failureThreshold: 6 }
          lifecycle:
            preStop: { sleep: { seconds: 3 } } # until the Service sends no more requests here
          volumeMounts: [{ name: secret, mountPath: /etc/shop, readOnly: true }]
      volumes:
        - name: secret # create it apart from this file: it decrypts the store, which "kubectl delete -f" leaves
          secret: { secretName: shop, items: [{ key: secret, path: secret }], defaultMode: 0440 }
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: shop
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: shop
rules:
  - { apiGroups: [""], resources: [configmaps], verbs: [get, create, update, delete] } # the record and the backups
  - { apiGroups: [""], resources: [pods], verbs: [get] } # whether a container has terminated
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: shop
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: shop }
subjects: [{ kind: ServiceAccount, name: shop }]
---
apiVersion: v1
kind: Service
metadata:
  name: shop
spec:
  selector: { app: shop }
  ports: [{ name: http, port: 80, targetPort: http }]
