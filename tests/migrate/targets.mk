## make migrate-check zk-migrate on real clusters, and its runbook; ONLY=name ROUNDS=n TASKS=n SEED=n
.PHONY: migrate-check
migrate-check: programs
	@$(PROVE) tests/migrate/run.py

## make migrate-secure-check   zk-migrate into secure stores, on the package that make deb has built; ONLY=name
.PHONY: migrate-secure-check
migrate-secure-check: programs
	@$(PROVE) tests/migrate/secure.py

## make drains-check  drains of zk-migrate and paddock drain that meet an app which cannot move; ONLY=name
.PHONY: drains-check
drains-check: programs
	@$(PROVE) tests/migrate/drains.py
