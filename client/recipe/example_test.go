package recipe_test

import (
	"context"
	"fmt"

	"gopherwood/client"
	"gopherwood/client/recipe"
	"gopherwood/internal/coord/fakezk"
)

func Example() {
	s := fakezk.New() // in a program: the servers' addresses alone
	defer s.Close()
	ctx := context.Background()
	c, err := client.Connect(ctx, "zk1:2181,zk2:2181,zk3:2181", client.Options{Dial: s.Dial})
	if err != nil {
		panic(err)
	}
	defer c.Close()

	lock := recipe.Lock{Client: c, Path: "/locks/billing"}
	held, err := lock.Acquire(ctx)
	if err != nil {
		panic(err)
	}
	defer held.Release()
	for _, customer := range []string{"anna", "bob"} {
		if held.Context().Err() != nil { // somebody else may have it by now
			return
		}
		fmt.Println("billing", customer)
	}
	// Output:
	// billing anna
	// billing bob
}
