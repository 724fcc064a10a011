# What the tests need. Debian's packages are installed only when something is missing; the rest goes into .cache.

JAVA  := $(CACHE)/java
UPSTREAM := $(CACHE)/upstream
SYSTEMS := $(CACHE)/systems
MIGRATE := $(CACHE)/migrate
# The ZooKeepers that data comes from and goes to: the last, or a much used one, of each line.
MIGRATE_VERSIONS := 3.4.14 3.5.10 3.6.4 3.7.2 3.8.0 3.9.5
# The one that TestCutoverAndRollback uses.
CUTOVER_VERSION := 3.9.5

.PHONY: deps ci-deps e2e-deps upstream-deps systems-deps migrate-deps
deps:
	@scripts/deps $(if $(filter ci-deps deps,$(MAKECMDGOALS)),ci)

ci-deps: e2e-deps upstream-deps $(MIGRATE)/$(CUTOVER_VERSION)/stamp

# One group of scripts/deps. A rule names the group of the programs that it runs, so a target installs only what it needs.
DEPS := $(addprefix deps-,git c c-client java python python-dev systems)
.PHONY: $(DEPS)
$(DEPS): deps-%:
	@scripts/deps $*

e2e-deps: deps $(JAVA)/classes.stamp $(CACHE)/venv.stamp $(CACHE)/c/suite $(CACHE)/python/package.stamp

$(JAVA)/lib.stamp: e2e/java/pom.xml | deps-java
	rm -rf $(JAVA)/lib
	mkdir -p $(JAVA)
	mvn -B -q -f $< dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$(CURDIR)/$(JAVA)/lib"
	touch $@

