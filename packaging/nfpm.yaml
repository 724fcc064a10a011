# What is in the packages; `make packages` fills in the variables. What is below /usr is what `make install` lays there.
name: gopherwood
arch: ${ARCH}
version: ${VERSION}
release: "1"
section: net
priority: optional
maintainer: ${PACKAGER}
description: |
  ZooKeeper-compatible coordination service
  Gopherwood stores the configuration, locks, elections and membership of
  distributed systems. Existing ZooKeeper clients work unchanged. It is a
  single static binary, replicated with Raft, and needs no JVM.
license: Apache-2.0
changelog: changelog.yaml
contents:
  - src: root/usr
    dst: /usr
    type: tree
  - src: ../site-functions/_gopherwood
    dst: /usr/share/zsh/vendor-completions/_gopherwood
    type: symlink
    packager: deb
  - dst: /etc/gopherwood
    type: dir
  - src: root/etc/gopherwood/gopherwood.cfg
    dst: /etc/gopherwood/gopherwood.cfg
    type: config|noreplace
  - src: root/etc/default/gopherwood
    dst: /etc/default/gopherwood
    type: config|noreplace
  - src: root/etc/default/gopherwood-ark
    dst: /etc/default/gopherwood-ark
    type: config|noreplace
  - src: root/etc/default/gopherwood-ark-agent
    dst: /etc/default/gopherwood-ark-agent
    type: config|noreplace
  - src: files/lintian-overrides
    dst: /usr/share/lintian/overrides/gopherwood
    packager: deb
overrides:
  deb:
    depends: [debconf (>= 0.5) | debconf-2.0, passwd]
    suggests: [fuse3]
    scripts:
      postinstall: deb/postinst
      preremove: deb/prerm
      postremove: deb/postrm
  rpm:
    depends: [/bin/sh, /usr/sbin/useradd]
    suggests: [fuse3]
    scripts:
      postinstall: rpm/after-install
      preremove: rpm/before-remove
      postremove: rpm/after-remove
deb:
  compression: xz
  scripts:
    config: deb/config
    templates: deb/templates
rpm:
  compression: xz
  buildhost: localhost
