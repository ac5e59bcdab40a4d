# Your service with the recipe of docs/run/service.md, for Kubernetes 1.30 or newer. Set `image`,
# and create the Secret first:
#   kubectl create secret generic orders --from-literal=peers-secret="$(openssl rand -hex 32)" \
#     --from-literal=metrics-token="$(openssl rand -hex 32)"
# After the first deploy, and only then, create the cluster:
#   kubectl exec orders-0 -- node_modules/.bin/klamm cluster init
apiVersion: v1
kind: Service
metadata:
  name: orders
spec:
  selector: { app: orders }
  ports:
    - { name: http, port: 80, targetPort: http }
---
apiVersion: v1
kind: Service
metadata:
  name: orders-peers
spec:
  # The name must also resolve to unready pods, which become ready only after finding each other.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: orders }
  ports:
    - { name: peers, port: 9192 }
    - { name: metrics, port: 9404 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: orders
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: orders }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: orders
spec:
  serviceName: orders-peers
  replicas: 3
  # With OrderedReady, the first pod would wait forever for the others. An update waits for each pod
  # that it has replaced, but not for others that are down, and can then cost the quorum. So deploy
  # only after this command; see docs/run/several-machines.md#deploys-on-kubernetes.
  #   kubectl wait statefulset/orders --for=jsonpath='{.status.readyReplicas}'=3 --timeout=5m
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: orders }
  template:
    metadata:
      labels: { app: orders }
    spec:
      # Above the sum of preStop and the 25 s of closeOnSignal.
      terminationGracePeriodSeconds: 35
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        # Otherwise each start would make the broker's private files readable by the group.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        # Surviving the loss of a zone takes three zones, and a StorageClass with
        # WaitForFirstConsumer. Delete this entry if your nodes have no zones, as in kind.
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: { app: orders }
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          # Otherwise a tainted node, such as a control plane, counts as an empty one.
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: { app: orders }
      containers:
        - name: orders
          image: your-registry/orders:1
          command: [node, main.js]
          env:
            - { name: NODE_ENV, value: production }
            - { name: PORT, value: "8080" }
            - { name: KLAMM_BROKER_DATA_DIRECTORY, value: /var/lib/orders/data }
            - { name: KLAMM_BROKER_JOIN, value: "orders-peers:9192" }
            - { name: KLAMM_BROKER_EXPECT, value: "3" }
            - name: KLAMM_BROKER_PEERS_SECRET
              valueFrom: { secretKeyRef: { name: orders, key: peers-secret } }
            - { name: KLAMM_BROKER_METRICS, value: "0.0.0.0:9404" }
            - name: KLAMM_BROKER_METRICS_TOKEN
              valueFrom: { secretKeyRef: { name: orders, key: metrics-token } }
            # Pods get their disks back, so a pod that scaling adds need not copy the data.
            - { name: KLAMM_BROKER_CONFIG_KLAMM_AUTOPILOT_DEPLOY_WINDOW_MS, value: "0" }
          ports:
            - { name: http, containerPort: 8080 }
            - { name: peers, containerPort: 9192 }
            - { name: metrics, containerPort: 9404 }
          # Passes once the workers have started and the data is replicated, and then keeps your
          # routes reachable without a quorum. In a pod without routes, use /readyz.
          readinessProbe:
            httpGet: { path: /startupz, port: http }
            periodSeconds: 2
            timeoutSeconds: 3
          # These two must not depend on other pods, because a failure restarts the container.
          startupProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 150
          livenessProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 10
            timeoutSeconds: 3
            failureThreshold: 6
          # Requests still arrive just after a pod's deletion. Before Kubernetes 1.30, pass
          # `drainDelayMs: 3_000` to closeOnSignal instead.
          lifecycle:
            preStop: { sleep: { seconds: 3 } }
          resources:
            requests: { cpu: 500m, memory: 1Gi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/orders }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: tmp, emptyDir: {} }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
