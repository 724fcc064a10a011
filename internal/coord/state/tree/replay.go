package tree

// Replay is Apply for a tree without clients: it also carries out what the command leaves to NextAsk or NextProposed, as a
// server does. It overwrites c and r.
func (t *Tree) Replay(env Env, c *Command, r *Result) {
	t.Apply(env, c, r)
	switch {
	case r.Leads:
		for t.NextAsk(&env, c, r) {
		}
	case r.Elects:
		for t.NextProposed(env, c, r) {
		}
	}
}
