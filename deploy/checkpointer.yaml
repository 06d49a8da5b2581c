# SPDX-License-Identifier: Apache-2.0
# Three workers of a stream processor with extras::shared_checkpointer. They need no persistent
# volume, since the state is in the store. See docs/checkpointer/runbook.md.
# tests/deploy/checkpointer_rollout.py plays these rules with processes; no container has run.
apiVersion: v1
kind: Service
metadata:
  name: joinery-workers
spec:
  clusterIP: None
  publishNotReadyAddresses: true # workers have to find each other to begin the first generation
  selector: {app: joinery-workers}
  ports:
    - {name: gossip, port: 7117, protocol: UDP}
    - {name: status, port: 9117}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: joinery-workers
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: joinery-workers}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: joinery-workers
spec:
  replicas: 3
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0} # so the job never has fewer members
  minReadySeconds: 10 # above join_delay: a new worker is a member before an old one stops
  progressDeadlineSeconds: 900 # above two warm-ups: that for a stop, then that of the new worker
  selector:
    matchLabels: {app: joinery-workers}
  template:
    metadata:
      labels: {app: joinery-workers}
      annotations: # otherwise the emptyDir keeps the autoscaler from removing the node
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: scratch
    spec:
      terminationGracePeriodSeconds: 420 # the warm-up, a restore and two epochs
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels: {app: joinery-workers}
      containers:
        - name: worker
          image: joinery-worker:1.0 # yours, with your store's address and credentials
          env:
            - name: JOINERY_HOST_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: JOINERY_HOST_ADVERTISE # without it, the store has no address of this worker
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: WORKLOAD
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['app']"}}
            - {name: JOINERY_HOST_CLUSTER, value: "$(NAMESPACE)/$(WORKLOAD)"}
            - {name: JOINERY_HOST_LISTEN, value: "0.0.0.0:7117"}
            # The program must give its host a cipher. See docs/extras/encryption.md, also for
            # workers that already run without encryption.
            - {name: JOINERY_HOST_ENCRYPT, value: require}
            - {name: JOINERY_HOST_SEED, value: "joinery-workers:7117"}
            - {name: JOINERY_HOST_SECRET, value: /etc/joinery/secret}
            - {name: JOINERY_HOST_STATUS, value: "0.0.0.0:9117"}
            - {name: JOINERY_HOST_LOG_FORMAT, value: json}
            # Three times what a worker takes to load its share of the keyed state.
            - {name: JOINERY_CHECKPOINTER_WARM_UP_SECONDS, value: "300"}
          ports: # add that of your shuffle
            - {name: gossip, containerPort: 7117, protocol: UDP}
            - {name: status, containerPort: 9117}
          startupProbe: # the constructor waits for the store for 30 s
            httpGet: {path: /healthz, port: status}
            periodSeconds: 2
            failureThreshold: 30
          livenessProbe: # never /readyz: a restart drops the state, which may be the only copy
            httpGet: {path: /healthz, port: status}
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: status}
            periodSeconds: 2
            timeoutSeconds: 2
          resources: # room for the key groups of a worker that is lost
            # The disk serves a job with 4 GiB on RocksDB: three times a worker's share after a
            # failure, plus memory_bytes. Double it for has_failover_copies, and remove it if the
            # state is in memory.
            requests: {cpu: "1", memory: 2Gi, ephemeral-storage: 7Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: secret, mountPath: /etc/joinery, readOnly: true}
            - {name: scratch, mountPath: /scratch} # the folder for extras::rocksdb_state
      volumes:
        - name: scratch
          emptyDir: {}
        - name: secret
          secret: {secretName: joinery-workers, defaultMode: 288} # 0440
