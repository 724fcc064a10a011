// Package lockstate says who holds a lock or an office in a ZooKeeper tree, and who waits for it, whichever program has
// made the nodes: Apache Curator, kazoo, go-zookeeper, package recipe, Solr and others (recipes.go lists them).
//
//	/locks/billing ─┬─ _c_0f8f…-lock-0000000012      holds
//	                ├─ _c_a7c1…-lock-0000000013      waits
//	                └─ 5d41…__lock__0000000014       kazoo's: it doesn't see the others, and may hold the lock, too
//
// Such a node is called a place here. Its name has a text that stands for the recipe, and ends with the number that
// ZooKeeper gives to sequential nodes. Names are all that is read: not the nodes' data, nor the tree.
//
// Two kinds of queues don't show: those whose nodes have nothing but a number (Vitess) and kazoo's semaphores, whose
// nodes have nothing but a UUID. Nodes of both forms are too often something else.
package lockstate
