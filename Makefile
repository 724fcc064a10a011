# Two targets matter on a fresh machine: `make run` starts a server, `make test` proves it. Both bring what they need but Go itself.

SHELL := bash
CACHE := .cache
JAVA  := $(CACHE)/java
UPSTREAM := $(CACHE)/upstream
SYSTEMS := $(CACHE)/systems
MIGRATE := $(CACHE)/migrate
# The ZooKeepers that data comes from and goes to: the last, or a much used one, of each line.
MIGRATE_VERSIONS := 3.4.14 3.5.10 3.6.4 3.7.2 3.8.0 3.9.5
# The one that TestCutoverAndRollback uses.
CUTOVER_VERSION := 3.9.5
RUN   := $(CACHE)/bin/gopherwood
# Many tests wait for timeouts, so more packages are tested at once than there are CPUs.
PACKAGES_AT_ONCE ?= $(shell echo $$(($$(getconf _NPROCESSORS_ONLN) + 1)))
# The race detector has nothing to find in these, and makes them ten times slower: they run in one goroutine, or test other processes.
NO_RACE := . ./cmd/gopherwood-sim ./internal/sim ./internal/sim/ark ./internal/sim/history ./internal/sim/migration \
	./internal/ark/namespace ./internal/ark/placement ./internal/ark/rebalance ./internal/ark/topology \
	./internal/engine/membership ./internal/engine/node ./internal/state/... ./internal/migration/zkdata \
	./internal/wire ./internal/historywire ./history/change ./zk ./internal/doccheck ./scripts/... ./e2e/...
# These take minutes under the race detector. Started last, one would run while the other CPUs are idle.
SLOWEST := ./replica ./cmd/gopherwood ./ark
# These have a file for builds without the race detector, in which they usually test more.
RACE_DEPENDENT = $(addprefix ./,$(sort $(dir $(shell git grep -l --untracked '^//go:build.*!race' -- '*.go'))))
# `make vet` has done go test's checks. By default, every process with the race detector sleeps for a second at its exit.
TEST = go test -pgo=off -vet=off -p $(PACKAGES_AT_ONCE)
RACE = GORACE="atexit_sleep_ms=0 $$GORACE" $(TEST) -race -timeout 15m
# The analyzers spend much of their time collecting garbage.
ANALYZER = GOGC=400 GOMEMLIMIT=2GiB
# Whether the program can know the commit that it is built from: not without git, and not in another user's clone.
VCS   = $(shell git status --porcelain >/dev/null 2>&1 && echo true || echo false)
# Without cgo the program is static, so it runs on machines with an older C library than this one, or with none.
BUILD = CGO_ENABLED=0 go build -buildvcs=$(VCS)

# Where cgo is on, Pebble would otherwise compile the C sources of zstd, which Ark does not use.
export GOFLAGS += -tags=pebblegozstd

# What the fault tests of the quick run do; `make must-show` takes more.
export GOPHERWOOD_E2E_ROUNDS ?= 1

.PHONY: docs ark ark-scaling ark-compare replica-compare huge-trees console names migrate migrate-round-trips migrate-deps upgrade systems systems-deps split-brain from-zookeeper help build run test quick deps check fmt vet staticcheck lint actionlint background test-go test-deps unit norace race planted sim-apply sim-ops sim-migration sim-ark e2e e2e-deps upstream upstream-deps must-show chaos observe-cost bench fuzz fuzz-keep module-path clean

help: ## say what can be made
	@grep -hE '^[a-z0-9-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 16

build: ## build ./gopherwood, a static program
	$(BUILD) -o gopherwood ./cmd/gopherwood

run: ## start one server on port 2181 (more arguments: make run ARGS='--client-port 2182')
	@mkdir -p $(dir $(RUN))
	$(BUILD) -o $(RUN) ./cmd/gopherwood
	exec $(RUN) serve $(ARGS)

# The end-to-end tests mostly wait, so they run in two halves, and what needs only CPU time runs beside them at a low priority.
test: deps ## everything: norace, race, check, planted, examples and e2e. Lists what it installs, then installs it with apt-get
	@$(MAKE) --no-print-directory fmt
	@$(MAKE) --no-print-directory -j 2 test-go test-deps
	@$(MAKE) --no-print-directory -j 3 e2e background

# No test needs a debugger's information, which costs a tenth of the time to compile.
test: export GOFLAGS += -gcflags=all=-dwarf=false

