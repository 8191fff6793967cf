UTILISATION := $(O)/tests/master/utilisation
$(UTILISATION)/%.o: tests/master/utilisation/%.c $(O)/inc/master/.made $(O)/inc/agent/.made
	@mkdir -p $(@D) && $(SAY) "  CC   $<" && $(CC) $(CPPFLAGS) $(CFLAGS) $(master_CFLAGS) $(TEST_INCLUDES) -MMD -MP -c -o $@ $<
$(UTILISATION)/bench_workload: $(addprefix $(UTILISATION)/,workload_main.o machines.o frameworks.o rig.o) $(O)/libmaster.a $(call archives,agent)
	@$(CC) $(LDFLAGS) -o $@ $^ $(master_LINK) $(call libs,agent)
$(UTILISATION)/bench_victims: $(addprefix $(UTILISATION)/,victims_main.o rig.o) $(call archives,master)
	@$(CC) $(LDFLAGS) -o $@ $^ $(call libs,master)

.PHONY: bench-utilisation bench-workload bench-victims
## make bench-utilisation  bench-workload, bench-victims and bench-slack, one after the other; it fails if a target is missed
bench-utilisation:
	@status=0; for part in workload victims slack; do $(MAKE) --no-print-directory bench-$$part || status=1; echo; done; exit $$status

## make bench-workload  six simulated hours of services and batch jobs under four policies; WORKLOAD_SEEDS=10
bench-workload: $(UTILISATION)/bench_workload
	@$< $(WORKLOAD_SEEDS)

## make bench-victims  the time for choosing victims among 100,000 tasks; AGENTS=5000
bench-victims: $(UTILISATION)/bench_victims
	@$< $(AGENTS)
