## make store-clients-check   a secure store's connections, known clients, and a company's certificates
## make consistency-check   paddock consistency against the store, a store with a planted defect, and ZooKeeper
## make store-machines-check   packaged machines: a client fills the store; three machines in place of ZooKeeper
## make store-backup-check   znodes come back from a backup exactly, also one path, and from the last release's backups
.PHONY: store-backup-check store-clients-check consistency-check store-machines-check
store-clients-check: $(PROGRAMS)
	@$(PROVE) tests/store/owners/client_port.py
store-backup-check: $(PROGRAMS)
	@$(PROVE) tests/store/owners/exact_backup.py
consistency-check: $(PROGRAMS) $(MODULES:%=$(O)/lib%.a)
	@$(MAKE) --no-print-directory MUTANTS=1 O=build/mutants UNMUTATED=$(O) build/mutants/paddock-store
	@$(PROVE) tests/store/owners/consistency.py
store-machines-check: $(PROGRAMS) $(if $(PACKAGE),,deb)
	@$(PROVE) tests/store/owners/store_machines.py

## make store-admin-check   snapshot and restore, reloaded certificates, and changes of members
## make upstream-check   ZooKeeper's and Curator's own tests against the store; ONLY=ACLTest, TARGET=reference
.PHONY: store-admin-check upstream-check
store-admin-check: $(PROGRAMS)
	@$(PROVE) tests/store/owners/administration.py
upstream-check: $(O)/paddock-store
	@$(PROVE) tests/store/upstream/run.py
