package historywire

import (
	"time"

	"gopherwood/history/change"
)

// MaxWait is the longest that a server holds a request with Query.Wait.
const MaxWait = 50 * time.Second

// ClockSlack is how far a time may be ahead of this machine's clock without counting as the future.
const ClockSlack = time.Second

// MaxReviveBody bounds the JSON of a batch of revivals. JSON needs up to six bytes for one byte of text.
const MaxReviveBody = 6*change.MaxReviveBytes + 256*change.MaxRevivals

const (
	// maxPageBytes bounds the page that a client accepts. A page holds at least one transaction, however large.
	maxPageBytes = 1 << 30

	// maxAnswerBytes bounds all other answers.
	maxAnswerBytes = 4 << 20
)
