apiVersion: v2
name: ark
description: Ark, Gopherwood's distributed file system, with a mount for the pods of each node
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.28.0-0" # needs the pod-index label, and ordinals that start at 1
