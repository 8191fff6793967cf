$(call install_program,paddock-net)
$(call install_own_man,paddock-net)
$(call install_unit,paddock-net.service)
