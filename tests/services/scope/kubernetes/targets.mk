## make scope-kubernetes-check   the map's app against recorded answers of Kubernetes
## make scope-helm-check   examples/scope: the Helm chart in a real Kubernetes, and the Compose file; it needs root and micromamba
.PHONY: scope-kubernetes-check scope-helm-check
scope-kubernetes-check: $(O)/paddock-scope
	@$(PROVE) tests/services/scope/kubernetes/replay.py
scope-helm-check: scope-image
	@$(PROVE) tests/services/scope/kubernetes/real.py
