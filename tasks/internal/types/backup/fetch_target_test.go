package backup

import "time"

// minute returns a time of the day on which these tests record.
func minute(n int) time.Time { return time.Date(2026, 11, 22, 10, n, 0, 0, time.UTC) }
