.PHONY: packages-check packages-real universe-check

## make packages-check   Cosmos's API and paddock package, with PostgreSQL, in an open and a secure cluster; ONLY=postgres
packages-check: $(PROGRAMS)
	@$(PROVE) tests/services/gateway/packages/run.py

## make store-logins-check   a package's own znode and login in the store
## make postgres-ha-check   postgres-ha with Patroni 3 and 4: an update, backups, a hung disk and lost members; it needs root
.PHONY: store-logins-check postgres-ha-check
store-logins-check postgres-ha-check: %-check: $(PROGRAMS)
	@$(PROVE) tests/services/gateway/packages/$(subst -,_,$*).py

## make packages-real   installs the other packages of our repository with their real programs, and postgres from an image; ONLY=redis,flink
packages-real: $(PROGRAMS) $(LIBRARIES)
	@$(PROVE) tests/services/gateway/packages/real.py

## make packages-images   a team installs postgres, redis and five more from images, and another team is refused; after make deb
.PHONY: packages-images
packages-images: $(PROGRAMS)
	@$(PROVE) tests/services/gateway/packages/from_images.py

## make universe-check   tries the newest revision of every package in UNIVERSE=folder, a clone of mesosphere/universe
universe-check: $(PROGRAMS)
	@$(PROVE) tests/services/gateway/packages/whole_universe.py "$(UNIVERSE)"

$(O)/tests/services/gateway/packages/test_released: | $(O)/repository/.built
