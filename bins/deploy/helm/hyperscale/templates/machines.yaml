{{- if not .Values.found }}
{{- $labels := include "hyperscale.labels" (list . "machine") }}
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- $labels | nindent 4 }}
spec:
  clusterIP: None
  # None is ready before it has found the others.
  publishNotReadyAddresses: true
  selector: {{- $labels | nindent 4 }}
  ports:
    - {name: api, port: 7400}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- $labels | nindent 4 }}
spec:
  replicas: 3
  serviceName: {{ .Release.Name }}
  # The first is not ready without a second.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- $labels | nindent 8 }}
    spec:
      {{- include "hyperscale.pod" (list . .Values.machines) | nindent 6 }}
      {{- if .Values.machines.spread }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- $labels | nindent 18 }}
      {{- end }}
      containers:
        - {{- include "hyperscale.container" (list . .Values.machines) | nindent 10 }}
          # Never --new: one whose volume is empty joins the others, or waits for them.
          args: [serve, --log-format={{ .Values.logFormat }}]
          ports:
            - {name: api, containerPort: 7400}
            - {name: gates, containerPort: 7401}
            - {name: managers, containerPort: 7402}
            - {name: monitor, containerPort: 7403}
          {{- include "hyperscale.serves" (list . "join.token" .Values.machines) | nindent 10 }}
            - name: HYPERSCALE_ADVERTISE
              value: $(HYPERSCALE_NAME).{{ include "hyperscale.domain" . }}
  volumeClaimTemplates:
    - metadata: {name: state}
      spec: {{- include "hyperscale.claim" . | nindent 8 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{- $labels | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- $labels | nindent 6 }}
{{- end }}
