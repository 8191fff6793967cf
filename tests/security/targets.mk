# The suites on tests/lab/secure.py. Each depends on $(SECURE_LAB).
SECURE_LAB := $(PROGRAMS) $(O)/tests/security/issue
$(O)/tests/security/issue: tests/security/issue.c $(call archives,trust)
	@mkdir -p $(@D) && $(CC) $(CPPFLAGS) $(CFLAGS) $(LDFLAGS) -I$(O)/inc/trust -o $@ $^ $(call libs,trust)

## make trust-check   TLS between daemons, the store's closed paths, renewal and lock-out; ONLY=store,renewal
.PHONY: trust-check
trust-check: $(SECURE_LAB)
	@$(PROVE) tests/security/trust.py

## make new-authority-check   replacing the certificate authority changes no leader
.PHONY: new-authority-check
new-authority-check: $(SECURE_LAB)
	@$(PROVE) tests/security/new_authority.py

## make packaged-check   bare machines under systemd with the package: init, join, losses, removal, restore; ONLY=page
.PHONY: packaged-check
packaged-check: $(if $(PACKAGE),,deb)
	@$(PROVE) tests/security/packaged.py
## make gateway-check   the gateway's prefixes, streams, leaders, rules for browsers and list of daemons
## make routes-check   every route of every daemon as four kinds of caller, and paddock security check
.PHONY: gateway-check routes-check
gateway-check routes-check: %-check: $(SECURE_LAB)
	@$(PROVE) tests/security/$*.py

## make request-limits-check   unfinished bodies on every route, and each user's share of the streams
.PHONY: request-limits-check
request-limits-check: $(SECURE_LAB)
	@$(PROVE) tests/security/request_limits.py

## make bench-gateway   the gateway's latency, throughput beside HAProxy and memory, into tests/bench/RESULTS.md
.PHONY: bench-gateway
bench-gateway: $(SECURE_LAB)
	@go build -o $(O)/tests/security/open_streams tests/security/open_streams.go
	@$(PROVE) tests/security/bench_gateway.py

## make stored-secrets-check   secrets from the command line to the task, and their changes; ONLY=files,restart
## make vault-check   secrets from a real Vault, which it installs from conda-forge unless one is on PATH
## make aws-check     secrets from moto, an emulator of AWS, which it installs from conda-forge
.PHONY: stored-secrets-check vault-check aws-check
aws-check: $(SECURE_LAB)
	@$(PROVE) tests/security/aws.py
stored-secrets-check: $(SECURE_LAB)
	@$(PROVE) tests/security/stored_secrets.py
vault-check: $(SECURE_LAB)
	@$(PROVE) tests/security/vault.py

## make renewal-check   certificates that live for a minute are renewed under load, for RENEWAL_SECONDS=180
## make closing-check   an open cluster, begun by the release f358160 where the history has it, is closed under its tasks
.PHONY: renewal-check closing-check
renewal-check: $(SECURE_LAB)
	@ONLY=renewal RENEWAL_SECONDS=$(or $(RENEWAL_SECONDS),180) $(PROVE) tests/security/trust.py
closing-check: $(SECURE_LAB)
	@old=$$($(RELEASED_CLUSTER)) && OLD=$$old $(PROVE) tests/security/closing.py

## make audit-check   what the audit trail records, its copies, and what paddock audit verify finds
## make backup-check   a backup is restored into a new cluster
## make contexts-check   paddock login, context and status from another machine
.PHONY: audit-check backup-check contexts-check
audit-check backup-check contexts-check: %-check: $(SECURE_LAB)
	@$(PROVE) tests/security/$*.py

## make scheduler-security-check   permissions and admission in the scheduler, DNS and the balancer; ONLY=each-group
.PHONY: scheduler-security-check
scheduler-security-check: $(SECURE_LAB)
	@$(PROVE) tests/security/scheduler.py

## make mesos-permissions-check   what users and daemons may see and do at master and agent; ONLY=events
## make isolation-check   what a task sees of other groups and of its node, as root; ONLY=images
.PHONY: mesos-permissions-check isolation-check
mesos-permissions-check: $(SECURE_LAB)
	@$(PROVE) tests/security/permissions.py
isolation-check: $(SECURE_LAB)
	@$(PROVE) tests/security/isolation.py
## make users-check   users, tokens, passwords and permission strings, through every daemon; ONLY=logins-end
## make users-check   users, tokens, passwords and permission strings, through every daemon; ONLY=logins-end, LONG=1
## make sso-check     single sign-on at a real OpenID provider, which npm installs
OIDC_PROVIDER := $(O)/oidc-provider/node_modules/.installed
$(OIDC_PROVIDER): $(addprefix tests/security/oidc/,package.json package-lock.json .npmrc provider.js)
	@mkdir -p $(@D) && cp $^ $(@D)/.. && npm ci --prefix $(O)/oidc-provider --loglevel=error >/dev/null && touch $@
.PHONY: users-check sso-check
users-check: $(SECURE_LAB)
	@$(PROVE) tests/security/users.py
sso-check: $(SECURE_LAB) $(OIDC_PROVIDER)
	@$(PROVE) tests/security/sso.py

## make authority-check   machines join, are removed, get new keys and are closed; on the usual ports of 127.0.77.N
## make authority-check-all   also renewal under load, machines that were off, replaced nodes and updates; ONLY=renewal
.PHONY: authority-check authority-check-all
authority-check: $(PROGRAMS)
	@ONLY=$(or $(ONLY),joining$(comma)rotation$(comma)enable) $(PROVE) tests/security/authority.py
authority-check-all: $(PROGRAMS)
	@$(PROVE) tests/security/authority.py

## make backup-schedule-check   scheduled backups with volumes, their retention and their failures; it needs restic
.PHONY: backup-schedule-check
backup-schedule-check: programs
	@$(PROVE) tests/security/backup_schedule.py

## make cluster-settings-check   one set of settings, seeds of further nodes, and overlapping client certificates
.PHONY: cluster-settings-check
cluster-settings-check: $(PROGRAMS)
	@$(PROVE) tests/security/one_cluster.py
