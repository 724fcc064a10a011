package masters

// ErrOldClient is errOldClient.
var ErrOldClient = errOldClient
