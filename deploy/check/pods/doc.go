// Package pods runs the pods of the chart's StatefulSet, alone and as several, in the unpacked container image:
//
//	┌ network namespace of a pod ──────────┐        ┌ the test's own ───────────────┐
//	│ runc: the manifest's command, user,  │ bridge │ probes, a client that writes, │
//	│ variables, mounts, with a new        ├────────┤ what a person does by hand    │
//	│ address each time it is made         │        │ after docs/install/kubernetes.md      │
//	└──────────────────────────────────────┘        └───────────────────────────────┘
//
// It is no Kubernetes. Nothing here decides by itself when a pod is made, restarted or moved: the tests do, in the
// order in which a StatefulSet would. Names are in a file that all pods see as /etc/hosts. There are no services,
// network policies, limits of memory, disruption budgets or init containers; package check looks at how those fit
// together.
package pods
