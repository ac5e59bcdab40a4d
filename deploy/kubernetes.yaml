# Brokers as a StatefulSet that may be scaled; see docs/run/scaling.md. The Secret `klamm` is in
# docs/run/several-machines.md. For brokers inside your own service, see kubernetes-service.yaml.
# After the first deploy, and only then, create the cluster:
#   kubectl exec klamm-0 -- klamm cluster init
apiVersion: v1
kind: Service
metadata:
  name: klamm
spec:
  # The name must resolve to every pod, also to those that are not ready: a broker becomes ready only
  # after it has found the others.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: klamm }
  ports:
    - { name: clients, port: 9092 }
    - { name: peers, port: 9192 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: klamm
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: klamm }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: klamm
spec:
  serviceName: klamm
  replicas: 3
  # With OrderedReady, the first pod would wait forever for the others. An update waits for each pod
  # that it has replaced, but not for others that are down, and can then cost the quorum. So deploy
  # only after this command; see docs/run/several-machines.md#deploys-on-kubernetes.
  #   kubectl wait statefulset/klamm --for=jsonpath='{.status.readyReplicas}'=3 --timeout=5m
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: klamm }
  template:
    metadata:
      labels: { app: klamm }
    spec:
      terminationGracePeriodSeconds: 60
      securityContext: { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000 }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          # Otherwise a tainted node, such as a control plane, counts as an empty one, and no node
          # may get a second pod. Needs Kubernetes 1.26.
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: { app: klamm }
      containers:
        - name: broker
          image: your-registry/klamm:0.10.0
          command: [klamm, broker]
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - { name: KLAMM_BROKER_JOIN, value: "klamm:9192" }
            - { name: KLAMM_BROKER_EXPECT, value: "3" }
            - { name: KLAMM_BROKER_DATA_DIRECTORY, value: /var/lib/klamm/data }
            - { name: KLAMM_BROKER_PEERS_SECRET_FILE, value: /etc/klamm/peers-secret }
            - { name: KLAMM_BROKER_METRICS, value: "0.0.0.0:9404" }
            - { name: KLAMM_BROKER_ALLOW_UNAUTHENTICATED, value: metrics }
            # Pods get their disks back, so a pod that scaling adds need not copy the data.
            - { name: KLAMM_BROKER_CONFIG_KLAMM_AUTOPILOT_DEPLOY_WINDOW_MS, value: "0" }
            # The next four are only for clients other than broker.client().
            - { name: KLAMM_BROKER_CLIENTS_LISTEN, value: "0.0.0.0:9092" }
            - name: KLAMM_BROKER_CLIENTS_ADVERTISE
              value: $(POD_NAME).klamm.$(POD_NAMESPACE).svc:9092
            - { name: KLAMM_BROKER_USERS_FILE, value: /etc/klamm/users.yaml }
            - { name: KLAMM_BROKER_CONFIG_SUPER_USERS, value: "User:admin" }
          ports:
            - { name: clients, containerPort: 9092 }
            - { name: peers, containerPort: 9192 }
            - { name: metrics, containerPort: 9404 }
          # Ready means that the data is replicated, so the next pod may be replaced.
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 3
          # Does not depend on the other brokers.
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: { cpu: 250m, memory: 512Mi }
            # The broker derives its memory budget from this limit.
            limits: { memory: 512Mi }
          volumeMounts:
            - { name: data, mountPath: /var/lib/klamm }
            - { name: secrets, mountPath: /etc/klamm, readOnly: true }
      volumes:
        - name: secrets
          secret: { secretName: klamm }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
