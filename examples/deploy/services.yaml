# What statefulset.yaml and deployment.yaml both need.
apiVersion: v1
kind: Service
metadata:
  name: shop-peers
spec:
  clusterIP: None # headless: the name has the address of each pod
  publishNotReadyAddresses: true # peers must find each other before they are ready
  selector: { app: shop }
  ports:
    - { name: peer, port: 2888 }
    - { name: client, port: 2181 }
---
apiVersion: v1
kind: Service
metadata:
  name: shop
spec:
  selector: { app: shop }
  ports:
    - { name: http, port: 80, targetPort: http }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: shop
spec:
  maxUnavailable: 1 # three voters survive the loss of one, however many pods there are
  unhealthyPodEvictionPolicy: AlwaysAllow # pods that never get ready do not block a drain
  selector:
    matchLabels: { app: shop }
