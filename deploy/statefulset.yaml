# Three members on a bucket. docs/deployment.md says how to make the secrets sheaf-members and sheaf-store.
apiVersion: v1
kind: Service
metadata:
  name: sheaf
spec:
  clusterIP: None
  publishNotReadyAddresses: true # members must find each other to become ready
  selector: { app: sheaf }
  ports:
    - { name: http, port: 8080 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: sheaf
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: sheaf }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: sheaf
spec:
  serviceName: sheaf
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: sheaf }
  template:
    metadata:
      labels: { app: sheaf }
    spec:
      terminationGracePeriodSeconds: 40 # a member seals its events and hands over its vnodes
      enableServiceLinks: false
      containers:
        - name: member
          image: sheaf-demo
          env:
            - { name: SHEAF_ID, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: SHEAF_URL, value: "s3://bucket/flights" }
            - { name: SHEAF_SEEDS, value: "sheaf-0.sheaf:7946,sheaf-1.sheaf:7946,sheaf-2.sheaf:7946" }
            - { name: SHEAF_ADVERTISE, value: "$(POD_IP):7070" }
            - { name: SHEAF_GOSSIP_ADVERTISE, value: "$(POD_IP):7946" }
            - { name: SHEAF_CERT, value: "/run/sheaf/$(SHEAF_ID).pem" }
            - { name: SHEAF_KEY, value: "/run/sheaf/$(SHEAF_ID)-key.pem" }
            - { name: GOMEMLIMIT, value: 900MiB }
          envFrom:
            - secretRef: { name: sheaf-store }
          ports:
            - { name: http, containerPort: 8080 }
          resources:
            requests: { cpu: "1", memory: 1Gi }
            limits: { memory: 1Gi }
          startupProbe: # the handler serves once the vnodes are restored
            httpGet: { path: /healthz, port: http }
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            timeoutSeconds: 5
          volumeMounts:
            - { name: members, mountPath: /run/sheaf, readOnly: true }
      volumes:
        - name: members
          secret: { secretName: sheaf-members }
