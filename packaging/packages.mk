# Packages, and what they lay on a machine. e2e/systemd and e2e/packages install them.

.PHONY: install uninstall packages packages-check packages-test wheels release release-test
check: packages-check

export PREFIX ?= /usr/local
export DESTDIR
RELEASED_PACKAGES = $(CACHE)/packages/$(lastword $(shell cat RELEASES))

install: ## install the program, its manual, completions and units below PREFIX (/usr/local), all below DESTDIR
	@test -x gopherwood || $(MAKE) build
	packaging/install gopherwood

uninstall: ## remove what install has laid there, but neither settings nor data
	cd $(DESTDIR)$(PREFIX) && rm -f bin/gopherwood sbin/mount.ark lib/systemd/system/gopherwood{,-ark,-ark-agent}.service share/man/man1/gopherwood{,-*}.1.gz \
		share/man/man8/mount.ark.8.gz \
		share/bash-completion/completions/gopherwood share/zsh/site-functions/_gopherwood share/fish/vendor_completions.d/gopherwood.fish

packages: ## pack it for Debian, Fedora and their relatives, on amd64 and arm64, into dist/
	rm -f dist/gopherwood*.deb dist/gopherwood*.rpm
	packaging/pack dist amd64 arm64

wheels: $(CACHE)/python/stamp ## build the Python package's wheels into dist/: a pure one, and with the program for Linux (ARCHES='amd64 arm64')
	rm -f dist/gopherwood_ark-*.whl
	PYTHON=$(CACHE)/python/bin/python packaging/wheels dist $(or $(ARCHES),amd64 arm64)

release: $(CACHE)/python/stamp ## tag a commit that Go can fetch from MODULE=URL, and build its packages, charts and wheels into dist/vVERSION
	PYTHON=$(CACHE)/python/bin/python scripts/release "$$MODULE" $(or $(ARCHES),amd64 arm64)

release-test: $(CACHE)/python/stamp ## release a copy of the sources on a local git server, and use the result from outside (needs root and micromamba)
	@test -d $(CACHE)/helm || micromamba create -q -y -p "$(abspath $(CACHE))/helm" -c conda-forge kubernetes-helm
	go mod download && go -C packaging/tools mod download
	PATH="$(abspath $(CACHE))/helm/bin:$$PATH" GOPHERWOOD_RELEASE=1 $(call go_test,30m,./e2e/packages,TestRelease)

packages-check: ## look at what the packages hold: scripts, units, manual
	@scripts/deps packages-check
	packaging/check

# The first step says why if this host cannot run the machines. TESTS selects tests, as go test -run does.
packages-test: ## run the Linux page's commands with the packages on machines that boot systemd: install, reboot, upgrade, remove (needs root)
	@deploy/lab/machines deps
	@scripts/deps packages-test
	$(MAKE) --no-print-directory packages $(RELEASED_PACKAGES)/SHA256SUMS $(LAB_PYTHON)/stamp
	lintian --fail-on error,warning dist/gopherwood*.deb
	GOPHERWOOD_PACKAGES="$(CURDIR)/dist" GOPHERWOOD_PACKAGES_RELEASED="$(abspath $(RELEASED_PACKAGES))" \
		$(call go_test,30m,$(or $(PACKAGES),./e2e/systemd ./e2e/packages))

# The packages of a release, as its own scripts make them.
$(CACHE)/packages/%/SHA256SUMS:
	sources=$$(mktemp -d) && trap 'rm -rf "$$sources"' EXIT && set -o pipefail && git archive $* | tar -x -C "$$sources" && \
		GOFLAGS=-pgo=off "$$sources/packaging/pack" "$(abspath $(@D))" $(shell go env GOARCH)
