# make run and make test need only Go. The stages of make ci and make qualify are in scripts/stages/table.go, and the
# targets that they call are in the files included at the end.

SHELL := $(if $(shell command -v bash 2>/dev/null),bash -o pipefail,/bin/sh)
CACHE := .cache
RUN   := $(CACHE)/bin/gopherwood
# Whether the program can know the commit that it is built from: not without git, and not in another user's clone.
VCS   = $(shell git status --porcelain >/dev/null 2>&1 && echo true || echo false)
# Without cgo the program is static, so it runs on machines with an older C library than this one, or with none.
BUILD = CGO_ENABLED=0 go build -buildvcs=$(VCS)

# Where cgo is on, Pebble would otherwise compile the C sources of zstd, which Ark does not use.
export GOFLAGS += -tags=pebblegozstd

# The test tiers spend much of their time compiling. They need no debug information, and Go's tools can collect garbage
# less often. Packages compile side by side, so one thread for each takes less CPU time. The profile would compile every
# package once more, so only make qualify tests the optimized program.
test ci qualify e2e: export GOFLAGS += -buildvcs=false '-gcflags=all=-dwarf=false -c=1' '-toolexec=env GOGC=400'
ci e2e: export GOFLAGS += -pgo=off

.PHONY: build run test ci qualify docs module-path clean help help-all

build: ## build ./gopherwood, a static program
	$(BUILD) -o gopherwood ./cmd/gopherwood

run: ## start one server on port 2181 (ARGS='--client-port 2182')
	@mkdir -p $(dir $(RUN))
	$(BUILD) -o $(RUN) ./cmd/gopherwood
	exec $(RUN) serve $(ARGS)

# The three slowest packages mostly wait, and would otherwise leave one slot to compile and test all others.
test: WAITING_PACKAGES = 4
test: fmt ## formatting, short Go tests and smoke tests; needs only Go
	$(TEST) -short $(SLOWEST) ./e2e/smoke $(call except,$(FULL_IN_CI) $(TOOLS))

ci: ## race detector, linters, end-to-end tests; installs what it needs
qualify: ## every long test; takes hours, and resumes (BUDGET=2h, LIST=1)
ci qualify e2e:
	@CGO_ENABLED=0 go build -o $(CACHE)/bin/stages ./scripts/stages
	@exec $(CACHE)/bin/stages -stages "$$STAGES" -budget "$$BUDGET" \
		$(if $(call is_on,FRESH),-fresh) $(if $(call is_on,LIST),-list) $(@:e2e=ci)

ifneq ($(filter ci qualify,$(MAKECMDGOALS)),)
.NOTPARALLEL: # one tier at a time, even with -j
endif

is_on = $(filter-out 0 no off false,$($(1)))

docs: ## regenerate the reference pages and the benchmark chart
	go test -pgo=off -count=1 -run '^TestReference$$' ./internal/coord/admin/adminserver -reference.write
	go test -pgo=off -count=1 -run '^TestReference$$' ./cmd/gopherwood -reference.write
	go run ./scripts/benchmark-chart

module-path: ## change the module path of a fork (MODULE=git.example.org/you/gopherwood)
	@go run ./scripts/module-path '$(MODULE)'

clean: ## remove what was built and fetched here
	rm -rf $(CACHE) dist gopherwood gopherwood-data

# Prints the documented targets of some makefiles: with their descriptions, or only their names under a title.
describe = sed -nE 's/^([a-z0-9-]+):.*[\#]{2} /\1 /p' $(2) | while read -r name text; do \
	printf '%-$(1)s %s\n' "$$name" "$$text"; done
names = echo $(1): $$($(call describe,1,$(2)) | cut -d ' ' -f 1) | fold -s -w 78 | sed '2,$$s/^/  /'

help:
	@$(call describe,12,Makefile)
	@echo
	@$(call names,Checks,scripts/make/checks.mk)
	@$(call names,Long tests,scripts/make/long.mk)
	@$(call names,Benchmarks,scripts/make/benchmarks.mk)
	@$(call names,Packaging,packaging/*.mk deploy/*.mk)

help-all: ## describe the targets below, with their variables
	@$(call describe,20,$(MAKEFILE_LIST))

.DEFAULT_GOAL := help
include $(addprefix scripts/make/,deps.mk checks.mk long.mk benchmarks.mk)
-include packaging/*.mk deploy/*.mk
