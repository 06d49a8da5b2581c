# SPDX-License-Identifier: Apache-2.0
# Three members of examples/service. See docs/extras/deploy.md.
# tests/deploy/spread.py checks where Kubernetes places the pods; their containers have not run.
apiVersion: v1
kind: Service
metadata:
  name: joinery-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true # a member has to find the others to become ready
  selector: {app: joinery}
  ports:
    - {name: gossip, port: 7117, protocol: UDP}
    - {name: status, port: 9117}
---
apiVersion: v1
kind: Service
metadata:
  name: joinery
spec:
  selector: {app: joinery}
  ports:
    - {name: http, port: 80, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: joinery
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: joinery}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: joinery
spec:
  serviceName: joinery-peers
  replicas: 3
  podManagementPolicy: Parallel # a new cluster is ready only when all its members run
  minReadySeconds: 10
  selector:
    matchLabels: {app: joinery}
  template:
    metadata:
      labels: {app: joinery}
    spec:
      terminationGracePeriodSeconds: 40
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: joinery}
      containers:
        - name: service
          image: joinery-service:1.0 # yours: it needs the program, libsodium and `sleep`
          command: [/usr/local/bin/service, --http, "0.0.0.0:8080"]
          env:
            - name: MALLOC_ARENA_MAX
              value: "1"
            - name: JOINERY_HOST_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: JOINERY_HOST_ADVERTISE
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: WORKLOAD
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['app']"}}
            - {name: JOINERY_HOST_CLUSTER, value: "$(NAMESPACE)/$(WORKLOAD)"}
            - {name: JOINERY_HOST_LISTEN, value: "0.0.0.0:7117"}
            - {name: JOINERY_HOST_SEED, value: "joinery-peers:7117"}
            - {name: JOINERY_HOST_EXPECT, value: "3"}
            - {name: JOINERY_HOST_DATA, value: /data}
            - {name: JOINERY_HOST_SECRET, value: /etc/joinery/secret}
            - {name: JOINERY_HOST_ENCRYPT, value: require}
            - {name: JOINERY_HOST_STATUS, value: "0.0.0.0:9117"}
            - {name: JOINERY_HOST_LOG_FORMAT, value: json}
          ports:
            - {name: http, containerPort: 8080}
            - {name: gossip, containerPort: 7117, protocol: UDP}
            - {name: status, containerPort: 9117}
          startupProbe: # loading the state may take five minutes
            httpGet: {path: /healthz, port: status}
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /healthz, port: status}
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: status}
            periodSeconds: 2
            timeoutSeconds: 2
          lifecycle:
            preStop: # until the Service no longer sends it requests
              exec: {command: [sleep, "5"]}
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secret, mountPath: /etc/joinery, readOnly: true}
      volumes:
        - name: secret
          secret: {secretName: joinery, defaultMode: 288} # 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 2Gi}
