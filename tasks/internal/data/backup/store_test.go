package backup

const testRun = "20261122T095500Z-7f3a"

func sumText(text []byte) Sum {
	c := NewCounter()
	_, _ = c.Write(text)
	return c.Sum()
}
