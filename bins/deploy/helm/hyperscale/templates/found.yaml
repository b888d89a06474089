{{- if .Values.found }}
{{- $pod := .Values.recover | default (print .Release.Name "-0") }}
{{- if not .Values.recover }}
# The StatefulSet's first pod finds it by its name.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: state-{{ $pod }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "hyperscale.labels" (list . "machine") | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
spec: {{- include "hyperscale.claim" . | nindent 2 }}
---
# It fails, and changes nothing, if the volume is a machine's already.
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-found
  namespace: {{ .Release.Namespace }}
  labels: {{- include "hyperscale.labels" (list . "found") | nindent 4 }}
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 600
  template:
    metadata:
      labels: {{- include "hyperscale.labels" (list . "found") | nindent 8 }}
    spec:
      {{- include "hyperscale.pod" (list . .Values.machines) | nindent 6 }}
      restartPolicy: Never
      containers:
        - {{- include "hyperscale.container" (list . .Values.machines) | nindent 10 }}
          args:
            - serve
            - {{ if .Values.recover }}--recover{{ else }}--new{{ end }}
            - --no-start
            - --authority=/authority
            - --state-dir=/var/lib/hyperscale
            - --name={{ $pod }}
            - --advertise={{ $pod }}.{{ include "hyperscale.domain" . }}
            - --datacenter={{ .Values.datacenter }}
          volumeMounts:
            - {name: state, mountPath: /var/lib/hyperscale}
            - {name: authority, mountPath: /authority, readOnly: true}
      volumes:
        - name: state
          persistentVolumeClaim: {claimName: state-{{ $pod }}}
        - name: authority
          secret: {secretName: {{ quote .Values.secret }}}
{{- end }}
