# Kubernetes, Prometheus and Grafana. The checks are a module of their own: they need Helm's and Kubernetes' libraries,
# the program doesn't.

PROMETHEUS := $(CACHE)/prometheus

.PHONY: deploy deploy-check deploy-lint deploy-test
check: deploy-check

deploy: ## generate the plain manifests, the Grafana dashboards and the charts' shared templates
	go -C deploy/check run ./render ../chart/gopherwood ../kubernetes/gopherwood.yaml

# Not from the cache of results, which doesn't see the chart beside the module. Vet reads all of Kubernetes' libraries:
# deploy-lint has it. Those libraries compile faster without optimization.
deploy-check: $(PROMETHEUS)/promtool ## check the chart, the manifests, the alert rules and the dashboard without running a server
	$(GO) -C deploy/check test -count=1 -vet=off $(if $(VERBOSE),-v) -gcflags='k8s.io/...=-N -l -dwarf=false -c=1' ./...
	$(PROMETHEUS)/promtool test rules deploy/check/testdata/alerts.yaml deploy/check/testdata/ark-alerts.yaml

deploy-lint: ## vet and staticcheck the chart's tests, and check the dashboard with Grafana's libraries
	$(GO) -C deploy/check vet -tags grafana ./...
	$(GO) -C deploy/check tool staticcheck -tags grafana ./...
	$(GO) -C deploy/check test -count=1 -tags grafana ./board

$(PROMETHEUS)/promtool:
	deploy/check/prometheus $(PROMETHEUS)

# The labs have no route to a package index, so they get a copy of this Python, which has Ark's package.
LAB_PYTHON := $(CACHE)/lab/python
$(LAB_PYTHON)/stamp: $(wildcard python/src/gopherwood_ark/*.py)
	@command -v micromamba >/dev/null || { echo "missing prerequisite: micromamba, to install Python"; exit 1; }
	test -d $(@D) || micromamba create -q -y -p "$(abspath $(@D))" -c conda-forge python=3.15 pip
	$(@D)/bin/python -m pip install --quiet --disable-pip-version-check --force-reinstall ./python
	touch $@

# The first step says why if this host cannot run the cluster. TESTS selects tests, as go test -run does.
deploy-test: ## run the Kubernetes pages' commands with the image, the charts, Helm and Prometheus in a one-node cluster (needs root)
	@deploy/lab/kube deps
	$(MAKE) --no-print-directory $(PROMETHEUS)/promtool $(LAB_PYTHON)/stamp image IMAGE_ARCHES=$(shell go env GOARCH)
	GOPHERWOOD_PROMETHEUS="$(abspath $(PROMETHEUS))/prometheus" \
		GOPHERWOOD_KUBERNETES="$(CURDIR)/dist/image/gopherwood-$(shell cat VERSION)-$(shell go env GOARCH).tar" \
		$(call go_test,60m,./e2e/kubernetes)
