package console

import "time"

const (
	// rowsShown is how many rows a table has, and childrenShown how many children a page of the tree.
	rowsShown     = 200
	childrenShown = 1000
	// talkersShown is how many of those are shown who ask most, and of slow requests.
	talkersShown = 8
	// electionsShown is how many leader changes are listed below the graphs. All are marked in them.
	electionsShown = 3

	// dataShown is how much of a node's data a page has; the rest can be downloaded. previewBytes is how much a list
	// shows.
	dataShown    = 256 << 10
	previewBytes = 120

	// changesShown bounds the changes on a history page, and diffBytesShown their diffs. One diff has at most diffLinesShown
	// lines of lineBytesShown, or hexBytesShown of a binary value.
	changesShown   = 50
	diffBytesShown = 512 << 10
	diffLinesShown = 200
	lineBytesShown = 2000
	hexBytesShown  = 256
	// maxIndentWork bounds the size of a JSON value times its depth, and so that of its indented form.
	maxIndentWork = 4 << 20

	// deletionsShown bounds the rows of the page of deletions. minSiblings or more deletions under one parent, with less than
	// siblingPause between them, are one row.
	deletionsShown = 100
	minSiblings    = 5
	siblingPause   = time.Minute
	// maxDeletesBytes bounds the memory of the deletes that are grouped for it: each has its path and deleteOverhead.
	maxDeletesBytes = 32 << 20
	deleteOverhead  = 176

	// lookbackTime bounds the search for one page of history, and maxLookbacks the searches at a time. firstSpan is how many
	// zxids the first read covers.
	lookbackTime = 3 * time.Second
	maxLookbacks = 2
	firstSpan    = 1024

	// maxForm bounds the body of a request, but for the data that one may bring for a node. maxWrites is how many of
	// those are taken at a time, and writeTimeout how long a change may take: there may be an election.
	maxForm      = 64 << 10
	maxWrites    = 4
	writeTimeout = 15 * time.Second
	// deleteTime is how long one request deletes a subtree: less than proxies and browsers wait. Up to surveyTime of it goes
	// to looking for unreadable nodes first.
	deleteTime = 10 * time.Second
	surveyTime = 3 * time.Second
	// frameRest is what else is in a client's request that sets data or makes a node.
	frameRest = 128

	// maxWatched bounds the watches of one session that are looked at.
	maxWatched = 100_000

	// maxLogins bounds who is logged in at a time; loginIdle is how long one stays so without a request.
	maxLogins = 1000
	loginIdle = 8 * time.Hour
	// loginPause is what a wrong password costs, and maxGuesses how many wait for that at a time.
	loginPause = time.Second
	maxGuesses = 16

	// liveRest is after how long an expensive page is rendered again although it seems unchanged.
	liveRest = time.Minute
	// maxLive bounds the streams.
	maxLive = 200

	// askEvery is how old the other members' answers may be before they are asked again, askTimeout how long one may
	// take, and askPatience how long pages wait for it.
	askEvery    = 2 * time.Second
	askTimeout  = 4 * time.Second
	askPatience = 500 * time.Millisecond
	// answerAge is how long an answer is shown, and rateSpan how far apart two may be to yield a rate.
	answerAge = askEvery + askTimeout
	rateSpan  = time.Minute
)
