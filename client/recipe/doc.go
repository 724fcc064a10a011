// Package recipe has what programs build on a coordination service: locks, elections, barriers, groups, values and caches, for
// Gopherwood and for any ZooKeeper from 3.4 on.
//
//	lock := recipe.Lock{Client: c, Path: "/locks/billing"}
//	held, err := lock.Acquire(ctx)
//	…
//	defer held.Release()
//	bill(held.Context())
//
// # Two holders
//
// What is held has a context that ends before anybody else can hold it ([client.Client.Alive]): at the latest when nothing has
// proven for two thirds of the session's timeout that the session is alive. Work under that context, and ask its Err before
// each step: it looks at the clock, so it also tells a process that was paused.
//
// No clock helps a process that is paused between asking and acting. For that there is [Held.Token], which grows with each
// holder: hand it to whatever the lock protects, and have that refuse a lower one than it has seen. If what is protected is in
// the same ensemble, write it by [Held.Txn], which is only carried out while the lock is held.
//
// # Other languages
//
// The nodes are called as Apache Curator's and kazoo's are ([Names]), so that programs share locks, semaphores, elections and
// barriers. The names that are there already decide. A mixture in which two could hold one lock is ErrMixed: a
// contender fails with it, and a holder's context ends with it.
//
// # Sessions
//
// All of this ends with the client's session. [Keep] runs a function with a session, and again with the next one.
package recipe
