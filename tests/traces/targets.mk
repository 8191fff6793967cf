ZIPKIN_DECODER := $(O)/tests/traces/zipkin-decoder
$(ZIPKIN_DECODER): tests/traces/zipkin_decoder.go
	@mkdir -p $(@D) && $(BEGIN) "  building the Zipkin decoder" && \
		GO111MODULE=off GOFLAGS= CGO_ENABLED=0 GOPATH=/usr/share/gocode go build -o $@ $^

.PHONY: traces-check slow-pull-check
## make traces-check   spans of real daemons, decoded by OpenTelemetry's and Zipkin's own code; ONLY=secure
traces-check: programs $(O)/tests/security/issue $(ZIPKIN_DECODER)
	@$(PROVE) tests/traces/run.py
## make slow-pull-check   the trace of a deployment with a slow registry, under both containerizers, as root
slow-pull-check: programs $(ZIPKIN_DECODER)
	@$(PROVE) tests/traces/slow_pull.py
