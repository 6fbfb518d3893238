# Nodes in three zones behind one Service, over a store that you run. docs/operate/high-availability.md explains it.
#
#   kubectl create secret generic everview --from-literal=log=postgres://… --from-file=access.toml
#   kubectl create configmap everview --from-file=views.toml
#   kubectl apply -f deploy/kubernetes.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: everview
spec:
  # The autoscaler sets the replicas.
  selector:
    matchLabels: { app.kubernetes.io/name: everview }
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  template:
    metadata:
      labels: { app.kubernetes.io/name: everview }
    spec:
      # The drain, and then time to answer the last requests and to save the views.
      terminationGracePeriodSeconds: 70
      automountServiceAccountToken: false
      # The Service would add variables that begin with EVERVIEW_, like the options.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        fsGroup: 65534
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        # While a zone is lost, its pods may start in the others.
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels: { app.kubernetes.io/name: everview }
      containers:
        - name: everview
          # Built from deploy/Containerfile.
          image: registry.example/everview:0.2.0
          # The image listens on IPv4, since not every kernel has IPv6.
          # A pod has the label of its zone only if the cluster copies it there, and an empty option is refused.
          command:
            - sh
            - -c
            - |
              case "$POD_IP" in *:*) export EVERVIEW_LISTEN='[::]:4300' ;; esac
              exec everview serve ${ZONE:+--zone "$ZONE"}
          env:
            - name: ZONE
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - name: EVERVIEW_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: EVERVIEW_LOG
              valueFrom: { secretKeyRef: { name: everview, key: log } }
            - { name: EVERVIEW_ADVERTISE, value: "http://$(POD_IP):4300" }
            - { name: EVERVIEW_EPHEMERAL, value: "true" }
            - { name: EVERVIEW_DRAIN, value: "10" }
            - { name: EVERVIEW_VIEWS, value: /etc/everview/views.toml }
            - { name: EVERVIEW_ACCESS, value: /secrets/access.toml }
            # The names under which clients reach the Service.
            - { name: EVERVIEW_ALLOW_HOST, value: "everview,shop.example" }
            # Your ingress ends TLS. For TLS between pods too, set EVERVIEW_TLS instead.
            - { name: EVERVIEW_UNGUARDED, value: "true" }
            - { name: EVERVIEW_LOG_FORMAT, value: json }
          ports:
            - { name: http, containerPort: 4300 }
          # /readyz would take all pods out while the database fails over.
          readinessProbe:
            httpGet: { path: /trafficz, port: http }
            periodSeconds: 1
            failureThreshold: 2
          # It passes while the log is copied, so no startup probe is needed.
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
          resources:
            requests: { cpu: 500m, memory: 1Gi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: temporary, mountPath: /tmp }
            - { name: definitions, mountPath: /etc/everview, readOnly: true }
            - { name: secrets, mountPath: /secrets, readOnly: true }
      volumes:
        - { name: data, emptyDir: {} }
        - { name: temporary, emptyDir: {} }
        - name: definitions
          configMap: { name: everview }
        - name: secrets
          secret: { secretName: everview, defaultMode: 0440 }
---
apiVersion: v1
kind: Service
metadata:
  name: everview
spec:
  selector: { app.kubernetes.io/name: everview }
  ports:
    - { name: http, port: 4300, targetPort: http }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: everview
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: everview }
---
# More nodes serve more readers. They do not make writes faster.
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: everview
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: everview }
  minReplicas: 3
  maxReplicas: 9
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: { type: Utilization, averageUtilization: 70 }
  behavior:
    # A new pod is busy while it copies the log, which must not start further ones.
    scaleUp:
      stabilizationWindowSeconds: 120
    scaleDown:
      policies:
        - { type: Pods, value: 1, periodSeconds: 60 }
