{{- define "secret" -}}
{{ .Values.existingSecret | default .Release.Name }}
{{- end }}

{{- define "labels" -}}
{app.kubernetes.io/name: paddock-scope, app.kubernetes.io/instance: {{ .Release.Name | quote }}, app.kubernetes.io/component: {{ .component }}}
{{- end }}