# These need nothing of test-deps, which mostly waits for downloads.
test-go:
	@$(MAKE) --no-print-directory -j 1 vet norace race

# One at a time, as Maven does not lock its repository.
test-deps:
	@$(MAKE) --no-print-directory -j 1 e2e-deps upstream-deps $(MIGRATE)/$(CUTOVER_VERSION)/stamp

# One at a time, or they would take the job slots of the end-to-end tests.
background:
	@nice -n 15 $(MAKE) --no-print-directory -j 1 check planted examples SIMULATORS='./internal/sim ./internal/sim/ark'

quick: vet ## go vet and go test ./... without the race detector; needs nothing but Go
	$(TEST) ./...

check: fmt vet staticcheck lint actionlint ## look at the source without running it

docs: ## regenerate cli.md, configuration.md and metrics.md in docs/reference from the code, and the benchmark chart
	go test -pgo=off -count=1 -run '^TestReference$$' ./cmd/gopherwood -reference.write
	go run ./scripts/benchmark-chart

fmt: ## fail if a Go file is not formatted
	@bad=$$(set -o pipefail; git ls-files -co --exclude-standard '*.go' | xargs gofmt -l) || exit; if [ -n "$$bad" ]; then echo "gofmt these: $$bad"; exit 1; fi

vet: ## go vet
	$(ANALYZER) go vet -pgo=off ./...

staticcheck: ## staticcheck, in the version go.mod names
	$(ANALYZER) GOFLAGS="$$GOFLAGS -pgo=off" go tool staticcheck ./...

lint: ## lint the shell, Python and JavaScript files that scripts/linters/exempt does not list
	@scripts/lint

