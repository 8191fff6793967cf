network_DEPS := recipes zkproto auth api trust net base
network_PKGS := jansson libmnl
network_PROGRAMS := paddock-net=main
