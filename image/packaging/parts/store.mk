$(call install_program,paddock-store)
$(call install_man,paddock-store,8,one server of the Paddock store)
$(call install_man,paddock-store.cfg,5,configuration of paddock-store,docs/configuration.md)
$(call install_unit,paddock-store@.service)
# The same unit with the files of Debian's ZooKeeper, to stand in for it.
$(call install_unit,paddock-zookeeper.service)
UNIT_ALIASES += zookeeper.service:paddock-zookeeper.service
$(O)/systemd/paddock-zookeeper.service: $(O)/systemd/paddock-store@.service image/packaging/zookeeper-folder.conf
	@sed -e "1d; s#/paddock/%i.cfg#/zookeeper/conf/zoo.cfg#; s# %i, .*#, with ZooKeeper's files#" \
		-e '/^After=/a RequiresMountsFor=/var/lib/zookeeper' -e '/^WorkingDirectory=/r $(word 2,$^)' \
		-e '/^StateDirectory/d; /^WorkingDirectory=/d' $< > $@
$(call install_file,644,image/packaging/paddock.sysusers,$(SYSUSERSDIR)/paddock.conf)

$(call install_program,paddock-check)
$(call install_man,paddock-check,1,is this history what a ZooKeeper promises?)
$(call install_program,paddock-workload)
$(call install_man,paddock-workload,1,use a ZooKeeper and record a history)
$(call install_program,paddock-rules)
$(call install_man,paddock-rules,1,judge a workload by its own rules and draw the run)
