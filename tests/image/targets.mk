.PHONY: image-test image-test-all image-secure image-site image-tour image-ways image-back image-closing image-mixed
.PHONY: image-faults image-reproduce image-update image-move image-from-zookeeper image-stores
.PHONY: image-arm64 image-encryption

## make image-test    the appliance under QEMU: a cluster formed and repaired, two power cuts of each kind; ONLY=boot
image-test: image-staged
	@printf '%s\n' $(or $(ONLY),cluster slot$(comma)damaged$(comma)cut) | \
		xargs -P2 -I{} env ONLY={} $(PROVE) tests/image/run.py

## make image-test-all   also updates, boot loaders, hypervisors, the installer, containers, the Engine, migration and the rest of its guide
image-test-all: image-staged
	@$(PROVE) tests/image/run.py
	@ONLY=secure $(PROVE) tests/image/secure.py
	@$(MAKE) --no-print-directory image-site image-tour image-ways image-back image-update

## make image-site    nodes with a bond, a VLAN, a proxy, limited ports and more disks; ONLY=site
image-site: image-staged
	@ONLY=$(or $(ONLY),site$(comma)ipv6) $(PROVE) tests/image/sites.py

## make image-secure   a node from paddock cluster create boots, and paddock security check has no finding
image-secure: image-staged
	@ONLY=secure $(PROVE) tests/image/secure.py

## make image-ways     two open appliances: the manual's tour, names, a VIP over the overlay, and ACME
image-ways: image-staged
	@ONLY=ways-in $(PROVE) tests/image/ways.py

## make image-tour     the manual's tour on a secure appliance, after paddock login
image-tour: image-staged
	@ONLY=tour $(PROVE) tests/image/ways.py

## make image-update   a secure appliance of the last release is updated by today's bundle, both with their default version
image-update: image-staged
	@ONLY=default-update $(PROVE) tests/image/ways.py

## make image-postgres   postgres-ha keeps its rows on three appliances while the workers are updated; give it SLOWDOWN=4 and both cores
.PHONY: image-postgres
image-postgres: image-staged
	@ONLY=postgres-ha $(PROVE) tests/image/database.py

## make image-upgrade    three appliances of the last release are updated under load; give it SLOWDOWN=3 and both cores
.PHONY: image-upgrade
image-upgrade: image-staged
	@ONLY=upgrade-under-load $(PROVE) tests/image/upgrade.py

## make image-move     a secure appliance in use moves to another one by zk-migrate
image-move: image-staged
	@ONLY=between $(PROVE) tests/image/moves.py

## make image-from-zookeeper   Debian's ZooKeeper moves into a secure appliance
image-from-zookeeper: image-staged
	@ONLY=from $(PROVE) tests/image/moves.py

## make image-stores   three appliances in place of ZooKeeper: clients, faults, update, new nodes, recovery and restore
image-stores: image-staged
	@ONLY=$(or $(ONLY),three-stores$(comma)replace) $(PROVE) tests/image/stores.py

STAGE_RELEASED = old=$$($(RELEASED_CLUSTER)) && env -u MAKEFLAGS -u O make -s -C $$old/.. CFLAGS_OPT=-O0 WERROR= image-staged

## make image-back     an appliance of the release f358160 is updated with its data, starts nothing new, and goes back
image-back: image-staged
	@$(STAGE_RELEASED) && OLD=$$old ONLY=back $(PROVE) tests/image/ways.py

## make image-closing  appliances of the release f358160 are updated, and closed by paddock security enable
image-closing: image-staged
	@$(STAGE_RELEASED) && OLD=$$old ONLY=closing $(PROVE) tests/image/secure.py

## make image-mixed    an appliance joins a cluster that paddock cluster init has made; after make deb
image-mixed: image-staged
	@ONLY=mixed $(PROVE) tests/image/secure.py

## make image-arm64   an appliance for arm64 joins a cluster of amd64 machines; after tests/lib/deps arm64
image-arm64: $(PROGRAMS) $(WEB_PACKAGES)
	@$(FOR_ARM64) image-staged && ONLY=mixed-architectures $(PROVE) tests/image/arm64.py

## make image-sealing   the appliance's use of a TPM, with swtpm and without a boot
.PHONY: image-sealing
image-sealing:
	@$(PROVE) tests/image/sealing.py

## make image-encryption   disk keys in a TPM, encrypted further disks, and the overlay on WireGuard; ONLY=tpm
image-encryption: image-staged
	@ONLY=$(or $(ONLY),tpm$(comma)wireguard) $(PROVE) tests/image/encryption.py

## make image-faults  power cuts in first boots and updates; ROUNDS=30 SEED=1 FIRMWARE=bios
image-faults: image-staged
	@ONLY=$(or $(ONLY),cut) ROUNDS=$(or $(ROUNDS),30) $(PROVE) tests/image/run.py

## make image-reproduce   two clean clones build the same bytes
image-reproduce:
	@tests/image/reproduce
