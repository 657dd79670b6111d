package page

import (
	"regexp"
	"testing"

	"github.com/etcdplay/etcdplay/engine/storedtest"
)

func TestStoredReports(t *testing.T) {
	storedtest.EachFile(t, "report.html", func(t *testing.T, content []byte) {
		data := regexp.MustCompile(`id="data">(.*)</script>`).FindSubmatch(content)
		if data == nil {
			t.Fatal("the report has no data")
		}
		storedtest.OpensWhole[Data](t, data[1])
	})
}
