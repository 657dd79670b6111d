package timers

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
)

// WarnOfSkipped returns a warning if a change to summer time within a year from now leaves out one of the
// times. calendars are values of OnCalendar= in their normalized form, and zone is for those that name none.
// What runs every hour loses nothing.
func WarnOfSkipped(calendars []string, zone *time.Location, now time.Time) engine.Diagnostics {
	for _, calendar := range calendars {
		if at, ok := findSkipped(calendar, zone, now); ok {
			return engine.Diagnostics{{Severity: engine.Warning, Summary: "One run will be skipped", Detail: fmt.Sprintf(
				"%s does not exist on %s, when the clocks change to summer time. Choose another time, such as 04:00, or name the zone UTC.",
				at.Format("15:04"), at.Format(time.DateOnly))}}
		}
	}
	return nil
}

// findSkipped returns what a clock would have shown, as a time in UTC.
func findSkipped(calendar string, zone *time.Location, now time.Time) (time.Time, bool) {
	words, weekdays := strings.Fields(calendar), "*"
	if len(words) > 0 && !strings.Contains(words[0], "-") {
		weekdays = strings.NewReplacer("Mon", "1", "Tue", "2", "Wed", "3", "Thu", "4", "Fri", "5", "Sat", "6", "Sun", "7").Replace(words[0])
		words = words[1:]
	}
	if len(words) == 3 {
		zone, _ = time.LoadLocation(words[2]) // nil if this machine does not know it
	}
	if len(words) < 2 || zone == nil {
		return time.Time{}, false
	}
	date, clock := strings.Split(words[0], "-"), strings.Split(words[1], ":")
	if len(date) != 3 || len(clock) != 3 || clock[0] == "*" {
		return time.Time{}, false
	}
	for t := now.In(zone); ; {
		_, before := t.Zone()
		if _, t = t.ZoneBounds(); t.IsZero() || t.After(now.AddDate(1, 0, 0)) {
			return time.Time{}, false
		}
		_, after := t.Zone()
		for offset := before; offset < after; offset += 60 {
			at := t.UTC().Add(time.Duration(offset) * time.Second)
			if matches(weekdays, (int(at.Weekday())+6)%7+1) && matches(date[0], at.Year()) && matches(date[1], int(at.Month())) &&
				matches(date[2], at.Day()) && matches(clock[0], at.Hour()) && matches(clock[1], at.Minute()) {
				return at, true
			}
		}
	}
}

// matches reports whether a field has the number. A field is *, or a list of 2, 2..6, 2/3 and 2..6/2.
func matches(field string, n int) bool {
	return field == "*" || slices.ContainsFunc(strings.Split(field, ","), func(part string) bool {
		span, stepText, hasStep := strings.Cut(part, "/")
		fromText, toText, hasEnd := strings.Cut(span, "..")
		from, err := strconv.Atoi(fromText)
		to, _ := strconv.Atoi(toText)     // 0 without hasEnd
		step, _ := strconv.Atoi(stepText) // 0 without hasStep
		return err == nil && (n == from || n > from && (n <= to || hasStep && !hasEnd) && (n-from)%max(step, 1) == 0)
	})
}
