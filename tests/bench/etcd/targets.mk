## make bench-etcd    writes, linearizable reads and watches beside Debian 13's etcd; ROUNDS=3
.PHONY: bench-etcd
bench-etcd: $(PROGRAMS) $(O)/tests/bench/etcd-load
	@$(PROVE) tests/bench/etcd/run.py
$(O)/tests/bench/etcd-load: $(wildcard tests/bench/etcd/*.go)
	@cd tests/bench/etcd && go build -buildvcs=false -o $(abspath $@)
