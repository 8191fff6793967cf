libmesos_DEPS := sdk framework recipes mesosproto zkproto api trust net base
libmesos_PKGS := libprotobuf-c jansson
libmesos_PROTOS := state.proto

# The library needs a JDK's headers, and nothing else of Java. JDK is the first of JAVA_HOME, Debian's default JDK and
# the JDK of javac that has them.
JDK_CANDIDATES := $(JAVA_HOME) /usr/lib/jvm/default-java $(patsubst %/bin/javac,%,$(realpath $(shell command -v javac)))
JDK ?= $(firstword $(foreach d,$(JDK_CANDIDATES),$(if $(wildcard $(d)/include/linux/jni_md.h),$(d))))
JDK_MISSING := there is no jni.h; install default-jdk-headless, or set JAVA_HOME

## make libmesos      build/libmesos.so, the native library of Mesos's jar; make builds it too if there is a JDK
.PHONY: libmesos libmesos-skipped
ifneq ($(wildcard $(JDK)/include/jni.h),)
libmesos_INCLUDES := -isystem $(JDK)/include -isystem $(JDK)/include/linux
libmesos_LIBRARIES := libmesos.so=exports.map
libmesos: $(O)/libmesos.so
else
libmesos_SRCS := state.c state_client_io.c # for their unit tests
all: libmesos-skipped
libmesos-skipped:
	@echo "  skipping libmesos.so, which only Java frameworks need: $(JDK_MISSING)"
libmesos:
	@echo "make: cannot build libmesos.so: $(JDK_MISSING)" >&2; exit 1
endif
