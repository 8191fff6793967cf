.PHONY: scope-page-check bench-scope-page

MAP_BUNDLES := web/node_modules/.map
$(MAP_BUNDLES)/%.mjs: web/test/map/%.ts $(wildcard web/test/*.ts web/test/map/*.ts) $(WEB_BUILT) $(WEB_TOOLS)
	@cd web && npx esbuild test/map/$*.ts --bundle --packages=external --platform=node --format=esm --sourcemap=inline \
		--log-level=warning --outfile=$(CURDIR)/$@

## make scope-page-check   the map's page in Chromium: every control and role on real containers; W=docker or tasks, ONLY=viewer
scope-page-check: $(patsubst %,$(MAP_BUNDLES)/%.mjs,$(or $(W),docker tasks)) $(PROGRAMS)
	@$(PROVE) tests/services/scope/page/run.py $(filter %.mjs,$^)

## make bench-scope-page   the map's page: first picture and frames a second; NODES=1000,10000 ROUNDS=3
bench-scope-page: $(MAP_BUNDLES)/bench.mjs $(O)/paddock-scope $(O)/tests/services/scope/app/fleet
	@BUILD="$(abspath $(O))" node --enable-source-maps $<
