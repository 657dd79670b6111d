package fleet

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
)

// Cron is the times of a schedule, in a form that systemd and Temporal read alike.
type Cron struct {
	Zone  string // "" if it names none
	Times []CronTime
}

// CronTime is the times that match all of its fields. A field is * or a list with commas.
type CronTime struct{ Minute, Hour, Day, Month, Weekday string }

// ParseCron reads the five fields of a crontab, or a word such as @daily. CRON_TZ=ZONE may come before.
func ParseCron(text string) (*Cron, error) {
	fields, c := strings.Fields(text), &Cron{}
	if len(fields) > 0 && strings.Contains(fields[0], "TZ=") {
		_, c.Zone, _ = strings.Cut(fields[0], "=")
		if _, err := time.LoadLocation(c.Zone); err != nil {
			return nil, err
		}
		fields = fields[1:]
	}
	// For cron, either the day or the weekday is enough, unless one of these fields begins with *.
	either := false
	if len(fields) == 5 {
		either = !strings.ContainsAny(fields[2][:1]+fields[4][:1], "*?")
		fields[4] = replaceSunday(fields[4])
	}
	parsed, err := cron.ParseStandard(strings.Join(fields, " "))
	if err != nil {
		return nil, err
	}
	s, ok := parsed.(*cron.SpecSchedule)
	if !ok {
		return nil, errors.New("an interval is not a crontab schedule")
	}
	probe := *s
	if !either {
		probe.Dow |= starBit // the library then demands both
	}
	if probe.Next(time.Now()).IsZero() {
		return nil, errors.New("no date and time match it")
	}
	number := func(n int) string { return fmt.Sprintf("%02d", n) }
	t := CronTime{
		Minute: listBits(s.Minute, number), Hour: listBits(s.Hour, number), Day: listBits(s.Dom, number), Month: listBits(s.Month, number),
		Weekday: listBits(s.Dow, func(n int) string { return time.Weekday(n).String()[:3] }),
	}
	c.Times = []CronTime{t}
	if either {
		c.Times = append(c.Times, t)
		c.Times[0].Weekday, c.Times[1].Day = "*", "*"
	}
	return c, nil
}

// replaceSunday rewrites the weekdays for the library, whose week ends on Saturday. In a crontab,
// Sunday is 7 too.
func replaceSunday(field string) string {
	parts := strings.Split(strings.ToLower(field), ",")
	for i, part := range parts {
		days, stepText, hasStep := strings.Cut(part, "/")
		from, to, _ := strings.Cut(days, "-")
		first := max(slices.Index(strings.Fields("0 1 2 3 4 5 6 7"), from), slices.Index(strings.Fields("sun mon tue wed thu fri sat"), from))
		step, err := strconv.Atoi(stepText)
		if !hasStep {
			step, err = 1, nil
		}
		if first < 0 || err != nil || step < 1 || to != "7" && (to != "sun" || first == 0) && days != "7" {
			continue
		}
		var numbers []string
		for day := first; day <= 7; day += min(step, 8) {
			numbers = append(numbers, strconv.Itoa(day%7))
		}
		parts[i] = strings.Join(numbers, ",")
	}
	return strings.Join(parts, ",")
}

// starBit means * in a field of the library.
const starBit = 1 << 63

// listBits returns a field of CronTime. Bit n is set if the value n matches.
func listBits(bits uint64, name func(int) string) string {
	if bits&starBit != 0 {
		return "*"
	}
	var names []string
	for n := range 60 {
		if bits>>n&1 == 1 {
			names = append(names, name(n))
		}
	}
	return strings.Join(names, ",")
}

// Calendars returns the values of OnCalendar= for a timer of systemd.
func (c *Cron) Calendars() (values []string) {
	zone := c.Zone
	if zone == "Local" { // Go's name for the zone of the machine, which systemd takes without one
		zone = ""
	}
	for _, t := range c.Times {
		value := fmt.Sprintf("%s *-%s-%s %s:%s:00 %s", strings.TrimPrefix(t.Weekday, "*"), t.Month, t.Day, t.Hour, t.Minute, zone)
		values = append(values, strings.TrimSpace(value))
	}
	return values
}
