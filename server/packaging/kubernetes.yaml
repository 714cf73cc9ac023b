# A three-node cluster. Build the image with the Dockerfile in this directory. Clients in the same
# namespace connect to decree://decree:4740 or http://decree:4780.
#   kubectl apply -f server/packaging/kubernetes.yaml
# `kubectl scale statefulset decree --replicas=4` adds a node, and shards rebalance automatically.
# Before scaling down, run `decree node drain N` and `decree node remove N`.
# Traffic is not encrypted: restrict access with a NetworkPolicy.
apiVersion: v1
kind: Service
metadata:
  name: decree
  labels: {app: decree}
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # nodes find each other before they are ready
  selector: {app: decree}
  ports:
    - {name: rpc, port: 4740}
    - {name: http, port: 4780}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: decree
spec:
  maxUnavailable: 1  # three replicas tolerate one failure
  selector:
    matchLabels: {app: decree}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: decree
spec:
  serviceName: decree
  replicas: 3
  podManagementPolicy: Parallel  # bootstrap needs all three pods
  minReadySeconds: 10            # time to catch up before the next pod restarts
  selector:
    matchLabels: {app: decree}
  template:
    metadata:
      labels: {app: decree}
    spec:
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30  # time to transfer leadership and finish requests
      securityContext:
        runAsNonRoot: true
        runAsUser: 4740
        fsGroup: 4740
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: decree}
      containers:
        - name: decreed
          image: decree
          imagePullPolicy: IfNotPresent
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          args:
            - --data=/var/lib/decree/data
            - --name=$(POD)
            - --listen=0.0.0.0:4740
            - --advertise=$(POD).decree:4740
            - --http=0.0.0.0:4780
            - --advertise-http=$(POD).decree:4780
            - --insecure
            - --join=decree-0.decree:4740,decree-1.decree:4740,decree-2.decree:4740
            - --bootstrap-expect=3
          ports:
            - {name: rpc, containerPort: 4740}
            - {name: http, containerPort: 4780}
          resources:  # the default --memory is half of the limit
            requests: {memory: 2Gi}
            limits: {memory: 2Gi}
          startupProbe:  # replaying a long log can take minutes
            httpGet: {path: /livez, port: http}
            failureThreshold: 300
            periodSeconds: 2
          livenessProbe:
            httpGet: {path: /livez, port: http}
            timeoutSeconds: 10
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/decree}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
