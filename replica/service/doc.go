// Package service turns a Go struct into a replicated service on package replica. It provides what a program would
// otherwise get from ZooKeeper: clients outside the ensemble, leases, and a feed of changes.
//
// Declare the state, its commands and its queries in a package that the servers and the clients import:
//
//	type State struct{ Totals map[string]int }
//
//	var (
//		Counters = service.Define[State, string](nil)
//
//		Add = service.NewCommand(Counters, "add", func(tx *service.Tx[State, string], name string) (int, error) {
//			tx.State.Totals[name]++
//			tx.Emit(name)
//			return tx.State.Totals[name], nil
//		})
//		Total = service.NewQuery(Counters, "total", func(v service.View[State], name string) (int, error) {
//			return v.State.Totals[name], nil
//		})
//	)
//
// Each server calls [Start] and [Service.Run]. Other programs use [NewClient]:
//
//	n, err := Add.Do(ctx, client, "visits")     // applied once, however often the client has to retry
//	n, err = Total.Read(ctx, client, "visits")  // linearizable
//
// [Grant] keeps a lease alive, [Definition.Watch] follows the feed, and replicatest.NewCluster runs an ensemble in a
// test. The guide is docs/replica/service.md, and docs/replica/service-api.md has the HTTP API.
//
// The state is kept in memory, and commands wait while it is encoded for a snapshot. For a larger one, implement
// replica.StateMachine yourself.
package service
