# The parts of make test and make ci.

# Many tests wait for timeouts, so more packages are tested at once than there are CPUs.
PACKAGES_AT_ONCE ?= $(shell echo $$(($$(getconf _NPROCESSORS_ONLN 2>/dev/null || echo 2) + 1)))
# The race detector has nothing to find in these, and makes them ten times slower: they run in one goroutine, or test other processes.
NO_RACE := . ./cmd/gopherwood-sim ./internal/sim ./internal/sim/ark ./internal/sim/history ./internal/sim/migration \
	./internal/sim/planted ./internal/ark/namespace ./internal/ark/placement ./internal/ark/rebalance ./internal/ark/topology \
	./internal/engine/membership ./internal/engine/node ./internal/state/... ./internal/migration/zkdata \
	./internal/wire ./internal/historywire ./history/change ./zk ./internal/doccheck ./scripts/... ./e2e/...
# These simulators run goroutines, but take minutes under the race detector. make qualify does that.
RACE_SIMULATORS := $(addprefix ./internal/sim/,ops cutover arkfs arkscale)
# These take longest. Started last, one would run while the other CPUs are idle.
SLOWEST := ./replica ./cmd/gopherwood ./ark
# The packages that have a test file with a line that matches an expression.
packages_with = $(patsubst %/,%,$(sort $(dir $(shell grep -rlE --include='*_test.go' '$(1)' ./*.go ./*/))))
# make test leaves out some tests of these, and make race does not make up for it.
SHORTENED = $(filter $(NO_RACE:/...=/%) $(RACE_SIMULATORS) $(call packages_with,^//go:build.*!race), \
	$(call packages_with,testenv[.](Long|Size|Missing)|testing[.]Short))

# Everything but the race detector shares one build configuration, and so its compiled packages.
GO := CGO_ENABLED=0 go
# make vet has done go test's checks.
TEST_FLAGS = -pgo=off -vet=off -timeout 30m -p $(PACKAGES_AT_ONCE) $(if $(VERBOSE),-v)
TEST = $(GO) test $(TEST_FLAGS)
# By default, every process with the race detector sleeps for a second at its exit.
RACE = GORACE="atexit_sleep_ms=0 $$GORACE" go test -race $(TEST_FLAGS)
RACE_OTHERS = $$(go list ./... | grep -vxF "$$(go list $(NO_RACE) $(RACE_SIMULATORS) $(SLOWEST))")
# The analyzers spend much of their time collecting garbage.
ANALYZER = GOGC=400 GOMEMLIMIT=2GiB CGO_ENABLED=0

# $(call go_test,TIMEOUT,ARGUMENTS,TESTS) runs tests without the cache of results. The variables TESTS and SKIP select
# tests as -run and -skip do, and VERBOSE=1 prints all of the output.
go_test = $(GO) test -pgo=off -vet=off -count=1 -p 1 -v -timeout $(1) -run '$(or $(value TESTS),$(3))' \
	-skip '$(value SKIP)' $(2) $(if $(VERBOSE),,| scripts/quiet-tests)
e2e_test = GOPHERWOOD_E2E=1 $(call go_test,$(1),$(2),$(3))
# Runs pytest in an environment under .cache.
PYTEST = GOPHERWOOD_E2E_BINARY="$(abspath $(RUN))" PYTHONDONTWRITEBYTECODE=1 $(CACHE)/$(1)/bin/python -m pytest -rfEs $(if $(VERBOSE),-v,-q)

.PHONY: check fmt vet staticcheck lint actionlint quick unit norace race race-build race-slowest race-others \
	examples python e2e e2e-program e2e-releases e2e-package

check: fmt vet staticcheck lint actionlint ## look at the source without running it

fmt: ## fail if a Go file is not formatted
	@bad=$$("$$(go env GOROOT)/bin/gofmt" -l *.go $(filter-out dist/ %-data/,$(filter %/,$(wildcard */)))) || exit; \
		if [ -n "$$bad" ]; then echo "run gofmt -w" $$bad; exit 1; fi

vet: ## go vet
	$(GO) vet -pgo=off ./...

staticcheck: ## staticcheck, in the version go.mod names
	$(ANALYZER) GOFLAGS="$$GOFLAGS -pgo=off" go tool staticcheck ./...

lint: ## lint the shell, Python and JavaScript files that scripts/linters/exempt does not list
	@scripts/lint

actionlint: ## check the GitHub Actions workflows, with the version that scripts/linters/go.mod names
	$(GO) -C scripts/linters tool actionlint "$(CURDIR)"/.github/workflows/*.y*ml

quick: test

unit: test norace race planted

norace: ## the Go tests that make test shortens and make race leaves out
	$(TEST) $(SHORTENED)

race: race-slowest race-others ## the Go tests under the race detector, except those in NO_RACE and RACE_SIMULATORS

race-build: deps-c
	go list -race -pgo=off -export -test -f '{{""}}' $(SLOWEST) $(RACE_OTHERS)

race-slowest: deps-c
	$(RACE) $(SLOWEST)

race-others: deps-c
	$(RACE) $(RACE_OTHERS)
	$(RACE) -run '^TestView(sWhileWriting)?$$' ./internal/state/tree ./internal/ark/namespace

# The ledger is a module of its own, which ./... leaves out. Without cgo, Pebble does not compile zstd's C sources.
examples: ## vet, test and staticcheck examples/ledger
	$(GO) -C examples/ledger vet ./...
	$(GO) -C examples/ledger test -timeout 10m $(if $(VERBOSE),-v) ./...
	staticcheck=$$(GOFLAGS="$$GOFLAGS -pgo=off" $(GO) tool -n staticcheck) && \
		cd examples/ledger && $(ANALYZER) "$$staticcheck" ./...

python: e2e-program $(CACHE)/python/package.stamp ## test the Python package against a cluster and an agent, also with fsspec's own suite
	$(call PYTEST,python) python/tests

e2e: ## the end-to-end stages of make ci
e2e: export STAGES = e2e
e2e: FRESH = 1

# The tests would build these themselves, but several at once, and beside tests that depend on timing.
e2e-program:
	$(GO) build -o $(RUN) ./cmd/gopherwood
	$(GO) build -pgo=cmd/gopherwood/default.pgo unicode/utf8 # checks the profile, even if GOFLAGS turns it off

e2e-releases:
	$(GO) run ./e2e/internal/prebuild $(addprefix gopherwood-,released $(OLDER))

e2e-package:
	$(call e2e_test,30m,$(PACKAGES))
