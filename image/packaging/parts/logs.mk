$(call install_program,paddock-logs)
$(call install_own_man,paddock-logs)
$(call install_unit,paddock-logs.service)
