$(call install_program,paddock-logs)
$(call install_own_man,paddock-logs)
$(call install_unit,paddock-logs.service)
USER_FILES += examples/etc/logrotate.d/paddock examples/etc/systemd/journald.conf.d/paddock.conf
