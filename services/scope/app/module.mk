# Each part's module has a line of its own, before the modules that it needs.
app_DEPS :=
app_DEPS += kubernetes yamldoc
app_DEPS += mesos saved_views past cause
app_DEPS += traffic links flowproto
app_DEPS += controls
app_DEPS += view hub graph report
app_DEPS += framework recipes mesosproto zkproto
app_DEPS += auth api trust net base
app_PKGS := libprotobuf-c jansson
app_PROGRAMS := paddock-scope=main
