image:
  # `make scope-image` builds it. Load it on every node, or push it to your registry.
  name: paddock-scope:latest
  pullPolicy: IfNotPresent

# A Secret with the keys `logins` (the app's credentials file) and `probe` (USER:PASSWORD of the probes).
# Without it, the chart makes one with random passwords.
existingSecret: ""

# false makes the map read-only, and leaves the rights for controls out.
controls: true

app:
  # The claim that keeps the past. An empty size keeps it only for the life of the pod.
  storage: 2Gi
  storageClass: ""
  resources:
    requests: {cpu: 100m, memory: 128Mi}
  extraArgs: []

probe:
  # Where the probes find the app. Without it, they use the Service's DNS name.
  appUrl: ""
  resources:
    requests: {cpu: 20m, memory: 32Mi}
  extraArgs: []

service:
  clusterIP: ""

ingress:
  # A host name turns the Ingress on. Logins travel in each request, so give it a certificate.
  host: ""
  className: ""
  tlsSecret: ""
