# Container images, made without a container engine: packaging/image says of what, docs/install/docker.md how they are used.

.PHONY: image image-test image-check image-lint
check: image-check

IMAGE_ARCHES ?= amd64 arm64
IMAGE_CACHE  := $(CACHE)/image
IMAGE_EPOCH   = $(or $(SOURCE_DATE_EPOCH),$(shell git log -1 --format=%ct 2>/dev/null || echo 0))
# Debian's release, and its packages that scripts and probes in a container need. Without install-info grep would bring dpkg.
IMAGE_DEBIAN   := bookworm
IMAGE_PACKAGES := bash,coreutils,curl,grep,hostname,sed,wget,install-info

image: $(IMAGE_ARCHES:%=$(IMAGE_CACHE)/base-%.tar) ## build the container images for amd64 and arm64 into dist/image (IMAGE_ARCHES=amd64 for one)
	@for arch in $(IMAGE_ARCHES); do \
		echo "building the program for $$arch"; \
		GOARCH=$$arch $(BUILD) -trimpath -ldflags='-s -w' -o $(IMAGE_CACHE)/gopherwood-$$arch ./cmd/gopherwood || exit 1; done
	packaging/licences >$(IMAGE_CACHE)/licences
	go -C packaging/image run . -version $(shell cat VERSION) -commit '$(shell git rev-parse HEAD 2>/dev/null)' -created $(IMAGE_EPOCH) \
		-licences "$(CURDIR)/$(IMAGE_CACHE)/licences" -out "$(CURDIR)/dist/image" \
		$(foreach arch,$(IMAGE_ARCHES),-arch "$(arch)=$(CURDIR)/$(IMAGE_CACHE)/base-$(arch).tar,$(CURDIR)/$(IMAGE_CACHE)/gopherwood-$(arch)")
	@du -h dist/image/*.tar

# What Debian has fixed since comes with: rm -r .cache/image
$(IMAGE_CACHE)/base-%.tar: packaging/image.mk
	@scripts/deps image
	@mkdir -p $(@D)
	mmdebstrap --quiet --variant=extract --architectures=$* --include=$(IMAGE_PACKAGES) \
		--extract-hook='packaging/image/note-packages "$$1"' --format=tar $(IMAGE_DEBIAN) $@.new
	mv $@.new $@

image-check: ## test what makes the images, on small ones
	$(GO) -C packaging/image test -vet=off $(if $(VERBOSE),-v) ./...

image-lint: ## vet and staticcheck what makes the images
	$(GO) -C packaging/image vet ./...
	$(GO) -C packaging/image tool staticcheck ./...

# The first step says why if this host cannot run the engine. TESTS selects tests, as go test -run does.
image-test: ## run the Docker page's commands and Compose files with the three images in a Docker engine of its own (needs root)
	@deploy/lab/engine deps
	$(MAKE) --no-print-directory image IMAGE_ARCHES=$(shell go env GOARCH)
	GOPHERWOOD_DOCKER=1 $(call go_test,20m,./e2e/docker)
