# Three replicas of the service. "The library on Kubernetes" in Herald's docs/DEPLOY.md has the commands.

# One name for all replicas: `payments:7400` is their `join`, and the seed of their callers.
apiVersion: v1
kind: Service
metadata: { name: payments }
spec:
  clusterIP: None
  # Replicas and callers also have to find a pod that is not ready yet.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: payments }
  ports:
    - { name: herald, port: 7400 }
    - { name: http, port: 8080 } # also has /metrics
---
# A replica's id is made of its pod's name, which only a StatefulSet keeps. In a Deployment, `herald pause` would end
# with the pod, and `herald status` would report each lost pod for 24 hours.
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: payments }
spec:
  serviceName: payments
  replicas: 3 # a standby remains while one pod is replaced
  podManagementPolicy: Parallel # a pod that cannot start does not block the others
  selector:
    matchLabels: { app.kubernetes.io/name: payments }
  template:
    metadata:
      labels: { app.kubernetes.io/name: payments }
    spec:
      # A hand-over takes up to 8 s for a running job, 8 s for other work, and 5 s more. It needs no preStop hook.
      terminationGracePeriodSeconds: 30
      # One lost machine should not take the leader and its standbys.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: payments }
      automountServiceAccountToken: false # Herald does not call Kubernetes
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000 # makes the keys readable
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: payments
          image: registry.example.com/payments:1.0
          # herald-init passes SIGTERM on. After a crash, it keeps the container until the last will has freed the lease.
          command: [node_modules/.bin/herald-init, node, src/main.ts]
          envFrom:
            - secretRef: { name: payments-env } # HERALD_ETCD, DATABASE_URL and BANK_URL
          env:
            # Callers and replicas connect to the pod's own IPv4 address, so a change of leader does not wait for DNS.
            - { name: HOST, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: HERALD_JOIN, value: 'payments:7400' }
            - { name: HERALD_KEYS, value: /keys }
            # A pod that starts while etcd is down waits for an hour. If it exited, Kubernetes would delay its restart
            # by up to five minutes.
            - { name: ETCD_WAIT_MS, value: '3600000' }
            # If etcd runs on other machines than these pods, the leader can outlast an outage of etcd.
            # Read the price first, under "Survive an outage of etcd" in Herald's docs/PRODUCTION.md.
            # - { name: SURVIVE_OUTAGE_MS, value: '30000' }
          ports:
            - { name: herald, containerPort: 7400 }
            - { name: http, containerPort: 8080 }
          # A pod is ready once it has been able to lead, so an update stops at one that could not take over.
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
            # The cluster's DNS may keep addresses for 30 s. If all pods were replaced sooner, new callers would find
            # none. Unlike minReadySeconds, this delay also paces drains. It does not keep a replica from leading.
            initialDelaySeconds: 15
          # These restart only a process that hangs.
          startupProbe:
            { httpGet: { path: /livez, port: http }, periodSeconds: 2, failureThreshold: 30 }
          livenessProbe:
            { httpGet: { path: /livez, port: http }, periodSeconds: 10, timeoutSeconds: 5 }
          # There is no CPU limit, because a throttled leader can miss its renewals.
          resources:
            requests: { cpu: 100m, memory: 512Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: keys, mountPath: /keys, readOnly: true } # no subPath, so renewed keys need no restart
      volumes:
        - { name: keys, secret: { secretName: payments-keys, defaultMode: 0440 } }
---
# A drain takes one replica at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: payments }
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow # a pod that cannot start does not block a drain
  selector:
    matchLabels: { app.kubernetes.io/name: payments }
