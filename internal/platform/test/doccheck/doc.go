// Package doccheck has only tests. They check the repository's Markdown pages against each other and against the source:
//
//   - Relative links and their anchors resolve, and so do paths of pages that source and configuration files cite.
//   - Shell examples parse. These are the blocks tagged sh, bash or shell, and the commands after a "$ " prompt in blocks
//     that are tagged console or not at all.
//   - Code spans in a table column headed "Message" occur in the program's strings. "…" stands for a variable part.
//   - docs/reference/http-api.md has exactly the HTTP routes that the admin ports serve.
package doccheck