$(JAVA)/classes.stamp: scripts/make/deps.mk $(JAVA)/lib.stamp $(wildcard e2e/java/src/gopherwood/*.java e2e/*/clients/*.java)
	rm -rf $(JAVA)/classes
	mkdir -p $(JAVA)/classes
	javac --release 25 -encoding UTF-8 -nowarn -d $(JAVA)/classes -cp '$(JAVA)/lib/*' $(filter %.java,$^)
	touch $@

$(CACHE)/venv.stamp: e2e/python/requirements.txt | deps-python
	rm -rf $(CACHE)/venv
	mkdir -p $(CACHE)
	python3 -m venv $(CACHE)/venv
	$(CACHE)/venv/bin/python -m pip install --quiet --disable-pip-version-check -r $<
	touch $@

$(CACHE)/c/suite: e2e/c/suite.c | deps-c-client
	mkdir -p $(CACHE)/c
	gcc -std=gnu23 -O1 -g -Wall -Wextra -o $@ $< -lzookeeper_mt -lpthread

# The projects' own tests, as they were released, and the adapter in front of them.

upstream-deps: $(UPSTREAM)/classes.stamp $(UPSTREAM)/venv.stamp

$(UPSTREAM)/lib.stamp: e2e/upstream/java/pom.xml | deps-java
	rm -rf $(UPSTREAM)/lib
	mkdir -p $(UPSTREAM)
	mvn -B -q -f $< dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$(CURDIR)/$(UPSTREAM)/lib"
	touch $@

$(UPSTREAM)/classes.stamp: $(UPSTREAM)/lib.stamp $(shell find e2e/upstream/java/src e2e/upstream/java/resources -type f 2>/dev/null || true)
	rm -rf $(UPSTREAM)/classes
	mkdir -p $(UPSTREAM)/classes
	javac --release 25 -encoding UTF-8 -nowarn -d $(UPSTREAM)/classes -cp '$(UPSTREAM)/lib/*' $(filter %.java,$^)
	cp -r e2e/upstream/java/resources/. $(UPSTREAM)/classes
	touch $@

$(UPSTREAM)/venv.stamp: e2e/upstream/python/requirements.txt | deps-python-dev
	rm -rf $(UPSTREAM)/venv
	mkdir -p $(UPSTREAM)
	python3 -m venv $(UPSTREAM)/venv
	$(UPSTREAM)/venv/bin/python -m pip install --quiet --disable-pip-version-check -r $<
	touch $@

$(CACHE)/names/stamp: e2e/names/requirements.txt | deps-python
	rm -rf $(@D)
	python3 -m venv $(@D)
	$(@D)/bin/python -m pip install --quiet --disable-pip-version-check -r $<
	GOBIN="$(abspath $(@D)/bin)" go install github.com/coredns/coredns@v1.15.0 # takes minutes
	touch $@

$(CACHE)/clickhouse/stamp: e2e/clickhouse/requirements.txt | deps-python
	rm -rf $(@D)
	python3 -m venv $(@D)
	$(@D)/bin/python -m pip install --quiet --disable-pip-version-check -r $<
	touch $@

$(patsubst %,$(CACHE)/%/package.stamp,python python-integration): %/package.stamp: %/stamp python/pyproject.toml python/src/gopherwood_ark $(wildcard python/src/gopherwood_ark/*.py)
	$(@D)/bin/python -m pip install --quiet --disable-pip-version-check --no-build-isolation --no-deps --force-reinstall ./python
	touch $@

$(CACHE)/python/stamp: python/tests/requirements.txt | deps-python
	rm -rf $(@D)
	python3 -m venv $(@D)
	$(@D)/bin/python -m pip install --quiet --disable-pip-version-check -r $<
	touch $@

# torch brings gigabytes of CUDA libraries.
$(CACHE)/python-integration/stamp: python/tests/integration/requirements.txt | deps-python
	rm -rf $(@D)
	python3 -m venv $(@D)
	$(@D)/bin/python -m pip install --quiet --disable-pip-version-check -r $<
	touch $@

# LMCache has no build for Python 3.15, and this build of torch needs 3.13.
$(CACHE)/lmcache/stamp: python/tests/kvcache/requirements.txt
	rm -rf $(@D)
	micromamba create --yes --quiet --prefix "$(abspath $(@D))" --override-channels --channel conda-forge \
		python=3.13 pip pytorch-cpu=2.14.1
	$(@D)/bin/python -m pip install --quiet --disable-pip-version-check -r $<
	$(@D)/bin/python -m pip install --quiet --disable-pip-version-check --no-deps lmcache==0.5.7.post1
	touch $@

$(CACHE)/configs/stamp: e2e/configs/pom.xml | deps-java
	rm -rf $(@D)
	mvn -B -q -f $< dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$(CURDIR)/$(@D)/lib"
	touch $@

$(CACHE)/fstools/stamp:
	@scripts/deps ark-mount
	@command -v cargo >/dev/null || { echo "missing prerequisite: cargo 1.85 or newer, to build pjdfstest and fsx"; exit 1; }
	cargo install --quiet --locked --root $(@D) pjdfstest@0.2.2 fsx@0.3.2
	touch $@

# Systems that keep their coordination in ZooKeeper, and a program that loads each.

systems-deps: $(JAVA)/classes.stamp $(SYSTEMS)/spring/stamp $(SYSTEMS)/kafka/stamp $(SYSTEMS)/hbase/stamp $(SYSTEMS)/solr/stamp $(SYSTEMS)/patroni/stamp

.SECONDEXPANSION:
$(SYSTEMS)/%/stamp: e2e/systems/%/pom.xml $$(wildcard e2e/systems/%/*.java) | deps-systems
	rm -rf $(@D)
	mkdir -p $(@D)/classes
	mvn -B -q -f $< dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$(CURDIR)/$(@D)/lib"
	javac --release 25 -encoding UTF-8 -nowarn -d $(@D)/classes -cp '$(@D)/lib/*' $(word 2,$^)
	touch $@

$(SYSTEMS)/patroni/stamp: e2e/systems/patroni/requirements.txt | deps-systems
	rm -rf $(@D)
	mkdir -p $(@D)
	/usr/bin/python3 -m venv $(@D)
	$(@D)/bin/python -m pip install --quiet --disable-pip-version-check -r $<
	touch $@

# The library that has a browser look at the console.

$(CACHE)/console/stamp: e2e/console/requirements.txt | deps-python
	rm -rf $(@D)
	python3 -m venv $(@D)/venv
	$(@D)/venv/bin/python -m pip install --quiet --disable-pip-version-check -r $<
	touch $@

# ZooKeeper's servers, a folder for each version.

migrate-deps: $(MIGRATE_VERSIONS:%=$(MIGRATE)/%/stamp)

$(MIGRATE)/%/stamp: e2e/migrate/pom.xml | deps-java
	rm -rf $(@D)
	mkdir -p $(@D)
	mvn -B -q -f $< dependency:copy-dependencies -Dzookeeper.version=$* -Dslf4j.version=$(if $(filter 3.9.%,$*),2.0.13,1.7.36) \
		-DincludeScope=runtime -DoutputDirectory="$(CURDIR)/$(@D)/lib"
	touch $@
