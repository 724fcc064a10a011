package access

// listNames is the size of a page while a tree is checked.
const listNames = 1000
