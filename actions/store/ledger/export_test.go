package ledger

var ReleasedKey = releasedKey
