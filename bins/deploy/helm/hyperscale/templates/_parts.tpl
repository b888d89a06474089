{{/* The labels of a component: (list $ "machine"). */}}
{{- define "hyperscale.labels" -}}
app.kubernetes.io/name: hyperscale
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* What follows a machine's name in its address. */}}
{{- define "hyperscale.domain" -}}
{{ .Release.Name }}.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "hyperscale.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .Values.machines.storageClass }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: {storage: {{ .Values.machines.storage }}}
{{- end }}

{{/* Of every pod: (list $ .Values.machines). */}}
{{- define "hyperscale.pod" -}}
# Handing over takes up to 35 s.
terminationGracePeriodSeconds: 45
automountServiceAccountToken: false
# A Service called hyperscale would set HYPERSCALE_PORT.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
imagePullSecrets: {{ toJson (first .).Values.imagePullSecrets }}
nodeSelector: {{ toJson (last .).nodeSelector }}
tolerations: {{ toJson (last .).tolerations }}
{{- end }}

{{/* Of every container, likewise. No limit of CPU: a throttled node misses its heartbeats. */}}
{{- define "hyperscale.container" -}}
name: hyperscale
image: {{ quote (first .).Values.image }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
resources:
  requests: {cpu: {{ quote (last .).cores }}, memory: {{ (last .).memory }}}
  limits: {memory: {{ (last .).memory }}}
{{- end }}

{{/* Of a container that stays, up to its variables: (list $ "join.token" .Values.machines). */}}
{{- define "hyperscale.serves" -}}
{{- $top := first . -}}
livenessProbe:
  httpGet: {path: /healthz, port: monitor}
  timeoutSeconds: 5
readinessProbe:
  httpGet: {path: /readyz, port: monitor}
  periodSeconds: 2
  timeoutSeconds: 2
volumeMounts:
  - {name: state, mountPath: /var/lib/hyperscale}
env:
  - {name: HYPERSCALE_STATE, value: /var/lib/hyperscale}
  - {name: HYPERSCALE_DATACENTER, value: {{ quote $top.Values.datacenter }}}
  - {name: HYPERSCALE_CORES, value: {{ quote (last .).cores }}}
  - name: HYPERSCALE_NAME
    valueFrom:
      fieldRef: {fieldPath: metadata.name}
  - name: HYPERSCALE_JOIN
    value: {{ range $n := until 3 }}{{ if $n }},{{ end }}{{ $top.Release.Name }}-{{ $n }}.{{ include "hyperscale.domain" $top }}{{ end }}
  - name: HYPERSCALE_JOIN_TOKEN
    valueFrom:
      secretKeyRef: {name: {{ quote $top.Values.secret }}, key: {{ index . 1 }}}
{{- end }}
