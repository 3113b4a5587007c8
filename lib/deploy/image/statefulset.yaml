# Three members, which need three nodes: no two of them run on the same one. Clients connect to
# zk.NAMESPACE:2181. Set `image` to the place where you have pushed yours.
apiVersion: v1
kind: Service
metadata: { name: zk-members }
spec:
  clusterIP: None
  # A member is ready only with a quorum, so the members must find each other before that.
  publishNotReadyAddresses: true
  selector: { app: zk }
  ports:
    - { name: quorum, port: 2888 }
    - { name: election, port: 3888 }
    - { name: metrics, port: 7000 }
---
apiVersion: v1
kind: Service
metadata: { name: zk }
spec:
  selector: { app: zk }
  ports:
    - { name: client, port: 2181 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: zk }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: zk }
---
# The quorum and election ports give the whole tree to a caller without a login. So does the admin
# port, while no znode is protected.
# A port that is not listed here is closed too. The kubelet's probes always pass.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: zk }
spec:
  podSelector:
    matchLabels: { app: zk }
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 2181 }, { port: 7000 }]
    - ports: [{ port: 2888 }, { port: 3888 }, { port: 8080 }]
      from:
        - podSelector:
            matchLabels: { app: zk }
    # Observers and backups. In another namespace, that needs the label too.
    - ports: [{ port: 2888 }, { port: 3888 }]
      from:
        - podSelector:
            matchLabels: { zk-observer: "true" }
        - podSelector:
            matchLabels: { zk-observer: "true" }
          namespaceSelector:
            matchLabels: { zk-observer: "true" }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: zk }
spec:
  serviceName: zk-members
  replicas: 3
  # The first member cannot become ready alone.
  podManagementPolicy: Parallel
  # The cluster's DNS gives the old address of a new pod for up to 30 s. If the next member stopped
  # in that time, the other two might not find each other.
  minReadySeconds: 30
  selector:
    matchLabels: { app: zk }
  template:
    metadata:
      labels: { app: zk }
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: zk }
      containers:
        - name: zkpeer
          image: localhost/zkpeer
          imagePullPolicy: IfNotPresent
          command:
            - bash
            - -c
            - let id=${HOSTNAME##*-}+1; ZOO_MY_ID=$id exec /docker-entrypoint.sh zkServer.sh start-foreground
          env:
            - { name: ZOO_DATA_LOG_DIR, value: /data }
            - { name: ZOO_AUTOPURGE_PURGEINTERVAL, value: "1" }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            # Observers in other namespaces use these names too. The lines have no client port,
            # because Curator would then take them in place of the Service or of its sidecar.
            - name: ZOO_SERVERS
              value: >-
                server.1=zk-0.zk-members.$(NAMESPACE).svc:2888:3888
                server.2=zk-1.zk-members.$(NAMESPACE).svc:2888:3888
                server.3=zk-2.zk-members.$(NAMESPACE).svc:2888:3888
            - name: ZOO_CFG_EXTRA
              value: >-
                clientPort=2181
                quorumListenOnAllIPs=true
                metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider
          ports:
            - { name: client, containerPort: 2181 }
            - { name: admin, containerPort: 8080 }
            - { name: metrics, containerPort: 7000 }
          # A server answers nothing while it loads its data.
          startupProbe:
            httpGet: { path: /health/live, port: admin }
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: /health/live, port: admin }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /health/ready, port: admin }
            # For the DNS too. A drain ignores minReadySeconds, and with Parallel, so does the
            # rollout of many releases of Kubernetes.
            initialDelaySeconds: 30
            periodSeconds: 2
          resources:
            requests: { cpu: 250m, memory: 1Gi }
            limits: { memory: 1Gi }
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: logs, mountPath: /logs }
      volumes:
        - { name: logs, emptyDir: {} }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
