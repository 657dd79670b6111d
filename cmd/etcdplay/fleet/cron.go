package fleet

import (
	"errors"
	"fmt"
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
	if len(fields) == 5 && !strings.Contains(fields[4], "/") { // Sunday is 7 too
		fields[4] = strings.NewReplacer("-7", "-6,0", "7", "0").Replace(fields[4])
	}
	parsed, err := cron.ParseStandard(strings.Join(fields, " "))
	if err != nil {
		return nil, err
	}
	s, ok := parsed.(*cron.SpecSchedule)
	if !ok || s.Next(time.Now()).IsZero() {
		return nil, errors.New("no date and time match it")
	}
	number := func(n int) string { return fmt.Sprintf("%02d", n) }
	t := CronTime{
		Minute: listBits(s.Minute, number), Hour: listBits(s.Hour, number), Day: listBits(s.Dom, number), Month: listBits(s.Month, number),
		Weekday: listBits(s.Dow, func(n int) string { return time.Weekday(n).String()[:3] }),
	}
	c.Times = []CronTime{t}
	if t.Day != "*" && t.Weekday != "*" { // for cron, one of the two is enough
		c.Times = append(c.Times, t)
		c.Times[0].Weekday, c.Times[1].Day = "*", "*"
	}
	return c, nil
}

// listBits returns a field of CronTime. Bit n is set if the value n matches; the highest bit means *.
func listBits(bits uint64, name func(int) string) string {
	if bits>>63 == 1 {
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
	for _, t := range c.Times {
		value := fmt.Sprintf("%s *-%s-%s %s:%s:00 %s", strings.TrimPrefix(t.Weekday, "*"), t.Month, t.Day, t.Hour, t.Minute, c.Zone)
		values = append(values, strings.TrimSpace(value))
	}
	return values
}
