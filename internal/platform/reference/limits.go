package reference

const (
	// HelpColumns is the width of the help, unless the terminal is narrower.
	HelpColumns = 80
	// minHelpColumns is the least width that the help is fitted to.
	minHelpColumns = 50
	// maxTermColumns bounds the left column of a list. A longer term gets a line of its own.
	maxTermColumns = 28
)