actionlint: ## check the GitHub Actions workflows, with the version that scripts/linters/go.mod names
	go -C scripts/linters tool actionlint $(abspath $(wildcard .github/workflows/*.y*ml))

unit: vet norace race planted ## all Go tests that need no other programs

norace: ## the part of make quick that make race does not repeat in full
	$(TEST) $(NO_RACE) $(RACE_DEPENDENT)

race: ## the Go tests under the race detector, except the packages in NO_RACE
	$(RACE) $(SLOWEST) $$(go list ./... | grep -vxF "$$(go list $(NO_RACE))")
	$(RACE) -run '^TestView(sWhileWriting)?$$' ./internal/state/tree ./internal/ark/namespace

SIMULATORS := $(addprefix ./internal/,sim sim/migration sim/ark sim/ops sim/cutover sim/arkfs)
planted: ## plant bugs that the SIMULATORS must find; make test covers two of the six
	go test -pgo=off -count=1 -timeout 30m -tags planted,pebblegozstd -run 'Planted|Shrink' $(SIMULATORS)

.PHONY: examples replica-must-show
# The ledger is a module of its own, which ./... leaves out. Without cgo, Pebble does not compile zstd's C sources.
examples: ## vet, test and staticcheck examples/ledger
	CGO_ENABLED=0 go -C examples/ledger vet ./...
	CGO_ENABLED=0 go -C examples/ledger test -timeout 10m ./...
	staticcheck=$$(GOFLAGS="$$GOFLAGS -pgo=off" go tool -n staticcheck) && cd examples/ledger && $(ANALYZER) CGO_ENABLED=0 "$$staticcheck" ./...

replica-must-show: ## examples/ledger as real processes: KILLS (100) under load; restart, heap and catch-up at MEGABYTES ('500 5000'; needs 30 GB of disk)
	CGO_ENABLED=0 go -C examples/ledger build -buildvcs=false -o $(CURDIR)/$(CACHE)/ledger/ . ./trial
	cd $(CACHE)/ledger && ./trial --ledger ./ledger --dir . --kills $(or $(KILLS),100)
	cd $(CACHE)/ledger && for size in $(or $(MEGABYTES),500 5000); do ./trial --ledger ./ledger --dir . --megabytes $$size || exit; done

sim-apply: ## simulate asynchronous apply and state machines on disk (three minutes); SEEDS of each profile, START
	for profile in async durable slow; do \
		go test -pgo=off -count=1 -timeout 0 -v -run TestSeeds ./internal/sim -sim.profile $$profile -sim.seeds $(or $(SEEDS),1000) -sim.start $(or $(START),$(shell date +%s)) || exit; \
	done

.PHONY: sim-degraded
sim-degraded: ## simulate slow disks, slow links and wrong clocks with production's timeouts (five minutes); SEEDS, START
	go test -pgo=off -count=1 -timeout 0 -v -run TestSeeds ./internal/sim -sim.profile degraded -sim.seeds $(or $(SEEDS),2000) -sim.start $(or $(START),$(shell date +%s))

.PHONY: sim-stalls
sim-stalls: ## stall each kind of a server's goroutines, and check that no lock has two holders (ten minutes); SEEDS, START
	go test -pgo=off -count=1 -timeout 0 -v -run TestSeeds ./internal/sim -sim.profile stalls -sim.seeds $(or $(SEEDS),2000) -sim.start $(or $(START),$(shell date +%s))

.PHONY: sim-priority
sim-priority: ## simulate leader priorities under slowness and failovers (three minutes); SEEDS, START
	go test -pgo=off -count=1 -timeout 0 -v -run TestSeeds ./internal/sim -sim.profile priority -sim.seeds $(or $(SEEDS),2000) -sim.start $(or $(START),$(shell date +%s))

sim-ops: ## simulate an operator's backups, recoveries and membership changes under faults (ten minutes); SEEDS, START
	go test -pgo=off -count=1 -timeout 0 -v -run TestSeeds ./internal/sim/ops -ops.seeds $(or $(SEEDS),2000) -ops.start $(or $(START),$(shell date +%s))

sim-migration: ## simulate a migration from ZooKeeper with interrupted, repeated and out-of-order commands (a quarter of an hour); SEEDS, START
	go test -pgo=off -count=1 -timeout 0 -v -run TestSeeds ./internal/sim/cutover -cutover.seeds $(or $(SEEDS),2000) -cutover.start $(or $(START),$(shell date +%s))

sim-ark: ## simulate Ark's servers and clients under crashes, corruption, stale disks and restores, then while data moves; SEEDS, START
	go test -pgo=off -count=1 -timeout 0 -v -run TestSeeds ./internal/sim/arkfs -arkfs.seeds $(or $(SEEDS),2000) -arkfs.start $(or $(START),$(shell date +%s))
	go test -pgo=off -count=1 -timeout 0 -v -run TestSeeds ./internal/sim/arkfs -arkfs.elastic -arkfs.seeds $(or $(SEEDS),2000) -arkfs.start $(or $(START),$(shell date +%s))

.PHONY: sim-ark-scale
sim-ark-scale: ## measure Ark's metadata leader with SERVERS ('18 180') simulated storage servers; PROFILES is a directory for CPU profiles
	go test -pgo=off -count=1 -timeout 0 -v -run TestMeasure ./internal/sim/arkscale -arkscale.servers '$(or $(SERVERS),18 180)' -arkscale.profiles '$(abspath $(PROFILES))'

.PHONY: e2e-program e2e-servers e2e-others
e2e: e2e-servers e2e-others ## real servers, real clients in five languages, kills under load, a failing network and failing disks, a live cutover and rollback; a few of ZooKeeper's, Curator's and kazoo's own tests

# The tests would build it themselves, but both halves at once.
e2e-program: e2e-deps upstream-deps $(MIGRATE)/$(CUTOVER_VERSION)/stamp
	CGO_ENABLED=0 go build -o $(RUN) ./cmd/gopherwood

e2e-servers: e2e-program
	GOPHERWOOD_E2E=1 go test -count=1 -timeout 30m -p 1 -v ./e2e ./e2e/chaos | scripts/quiet-tests
	GOPHERWOOD_E2E=1 go test -count=1 -timeout 10m -v -run TestShort ./e2e/slow | scripts/quiet-tests
	GOPHERWOOD_E2E=1 go test -count=1 -timeout 10m -run TestGopherwood ./e2e/configs

e2e-others: e2e-program
	$(call PYTEST,python) python/tests
	GOPHERWOOD_E2E=1 go test -count=1 -timeout 15m -v ./e2e/oracle | scripts/quiet-tests
	GOPHERWOOD_E2E=1 go test -count=1 -timeout 15m -v ./e2e/upstream
	GOPHERWOOD_E2E=1 go test -count=1 -timeout 10m ./e2e/recipes ./e2e/names
	GOPHERWOOD_E2E=1 go test -count=1 -timeout 15m -v ./e2e/ark | scripts/quiet-tests
	GOPHERWOOD_E2E=1 go test -count=1 -timeout 15m ./examples/fsmaster
	GOPHERWOOD_E2E=1 go test -count=1 -timeout 10m -v -run 'TestRecorded|TestCutoverAndRollback' ./e2e/migrate | scripts/quiet-tests

# Runs pytest in an environment under .cache.
PYTEST = GOPHERWOOD_E2E_BINARY=$(abspath $(RUN)) PYTHONDONTWRITEBYTECODE=1 $(CACHE)/$(1)/bin/python -m pytest -q

.PHONY: python python-integration
python: $(CACHE)/python/package.stamp ## test the Python package against a cluster and an agent, also with fsspec's own suite
	$(BUILD) -o $(RUN) ./cmd/gopherwood
	$(call PYTEST,python) python/tests

python-integration: $(CACHE)/python-integration/package.stamp ## test the Python package with pandas, PyArrow, datasets, and a DataLoader under kills (needs FUSE and micromamba)
	@scripts/deps python-integration
	$(BUILD) -o $(RUN) ./cmd/gopherwood
	$(call PYTEST,python-integration) python/tests/integration

$(CACHE)/python/package.stamp $(CACHE)/python-integration/package.stamp: %/package.stamp: %/stamp python/pyproject.toml python/src/gopherwood_ark $(wildcard python/src/gopherwood_ark/*.py)
	$(@D)/bin/python -m pip install --quiet --disable-pip-version-check --no-build-isolation --no-deps --force-reinstall ./python
	touch $@

$(CACHE)/python/stamp: python/tests/requirements.txt | deps-python
	rm -rf $(@D)
	python3 -m venv $(@D)
	$(@D)/bin/python -m pip install --quiet --disable-pip-version-check -r $<
	touch $@

# PyPI's torch would bring gigabytes of CUDA libraries.
$(CACHE)/python-integration/stamp: python/tests/integration/requirements.txt
	@command -v micromamba >/dev/null || { echo "PyTorch for CPUs comes from conda-forge: install micromamba"; exit 1; }
	rm -rf $(@D)
	micromamba create -q -y -p $(abspath $(@D)) -c conda-forge python=3.13 pip pytorch-cpu=2.14.1
	$(@D)/bin/python -m pip install --quiet --disable-pip-version-check -r $<
	touch $@

.PHONY: configs
configs: deps $(JAVA)/lib.stamp $(CACHE)/configs/stamp ## compare logins with ZooKeeper on configurations modelled on public guides and charts (three minutes)
	GOPHERWOOD_E2E=1 go test -count=1 -timeout 20m -v ./e2e/configs | scripts/quiet-tests

$(CACHE)/configs/stamp: e2e/configs/pom.xml | deps-java
	rm -rf $(@D)
	mvn -B -q -f $< dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory=$(CURDIR)/$(@D)/lib
	touch $@

ark: ## kill one server of the file system after the other while programs write and read, and judge every byte (20 minutes)
	GOPHERWOOD_E2E=1 GOPHERWOOD_E2E_SECONDS=600 go test -count=1 -timeout 60m -v ./e2e/ark | scripts/quiet-tests

.PHONY: ark-mount
ark-mount: $(CACHE)/fstools/stamp ## test Ark's mount with pjdfstest, fsx, fio, git, rsync, SQLite and faults (needs root and cargo); SIZE=small, TESTS=TestMountFsx
	@scripts/deps ark-mount
	PATH="$(abspath $(CACHE))/fstools/bin:$$PATH" GOPHERWOOD_E2E=1 GOPHERWOOD_MOUNT=$(or $(SIZE),full) \
		go test -count=1 -timeout 3h -v -run '$(or $(TESTS),TestMount)' ./e2e/ark | scripts/quiet-tests

$(CACHE)/fstools/stamp:
	@scripts/deps ark-mount
	@command -v cargo >/dev/null || { echo "pjdfstest and fsx are built with cargo: install Rust 1.85 or newer"; exit 1; }
	cargo install --quiet --locked --root $(@D) pjdfstest@0.2.2 fsx@0.3.2
	touch $@

ark-scaling: ## take Ark from three servers to six to four under load, with and without kills; report data moved, balance and latency (11 minutes, 10 GB of disk)
	GOPHERWOOD_E2E=1 GOPHERWOOD_E2E_MIB=768 go test -count=1 -timeout 60m -v -run TestScaling ./e2e/ark | scripts/quiet-tests

.PHONY: ark-files
ark-files: ## measure Ark's memory, restarts, fsck, backup and catch-up with FILES ('1000000 10000000') files; drops the page cache if root; KEEP is a directory that keeps the cluster for the next run
	GOPHERWOOD_E2E=1 GOPHERWOOD_E2E_FILES='$(or $(FILES),1000000 10000000)' GOPHERWOOD_E2E_KEEP='$(abspath $(or $(KEEP),$(GOPHERWOOD_E2E_KEEP)))' \
		go test -pgo=off -count=1 -timeout 0 -v -run TestManyFiles ./e2e/ark

split-brain: ## pause the active master of a service: with an election and a journal, with fencing, with Raft inside (half a minute)
	go run ./examples/fsmaster/splitbrain

from-zookeeper: ## measure the same service both ways (four minutes)
	go run ./examples/fsmaster/compare

upstream: upstream-deps ## all of ZooKeeper's, Curator's and kazoo's own tests (about an hour); counts in .cache/upstream/summary.txt
	rm -f $(UPSTREAM)/summary.txt
	GOPHERWOOD_E2E=1 GOPHERWOOD_UPSTREAM=all go test -count=1 -timeout 3h -v ./e2e/upstream

systems: systems-deps ## Kafka, HBase, Solr, Spring Cloud, and PostgreSQL under Patroni, on three servers whose leader dies (some minutes)
	GOPHERWOOD_E2E=1 go test -count=1 -timeout 30m -v ./e2e/systems

must-show: $(JAVA)/classes.stamp ## the fault tests and figures in full size (about 40 minutes)
	GOPHERWOOD_E2E=1 GOPHERWOOD_E2E_STRICT=1 GOPHERWOOD_E2E_ROUNDS=10 GOPHERWOOD_E2E_SECONDS=600 GOPHERWOOD_E2E_ZNODES=1000000 GOPHERWOOD_E2E_SESSIONS=20000 GOPHERWOOD_E2E_STORM=10000 \
		go test -count=1 -timeout 90m -v -run 'TestFault|TestBounds|TestRestart|TestSnapshot|TestSoak' ./e2e | scripts/quiet-tests
	GOPHERWOOD_E2E=1 GOPHERWOOD_ORACLE_SEEDS=2000 GOPHERWOOD_ORACLE_OPS=300 go test -count=1 -timeout 90m -v ./e2e/oracle | scripts/quiet-tests

huge-trees: ## list, count and delete CHILDREN ('1000000 10000000') children of one znode; time, memory and another client's latency (ten minutes, 8 GB of memory)
	GOPHERWOOD_E2E=1 GOPHERWOOD_E2E_CHILDREN='$(or $(CHILDREN),1000000 10000000)' go test -count=1 -timeout 60m -v -run TestHugeListing ./e2e

names: $(JAVA)/classes.stamp $(CACHE)/venv.stamp $(CACHE)/names/stamp ## find registered services with dig, dnsmasq, unbound, CoreDNS, HAProxy, nginx, Envoy and Prometheus, set up as docs/guides/service-discovery.md says
	@scripts/deps names
	PATH="$$PATH:/usr/sbin" GOPHERWOOD_E2E=1 GOPHERWOOD_NAMES=1 go test -count=1 -timeout 5m -v ./e2e/names

.PHONY: clickhouse
clickhouse: $(CACHE)/clickhouse/stamp ## run ClickHouse's own client against three servers, with and without keeperExtensions (installs about 1 GB from PyPI)
	GOPHERWOOD_E2E=1 GOPHERWOOD_CLICKHOUSE=1 go test -count=1 -timeout 10m -v ./e2e/clickhouse

console: $(CACHE)/console/stamp ## screenshot and measure the console's pages (into .cache/console), and retake docs/img/console.png (eight minutes; Debian)
	@scripts/deps console
	GOPHERWOOD_E2E=1 GOPHERWOOD_CONSOLE=1 go test -count=1 -timeout 30m -v ./e2e/console | scripts/quiet-tests

upgrade: deps-git $(JAVA)/lib.stamp ## exchange the servers of an ensemble one by one, from each released version to this one and back, ten times, while clients work
	GOPHERWOOD_E2E=1 GOPHERWOOD_E2E_ROUNDS=10 go test -count=1 -timeout 60m -v -run TestUpgrade ./e2e

migrate: deps-c-client $(JAVA)/classes.stamp $(CACHE)/venv.stamp migrate-deps ## move data and clients from real ZooKeepers of six versions to Gopherwood and back (under an hour)
	GOPHERWOOD_E2E=1 go test -count=1 -timeout 60m -v ./e2e/migrate | scripts/quiet-tests

migrate-round-trips: $(MIGRATE)/$(CUTOVER_VERSION)/stamp ## switch and go back five times with 500,000 znodes and 2,000 sessions under load, and once with TLS and SASL; sizes: e2e/migrate/doc.go
	GOPHERWOOD_E2E=1 GOPHERWOOD_MIGRATE_ROUND_TRIPS=$(or $(GOPHERWOOD_MIGRATE_ROUND_TRIPS),5) \
		go test -count=1 -timeout 90m -v -run TestRoundTrips ./e2e/migrate

chaos: ## half an hour of failing networks, processes and disks under clients whose histories are judged; CHAOS_SECONDS, CHAOS_SEED (needs root)
	GOPHERWOOD_E2E=1 GOPHERWOOD_CHAOS_SECONDS=$(or $(CHAOS_SECONDS),1800) GOPHERWOOD_CHAOS_SEED=$(or $(CHAOS_SEED),$(shell date +%s)) \
		go test -count=1 -timeout 4h -v ./e2e/chaos | scripts/quiet-tests

.PHONY: slow
slow: $(JAVA)/lib.stamp ## compare with ZooKeeper on slow disks and slow links (needs root); CELLS=regexp, ONLY=gopherwood reuses ZooKeeper's saved results, PARALLEL
	GOPHERWOOD_E2E=1 GOPHERWOOD_SLOW_CELLS='$(value CELLS)' GOPHERWOOD_SLOW_TARGET='$(ONLY)' GOPHERWOOD_SLOW_PARALLEL='$(PARALLEL)' \
		go test -pgo=off -count=1 -timeout 3h -v -run TestTable ./e2e/slow | scripts/quiet-tests

ark-compare: ## measure Ark, SeaweedFS and the disk in turns (up to ten minutes; needs root): ARGS='-only disk,ark' leaves SeaweedFS out; ARGS=-mount compares mounts, also of MooseFS and GlusterFS, and takes longer; ARGS=-help lists the flags
	$(if $(filter -mount --mount,$(ARGS)),@scripts/deps ark-compare)
	go run ./e2e/ark/compare $(ARGS)

.PHONY: compare
compare: $(JAVA)/lib.stamp ## benchmark three servers beside ZooKeeper and etcd (20 minutes): ARGS='-h' lists the flags
	go -C scripts/etcd build -o $(abspath $(CACHE))/etcd/load .
	go -C scripts/etcd build -o $(abspath $(CACHE))/etcd/etcd go.etcd.io/etcd/server/v3
	scripts/compare -t 4 -e $(CACHE)/etcd $(ARGS)

.PHONY: restart-time
restart-time: deps-git ## restart three servers with ZNODES (10000000) znodes, in turn with the last release (five minutes, 8 GB of memory)
	GOPHERWOOD_E2E=1 GOPHERWOOD_E2E_RESTART_ZNODES=$(or $(ZNODES),10000000) go test -count=1 -timeout 60m -v -run TestRestartTime ./e2e

replica-compare: ## benchmark the replica library, hashicorp/raft and dragonboat in turns (four minutes): ARGS='-help' lists the flags
	go -C replica/compare run . $(ARGS)

observe-cost: ## what metrics, slow log and top talkers cost (five minutes; on a machine that does nothing else)
	scripts/observe-cost

.PHONY: history-cost
history-cost: ## what recording the history costs (five minutes; on a machine that does nothing else)
	scripts/observe-cost -H -t 2 -n 11 -l 'set:63:1 set:15:32 create:15:32'

bench: ## Go benchmarks of every package, or of PACKAGES
	go test -run '^$$' -bench . -benchmem $(or $(PACKAGES),./...)

fuzz: ## every fuzz test for FUZZTIME (20s) each
	scripts/fuzz $(or $(FUZZTIME),20s)

fuzz-keep: ## keep up to 8 of the inputs that fuzzing found interesting, for each fuzz test, in testdata
	scripts/fuzz-keep 8

module-path: ## give the module a path that others can fetch: make module-path MODULE=git.example.org/you/gopherwood
	@go run ./scripts/module-path '$(MODULE)'

clean: ## remove what was built and fetched here
	rm -rf $(CACHE) dist gopherwood gopherwood-data

# What the tests need. Debian's packages are installed only when something is missing.

deps: ## list what make test needs and is missing, and install the Debian packages among it
	@scripts/deps $(if $(filter test deps,$(MAKECMDGOALS)),test)

# One group of scripts/deps. A rule names the group of the programs that it runs, so a target installs only what it needs.
DEPS := $(addprefix deps-,git c-client java python python-dev systems)
.PHONY: $(DEPS)
$(DEPS): deps-%:
	@scripts/deps $*

e2e-deps: deps $(JAVA)/classes.stamp $(CACHE)/venv.stamp $(CACHE)/c/suite $(CACHE)/python/package.stamp

$(JAVA)/lib.stamp: e2e/java/pom.xml | deps-java
	rm -rf $(JAVA)/lib
	mkdir -p $(JAVA)
	mvn -B -q -f $< dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory=$(CURDIR)/$(JAVA)/lib
	touch $@

$(JAVA)/classes.stamp: Makefile $(JAVA)/lib.stamp $(wildcard e2e/java/src/gopherwood/*.java e2e/*/clients/*.java)
	rm -rf $(JAVA)/classes
	mkdir -p $(JAVA)/classes
	javac --release 17 -encoding UTF-8 -nowarn -d $(JAVA)/classes -cp '$(JAVA)/lib/*' $(filter %.java,$^)
	touch $@

$(CACHE)/venv.stamp: e2e/python/requirements.txt | deps-python
	rm -rf $(CACHE)/venv
	mkdir -p $(CACHE)
	python3 -m venv $(CACHE)/venv
	$(CACHE)/venv/bin/python -m pip install --quiet --disable-pip-version-check -r $<
	touch $@

$(CACHE)/c/suite: e2e/c/suite.c | deps-c-client
	mkdir -p $(CACHE)/c
	gcc -std=gnu11 -O1 -g -Wall -Wextra -o $@ $< -lzookeeper_mt -lpthread

# The projects' own tests, as they were released, and the adapter in front of them.

upstream-deps: $(UPSTREAM)/classes.stamp $(UPSTREAM)/venv.stamp

$(UPSTREAM)/lib.stamp: e2e/upstream/java/pom.xml | deps-java
	rm -rf $(UPSTREAM)/lib
	mkdir -p $(UPSTREAM)
	mvn -B -q -f $< dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory=$(CURDIR)/$(UPSTREAM)/lib
	touch $@

$(UPSTREAM)/classes.stamp: $(UPSTREAM)/lib.stamp $(shell find e2e/upstream/java/src e2e/upstream/java/resources -type f)
	rm -rf $(UPSTREAM)/classes
	mkdir -p $(UPSTREAM)/classes
	javac --release 17 -encoding UTF-8 -nowarn -d $(UPSTREAM)/classes -cp '$(UPSTREAM)/lib/*' $(filter %.java,$^)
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
	GOBIN=$(abspath $(@D)/bin) go install github.com/coredns/coredns@v1.15.0 # takes minutes
	touch $@

$(CACHE)/clickhouse/stamp: e2e/clickhouse/requirements.txt | deps-python
	rm -rf $(@D)
	python3 -m venv $(@D)
	$(@D)/bin/python -m pip install --quiet --disable-pip-version-check -r $<
	touch $@

# Systems that keep their coordination in ZooKeeper, and a program that loads each.

systems-deps: $(JAVA)/classes.stamp $(SYSTEMS)/spring/stamp $(SYSTEMS)/kafka/stamp $(SYSTEMS)/hbase/stamp $(SYSTEMS)/solr/stamp $(SYSTEMS)/patroni/stamp

.SECONDEXPANSION:
$(SYSTEMS)/%/stamp: e2e/systems/%/pom.xml $$(wildcard e2e/systems/%/*.java) | deps-systems
	rm -rf $(@D)
	mkdir -p $(@D)/classes
	mvn -B -q -f $< dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory=$(CURDIR)/$(@D)/lib
	javac --release 17 -encoding UTF-8 -nowarn -d $(@D)/classes -cp '$(@D)/lib/*' $(word 2,$^)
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
		-DincludeScope=runtime -DoutputDirectory=$(CURDIR)/$(@D)/lib
	touch $@

# Packages, images and what runs them elsewhere: each folder brings its own targets.

-include packaging/*.mk deploy/*.mk
