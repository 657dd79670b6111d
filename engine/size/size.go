// Package size reads and writes amounts of bytes as people do: "8GiB", "100MiB". It must not know what is measured.
package size

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"
)

// Parse returns the number of bytes of a size such as "8GiB", "512MB", "1.5Gi" or "2147483648".
// Units with an i count by 1024, the others by 1000, as in Kubernetes.
func Parse(text string) (int64, error) {
	text = strings.TrimSpace(text)
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n >= 0 {
		return n, nil
	}
	n, err := humanize.ParseBytes(text)
	// A comma would be dropped, so that 1,5GiB would be 15 GiB.
	if err != nil || n > math.MaxInt64 || strings.Contains(text, ",") {
		return 0, fmt.Errorf("%q is not a size; write it like 8GiB, 100MiB or 2147483648", text)
	}
	return int64(n), nil
}

// Format returns a size with the unit that fits, such as "2.1 GiB".
func Format(bytes int64) string { return humanize.IBytes(uint64(max(bytes, 0))) }
