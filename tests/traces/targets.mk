ZIPKIN_DECODER := $(O)/tests/traces/zipkin-decoder
$(ZIPKIN_DECODER): tests/traces/zipkin_decoder.go
	@mkdir -p $(@D) && $(BEGIN) "  building the Zipkin decoder" && \
		GO111MODULE=off GOFLAGS= CGO_ENABLED=0 GOPATH=/usr/share/gocode go build -o $@ $^

.PHONY: traces-check
## make traces-check   spans of real daemons, decoded by OpenTelemetry's and Zipkin's own code; ONLY=secure
traces-check: programs $(O)/tests/security/issue $(ZIPKIN_DECODER)
	@$(PROVE) tests/traces/run.py
containers-check: $(ZIPKIN_DECODER)
