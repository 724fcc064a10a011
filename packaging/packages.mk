# Packages, and what they lay on a machine. e2e/packages installs them.

.PHONY: install uninstall packages packages-check packages-test
check: packages-check

export PREFIX ?= /usr/local
export DESTDIR

install: ## install the program, its manual, completions and units below PREFIX (/usr/local), all below DESTDIR
	@test -x gopherwood || $(MAKE) build
	packaging/install gopherwood

uninstall: ## remove what install has laid there, but neither settings nor data
	cd $(DESTDIR)$(PREFIX) && rm -f bin/gopherwood sbin/mount.ark lib/systemd/system/gopherwood{,-ark}.service share/man/man1/gopherwood{,-*}.1.gz \
		share/man/man8/mount.ark.8.gz \
		share/bash-completion/completions/gopherwood share/zsh/site-functions/_gopherwood share/fish/vendor_completions.d/gopherwood.fish

packages: ## pack it for Debian, Fedora and their relatives, on amd64 and arm64, into dist/
	rm -f dist/gopherwood*.deb dist/gopherwood*.rpm
	packaging/pack dist amd64 arm64

packages-check: ## look at what the packages hold: scripts, units, manual
	@scripts/deps packages-check
	packaging/check

packages-test: packages $(CACHE)/packages/debian.tar ## install, upgrade and remove the packages on systems of their own, and follow the quickstart there (some minutes, needs root)
	@scripts/deps packages-test
	lintian --fail-on error,warning dist/gopherwood*.deb
	GOPHERWOOD_PACKAGES=$(CURDIR)/dist GOPHERWOOD_SYSTEM=$(CURDIR)/$(CACHE)/packages/debian.tar go test -count=1 -timeout 15m -v ./e2e/packages

$(CACHE)/packages/debian.tar:
	@scripts/deps packages-test
	@mkdir -p $(@D)
	mmdebstrap --quiet --variant=minbase --format=tar bookworm $@.new
	mv $@.new $@
