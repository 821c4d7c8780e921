# Targets that install and package odradek, and test the packages.

PREFIX ?= /usr/local
PLATFORMS ?= linux-amd64 linux-arm64 darwin-amd64 darwin-arm64 windows-amd64

# The version that a release reports. Go's own version stamp depends on the kind of checkout.
# Without a tag, it is a development version of the next release, with the commit's time and hash.
NEXT_VERSION = $(shell sed -n 's/^const nextVersion = "\(.*\)"/\1/p' cmd/odradek/version.go)
VERSION ?= $(shell git describe --tags --exact-match --match 'v[0-9]*' 2>/dev/null | sed s/^v// | grep . || \
  TZ=UTC git log -1 --abbrev=12 --date=format-local:%Y%m%d%H%M%S --format=$(NEXT_VERSION)-dev.%cd-%h 2>/dev/null || echo $(NEXT_VERSION)-dev)
COMMIT ?= $(shell git describe --always --dirty=-changed --abbrev=40 --exclude '*' 2>/dev/null || echo unknown)
COMMIT_TIME ?= $(shell git log -1 --format=%ct 2>/dev/null || echo 0)
HOST = $(shell go env GOHOSTOS)-$(shell go env GOHOSTARCH)

# Embeds the guest in the binary through an overlay, so that the build does not modify the source.
bin/embed.json: bin/odradek.wasm
	@$(GO) run ./sim/guestfile/pack $< bin

# bin/release/OS-ARCH is the release binary. It is reproducible on any machine.
bin/release/%: FORCE bin/go.work bin/embed.json
	@GOTOOLCHAIN=go1.27.5 CGO_ENABLED=0 GOOS=$(word 1,$(subst -, ,$*)) GOARCH=$(word 2,$(subst -, ,$*)) $(GO) build -buildvcs=false -overlay bin/embed.json \
	  -ldflags "-s -w -X main.version=$(VERSION) -X main.commit=$(COMMIT)" -v -o $@/ ./cmd/odradek 2> >($(PROGRESS) >&2)

# Manual pages and shell completions, laid out as in /usr/share.
bin/share: bin/release/$(HOST)
	@rm -rf $@; mkdir -p $@/bash-completion/completions $@/zsh/site-functions $@/fish/vendor_completions.d; \
	  $</odradek man $@/man/man1; \
	  $</odradek completion bash >$@/bash-completion/completions/odradek; \
	  $</odradek completion zsh >$@/zsh/site-functions/_odradek; \
	  $</odradek completion fish >$@/fish/vendor_completions.d/odradek.fish

install: bin/release/$(HOST) bin/share ## install odradek with the simulator inside, manual pages and completions: PREFIX=/usr/local DESTDIR=
	@mkdir -p "$(DESTDIR)$(PREFIX)/bin" "$(DESTDIR)$(PREFIX)/share"; \
	  install $</odradek "$(DESTDIR)$(PREFIX)/bin/odradek"; cp -R bin/share/. "$(DESTDIR)$(PREFIX)/share"; \
	  echo "installed $(DESTDIR)$(PREFIX)/bin/odradek"

uninstall: ## remove what make install has installed: PREFIX=/usr/local DESTDIR=
	@cd "$(DESTDIR)$(PREFIX)" && rm -f bin/odradek share/man/man1/odradek.1 share/man/man1/odradek-*.1 share/bash-completion/completions/odradek \
	  share/zsh/site-functions/_odradek share/fish/vendor_completions.d/odradek.fish

release: $(PLATFORMS:%=bin/release/%) bin/share ## make bin/dist: archives, packages and container images, with checksums: PLATFORMS="linux-amd64 …" VERSION=
	@cd deploy/package && GOWORK=off go run . -version "$(VERSION)" -commit "$(COMMIT)" -time "$(COMMIT_TIME)" -from "$(CURDIR)/bin" -to "$(CURDIR)/bin/dist" $(PLATFORMS)
	@cat bin/dist/SHA256SUMS

package-test: build ## install the Debian package in a clean root, and run a simulation and a broker from there; needs root
	@command -v mmdebstrap >/dev/null || { apt-get update -q && apt-get install -y -q --no-install-recommends mmdebstrap; }
	@$(MAKE) --no-print-directory release PLATFORMS=linux-$(shell go env GOHOSTARCH)
	@deploy/package/try-deb bin/dist/odradek_*.deb

container-test: build ## test the images in Docker and the chart in Kubernetes: DOCKER_ENGINE=unix://socket KUBE_CONTEXT=name; as root, it starts those that are not named
	@$(MAKE) --no-print-directory release PLATFORMS=linux-$(shell go env GOHOSTARCH)
	@deploy/containertest/run bin/dist/*-image.tar

chart-test: build ## check the Helm chart, and run its nodes as they are rendered; needs root
	@deploy/kubernetes/check
