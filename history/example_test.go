package history_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"gopherwood/client"
	"gopherwood/history"
	"gopherwood/history/change"
)

// Follow a subtree. A consumer that stores the cursor with its own state gets each change once, also across its
// restarts.
func Example() {
	ctx := context.Background()
	h, err := history.New([]string{"zk1:8080", "zk2:8080", "zk3:8080"}, history.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer h.Close()
	cursor, err := h.Now(ctx) // or the stored one
	if err != nil {
		log.Fatal(err)
	}
	for page, err := range h.Feed(ctx, change.Filter{Path: "/app", Scope: change.ScopeSubtree}, cursor) {
		if err != nil {
			log.Fatalf("stopped after %+v: %v", cursor, err)
		}
		for _, t := range page.Transactions {
			for _, c := range t.Changes {
				fmt.Println(c.Op, c.Path, t.Author.Address)
			}
		}
		cursor = history.Cursor{Ensemble: page.Ensemble, Zxid: page.Through}
	}
}

// Read a znode as it was an hour ago.
func ExampleClient_At() {
	anHourAgo := func(ctx context.Context, h *history.Client, conn *client.Client, path string) ([]byte, error) {
		view, err := h.At(ctx, conn, change.Moment{Time: time.Now().Add(-time.Hour), IsTime: true})
		if err != nil {
			return nil, err
		}
		data, _, err := view.Get(ctx, path)
		return data, err
	}
	_ = anHourAgo
}

// Bring back what a deletion removed.
func ExampleClient_PlanUndo() {
	undo := func(ctx context.Context, h *history.Client, d history.Deletion) error {
		plan, err := h.PlanUndo(ctx, history.UndoOptions{Path: d.Path, To: change.Moment{Zxid: d.UndoTo}, Session: d.Author.Session})
		if err != nil {
			return err
		}
		for _, s := range plan.Skipped {
			fmt.Printf("skipping %s: %s\n", s.Path, s.Reason.Explain())
		}
		result, err := h.Apply(ctx, plan, history.ApplyOptions{RaiseLevel: true})
		fmt.Println(result.Done, "done,", len(result.Failed), "failed")
		return err
	}
	_ = undo
}

// Group the three deletes of a deleteall. The transactions usually come from Client.Pages.
func ExampleDeletions() {
	var deletions history.Deletions
	for i, path := range []string{"/app/a", "/app/b", "/app"} {
		deletions.Add(change.Transaction{
			Zxid: 0x11 + int64(i), Cause: change.CauseClient, Author: change.Author{Session: 7},
			Changes: []change.Change{{Op: change.OpDelete, Path: path}},
		})
	}
	for _, d := range deletions.List() {
		fmt.Printf("%s: %d znodes, undo --to %#x\n", d.Path, d.Count, d.UndoTo)
	}
	// Output: /app: 3 znodes, undo --to 0x10
}
