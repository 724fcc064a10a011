# The parts of make test and make ci.

# Many tests wait for timeouts, so more packages are tested at once than there are CPUs.
WAITING_PACKAGES = 2
PACKAGES_AT_ONCE ?= $(shell echo $$(($$(getconf _NPROCESSORS_ONLN 2>/dev/null || echo 2) + $(WAITING_PACKAGES))))
# These take longest. Started last, one would run while the other CPUs are idle.
SLOWEST := ./internal/engine/replica ./cmd/gopherwood ./ark
# $(call except,PATTERNS) is a shell expression for all packages but those that the patterns match.
except = $$(go list ./... | grep -vxF "$$(go list $(1))")

# make test and make ci pass -short, and make qualify runs every test again without it. These lists are the exceptions.
#
# make ci runs these without -short, and make test leaves them out: the simulators' fixed seeds, the unit tests of the
# end-to-end suites' own code, and the power cuts at every write.
FULL_IN_CI := $(addprefix ./internal/sim/,. ark arkscale bubble cutover/... engine history ops/... planted) ./e2e/... \
	$(addprefix ./internal/,engine/raftlog ark/storage/chunkstore coord/migration/cutover)
# make test leaves these to make ci too, because they are no part of the product. The simulators here take too long
# without -short.
TOOLS := ./scripts/... ./cmd/gopherwood-sim ./examples/... ./internal/sim/arkfs ./internal/sim/migration
# make ci runs only these under the race detector. Their tests drive the servers and clients from many goroutines.
RACE_IN_CI := ./client/... ./internal/coord/server ./internal/platform/concurrent \
	$(addprefix ./internal/engine/,replica peer raftlog) $(addprefix ./internal/ark/,client client/filecache storage common/workerpool)

# Everything but the race detector shares one build configuration, and so its compiled packages.
GO := CGO_ENABLED=0 go
# make vet does go test's checks.
TEST_FLAGS = -pgo=off -vet=off -timeout 30m -p $(PACKAGES_AT_ONCE) $(if $(VERBOSE),-v)
TEST = $(GO) test $(TEST_FLAGS)
# By default, every process with the race detector sleeps for a second at its exit.
RACE = GORACE="atexit_sleep_ms=0 $$GORACE" go test -race $(TEST_FLAGS)
# The analyzers spend much of their time collecting garbage.
ANALYZER = GOGC=400 GOMEMLIMIT=2GiB CGO_ENABLED=0

# $(call go_test,TIMEOUT,ARGUMENTS,TESTS) runs tests without the cache of results. The variables TESTS and SKIP select
# tests as -run and -skip do, and VERBOSE=1 prints all of the output.
go_test = $(GO) test -pgo=off -vet=off -count=1 -p 1 -v -timeout $(1) -run '$(or $(value TESTS),$(3))' \
	-skip '$(value SKIP)' $(2) $(if $(VERBOSE),,| scripts/quiet-tests)
e2e_test = GOPHERWOOD_E2E=1 $(call go_test,$(1),$(2),$(3))
# Runs pytest in an environment under .cache.
PYTEST = GOPHERWOOD_E2E_BINARY="$(abspath $(RUN))" PYTHONDONTWRITEBYTECODE=1 $(CACHE)/$(1)/bin/python -m pytest -rfEs $(if $(VERBOSE),-v,-q)

.PHONY: check fmt vet staticcheck lint actionlint quick unit unit-full unit-tools race-build race-short examples python \
	e2e e2e-program e2e-releases e2e-package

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

unit: test unit-full unit-tools race-short planted

unit-full: ## the simulators, the power cuts and the portability check, without -short (FULL_IN_CI)
	$(TEST) $$(go list $(FULL_IN_CI) . | grep -v -e /e2e/smoke -e /e2e/neighbors)

unit-tools: ## the short tests of the scripts, the examples, and the simulators that unit-full leaves out (TOOLS)
	$(TEST) -short $(TOOLS)

race-build: deps-c
	go list -race -pgo=off -export -test -f '{{""}}' $(RACE_IN_CI)

race-short: deps-c ## the short tests of the most concurrent packages under the race detector (RACE_IN_CI)
	$(RACE) -short -parallel $(PACKAGES_AT_ONCE) $(RACE_IN_CI)

# The ledger is a module of its own, which ./... leaves out. Without cgo, Pebble does not compile zstd's C sources.
examples: ## test examples/ledger
	$(GO) -C examples/ledger test -vet=off -timeout 10m $(if $(VERBOSE),-v) ./...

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
	$(call e2e_test,30m,$(if $(call is_on,SHORT),-short) $(PACKAGES))
