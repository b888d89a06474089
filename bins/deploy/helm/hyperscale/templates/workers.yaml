{{- if not .Values.found }}
{{- $labels := include "hyperscale.labels" (list . "worker") }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-worker
  labels: {{- $labels | nindent 4 }}
spec:
  replicas: {{ .Values.workers.replicas }}
  # One that stops gives its load to a peer, which has to be there by then.
  minReadySeconds: 5
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 25%}
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- $labels | nindent 8 }}
    spec:
      {{- include "hyperscale.pod" (list . .Values.workers) | nindent 6 }}
      containers:
        - {{- include "hyperscale.container" (list . .Values.workers) | nindent 10 }}
          args: [serve, --role=worker, --ephemeral, --log-format={{ .Values.logFormat }}]
          ports:
            - {name: monitor, containerPort: 7403}
          {{- include "hyperscale.serves" (list . "worker.token" .Values.workers) | nindent 10 }}
            - name: HYPERSCALE_ADVERTISE
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
      volumes:
        # A container that is started again is the machine that it was.
        - name: state
          emptyDir: {}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}-worker
  labels: {{- $labels | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- $labels | nindent 6 }}
{{- end }}
