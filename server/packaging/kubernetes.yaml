# A three-node cluster. Build the image with the Dockerfile in this directory. Clients connect to
# decree://decree-client.NAMESPACE:4740 or http://decree-client.NAMESPACE:4780.
#   kubectl apply -f server/packaging/kubernetes.yaml
# `kubectl scale statefulset decree --replicas=4` adds a node, and shards rebalance automatically.
# Before scaling down, run `decree node drain N` and `decree node remove N`. Afterwards run
# `kubectl delete pvc data-decree-3`, because a removed node's volume cannot rejoin.
# Begin a rollout only when every pod is ready and `decree status` shows no warning. Kubernetes
# replaces the highest pod even if a lower one is down, which would cost the quorum.
# The nodes have no TLS or authentication. The NetworkPolicy admits only pods of this namespace with
# the label decree-client=true, which then have full access. The network plugin must enforce it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: decree
spec:
  podSelector:
    matchLabels: {app: decree}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app: decree}
        - podSelector:
            matchLabels: {decree-client: "true"}
      ports:
        - {port: 4740}
        - {port: 4780}
---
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
apiVersion: v1
kind: Service
metadata:
  name: decree-client  # only ready pods
  labels: {app: decree}
spec:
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
  minReadySeconds: 10            # some Kubernetes releases ignore this for Parallel
  selector:
    matchLabels: {app: decree}
  template:
    metadata:
      labels: {app: decree}
    spec:
      enableServiceLinks: false
      terminationGracePeriodSeconds: 50  # preStop, then time to transfer leadership and finish requests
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
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
          args:
            - --data=/var/lib/decree/data
            - --name=$(POD)
            - --listen=0.0.0.0:4740
            - --advertise=$(POD).decree.$(NAMESPACE).svc:4740
            - --http=0.0.0.0:4780
            - --advertise-http=$(POD).decree.$(NAMESPACE).svc:4780
            - --workers=2  # without a CPU limit, the default is half of the machine
            - --insecure
            # Against DNS rebinding. Add the names of an Ingress or of another cluster domain.
            - --allowed-hosts=decree-client,decree-client.$(NAMESPACE),decree-client.$(NAMESPACE).svc,decree-client.$(NAMESPACE).svc.cluster.local,decree,decree.$(NAMESPACE),decree.$(NAMESPACE).svc,decree.$(NAMESPACE).svc.cluster.local,$(POD).decree,$(POD).decree.$(NAMESPACE),$(POD).decree.$(NAMESPACE).svc,$(POD).decree.$(NAMESPACE).svc.cluster.local
            - --join=decree-0.decree.$(NAMESPACE).svc:4740,decree-1.decree.$(NAMESPACE).svc:4740,decree-2.decree.$(NAMESPACE).svc:4740
            - --bootstrap-expect=3  # so no pod needs --init; never run that in an init container
          ports:
            - {name: rpc, containerPort: 4740}
            - {name: http, containerPort: 4780}
          lifecycle:  # a Service still routes to the pod for a moment after its deletion begins
            preStop: {exec: {command: [sleep, "5"]}}
          resources:  # the default --memory is half of the limit
            requests: {cpu: "1", memory: 2Gi}
            limits: {memory: 2Gi}
          # A started pod is not ready, and a rollout waits, until it has caught up. The strict
          # check would keep it out of decree-client for as long as any other pod is down.
          startupProbe:
            httpGet: {path: "/readyz?caught_up=true", port: http}
            failureThreshold: 1000000  # a restart does not help a pod that waits for others
            periodSeconds: 2
            timeoutSeconds: 10
          livenessProbe:
            httpGet: {path: /livez, port: http}
            timeoutSeconds: 10
          readinessProbe:
            httpGet: {path: "/readyz?serving=true", port: http}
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
