USER_FILES += $(sort $(wildcard examples/frameworks/*.py examples/frameworks/*.sh))
# Spark's dispatcher runs this script in place.
SPARK_SUBMIT := examples/frameworks/spark-home/bin/spark-submit
$(call install_file,755,$(SPARK_SUBMIT),$(DOCDIR)/$(SPARK_SUBMIT))
