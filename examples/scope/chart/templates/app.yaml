{{- $labels := include "labels" (dict "Release" .Release "component" "app") -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
    spec:
      serviceAccountName: {{ .Release.Name }}
      securityContext: {runAsNonRoot: true, runAsUser: 65534, fsGroup: 65534}
      containers:
        - name: app
          image: {{ .Values.image.name | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command:
            - paddock-scope
            - --kubernetes=in-cluster
            - --http_address=0.0.0.0
            - --credentials=/etc/logins/logins
            - --work_dir=/var/lib/paddock-scope
            {{- with .Values.ingress.host }}
            - --allowed_hosts={{ . }},{{ $.Release.Name }}.{{ $.Release.Namespace }}.svc
            {{- end }}
            {{- range .Values.app.extraArgs }}
            - {{ . | quote }}
            {{- end }}
          ports: [{name: http, containerPort: 4040}]
          readinessProbe: {httpGet: {path: /health, port: http}, periodSeconds: 3}
          resources: {{ toJson .Values.app.resources }}
          securityContext: {readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: logins, mountPath: /etc/logins, readOnly: true}
            - {name: past, mountPath: /var/lib/paddock-scope}
      volumes:
        - {name: logins, secret: {secretName: {{ include "secret" . }}, defaultMode: 0440}}
        {{- if .Values.app.storage }}
        - {name: past, persistentVolumeClaim: {claimName: {{ .Release.Name }}}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ .Release.Name }}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: {{ .Values.app.storage }}}}
  {{- with .Values.app.storageClass }}
  storageClassName: {{ . }}
  {{- end }}
        {{- else }}
        - {name: past, emptyDir: {}}
        {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
spec:
  {{- with .Values.service.clusterIP }}
  clusterIP: {{ . }}
  {{- end }}
  selector: {{ $labels }}
  ports: [{name: http, port: 4040, targetPort: http}]
{{- if .Values.ingress.host }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ .Release.Name }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ . }}
  {{- end }}
  {{- with .Values.ingress.tlsSecret }}
  tls: [{hosts: [{{ $.Values.ingress.host }}], secretName: {{ . }}}]
  {{- end }}
  rules:
    - host: {{ .Values.ingress.host }}
      http:
        paths:
          - {path: /, pathType: Prefix, backend: {service: {name: {{ .Release.Name }}, port: {name: http}}}}
{{- end }}
