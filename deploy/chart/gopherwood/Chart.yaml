apiVersion: v2
name: gopherwood
description: A drop-in replacement for Apache ZooKeeper, replicated with Raft
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.28.0-0" # needs the pod-index label
