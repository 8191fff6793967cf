{{- $labels := include "labels" (dict "Release" .Release "component" "probe") -}}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ .Release.Name }}-probe
spec:
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
    spec:
      # The probe watches the whole node, and never talks to Kubernetes.
      automountServiceAccountToken: false
      hostPID: true
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      tolerations: [{operator: Exists}]
      containers:
        - name: probe
          image: {{ .Values.image.name | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command:
            - paddock-probe
            - --app={{ .Values.probe.appUrl | default (printf "http://%s.%s.svc:4040" .Release.Name .Release.Namespace) }}
            - --app_credentials=file:///etc/logins/probe
            - --hostname=$(NODE_NAME)
            {{- if not .Values.controls }}
            - --no-controls
            {{- end }}
            {{- range .Values.probe.extraArgs }}
            - {{ . | quote }}
            {{- end }}
          env: [{name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
          resources: {{ toJson .Values.probe.resources }}
          securityContext: {privileged: true, runAsUser: 0}
          volumeMounts:
            - {name: logins, mountPath: /etc/logins, readOnly: true}
            - {name: cgroups, mountPath: /sys/fs/cgroup, readOnly: true}
            - {name: run, mountPath: /var/run}
      volumes:
        - {name: logins, secret: {secretName: {{ include "secret" . }}, items: [{key: probe, path: probe}], defaultMode: 0400}}
        - {name: cgroups, hostPath: {path: /sys/fs/cgroup}}
        - {name: run, hostPath: {path: /run}}
