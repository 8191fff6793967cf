## make applications-check   Kafka, Solr and HBase move from ZooKeeper to three secure stores, which then have a bad day; APPS=kafka
.PHONY: applications-check
applications-check: $(PROGRAMS) $(if $(PACKAGE),,deb) machine-programs
	@$(PROVE) tests/store/applications/bad_day.py
