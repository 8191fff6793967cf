{{- if not .Values.existingSecret }}
{{- /* An upgrade keeps the passwords. */}}
{{- $old := (lookup "v1" "Secret" .Release.Namespace .Release.Name).data | default dict }}
{{- $admin := $old.password | default "" | b64dec | default (randAlphaNum 24) }}
{{- $probe := $old.probe | default "" | b64dec | trimPrefix "probe:" | default (randAlphaNum 24) }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}
stringData:
  password: {{ $admin | quote }}
  probe: "probe:{{ $probe }}"
  logins: |
    admin {{ $admin }} admin
    probe {{ $probe }} probe
{{- end }}
