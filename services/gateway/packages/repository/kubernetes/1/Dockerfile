# The image of the package kubernetes. The official images have no shell and no openssl, so this one takes their
# programs. Build it in this directory, and push it to a registry that the agents reach:
#
#     docker build --tag REGISTRY/kubernetes:1.34.3 . && docker push REGISTRY/kubernetes:1.34.3
ARG KUBERNETES=v1.34.3
FROM registry.k8s.io/kube-apiserver:${KUBERNETES} AS apiserver
FROM registry.k8s.io/kube-controller-manager:${KUBERNETES} AS controller-manager
FROM registry.k8s.io/kube-scheduler:${KUBERNETES} AS scheduler
FROM registry.k8s.io/etcd:3.6.5-0 AS etcd

FROM debian:13.6-slim
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates openssl && rm -rf /var/lib/apt/lists/*
COPY --from=apiserver /usr/local/bin/kube-apiserver /usr/local/bin/
COPY --from=controller-manager /usr/local/bin/kube-controller-manager /usr/local/bin/
COPY --from=scheduler /usr/local/bin/kube-scheduler /usr/local/bin/
COPY --from=etcd /usr/local/bin/etcd /usr/local/bin/
