discovery_FOLDERS := dns lb
discovery_DEPS := framework recipes mesosproto zkproto auth api trust net base
discovery_PKGS := libprotobuf-c jansson ldns
discovery_PROGRAMS := paddock-dns=dns/main_dns paddock-lb=lb/main_lb
discovery_FUZZERS := app_mirror dns lb traffic
