package eval

import (
	"net"
	"net/url"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"

	"github.com/etcdplay/etcdplay/engine/input"
)

func netFunctions() []Function {
	return []Function{
		{
			Name: "hostport", Group: "net", Signature: "hostport(url string) string",
			Doc:     "Host and port of a URL, separated by a colon. The URL must contain a port.",
			Example: `hostport("https://10.240.0.1:2379")`, Yields: `"10.240.0.1:2379"`, Impl: bounded(hostPort(), nil),
		},
		{
			Name: "url_scheme", Group: "net", Signature: "url_scheme(url string) string",
			Doc:     "The scheme of a URL, in lower case.",
			Example: `url_scheme("https://10.240.0.1:2379")`, Yields: `"https"`, Impl: bounded(urlScheme(), nil),
		},
		{
			Name: "url_host", Group: "net", Signature: "url_host(url string) string",
			Doc:     "The name or the address in a URL, without port and brackets.",
			Example: `url_host("https://[fd00::1]:2379")`, Yields: `"fd00::1"`, Impl: bounded(urlHost(), nil),
		},
		{
			Name: "urlencode", Group: "net", Signature: "urlencode(text string) string",
			Doc:     "The text escaped for a URL, as one element of its path or as a name or value of its query.",
			Example: `urlencode("a b/c&d+e")`, Yields: `"a%20b%2Fc%26d%2Be"`, Impl: bounded(urlEncode(), nil),
		},
		{
			Name: "url_with_port", Group: "net", Signature: "url_with_port(url string, port number) string",
			Doc:     "The URL with this port, in place of the one that it may have.",
			Example: `url_with_port("https://[fd00::1]:2379", 23790)`, Yields: `"https://[fd00::1]:23790"`, Impl: bounded(urlWithPort(), nil),
		},
	}
}

func hostPort() function.Function {
	return urlFunction(func(u *url.URL, args []cty.Value) (cty.Value, error) {
		if u.Port() == "" {
			return cty.NilVal, function.NewArgErrorf(0, "%s has no port", quote(args[0].AsString()))
		}
		return cty.StringVal(net.JoinHostPort(u.Hostname(), u.Port())), nil
	})
}

func urlScheme() function.Function {
	return urlFunction(func(u *url.URL, args []cty.Value) (cty.Value, error) {
		return cty.StringVal(u.Scheme), nil
	})
}

func urlHost() function.Function {
	return urlFunction(func(u *url.URL, _ []cty.Value) (cty.Value, error) { return cty.StringVal(u.Hostname()), nil })
}

func urlEncode() function.Function {
	return pureFunction(cty.String, func(args []cty.Value) (cty.Value, error) {
		escaped := url.QueryEscape(input.Restore(args[0].AsString()))
		return cty.StringVal(strings.ReplaceAll(escaped, "+", "%20")), nil // only a query has + for a space
	}, param("text", cty.String))
}

func urlWithPort() function.Function {
	return urlFunction(func(u *url.URL, args []cty.Value) (cty.Value, error) {
		port, _ := args[1].AsBigFloat().Int64()
		if !args[1].AsBigFloat().IsInt() || port < 0 || port > 65535 {
			return cty.NilVal, function.NewArgErrorf(1, "a port is a whole number from 0 to 65535")
		}
		u.Host = net.JoinHostPort(u.Hostname(), strconv.FormatInt(port, 10))
		return cty.StringVal(u.String()), nil
	}, param("port", cty.Number))
}

// urlFunction returns a function that yields a string, and whose first parameter is a URL.
func urlFunction(impl func(u *url.URL, args []cty.Value) (cty.Value, error), more ...function.Parameter) function.Function {
	return pureFunction(cty.String, func(args []cty.Value) (cty.Value, error) {
		u, err := url.Parse(args[0].AsString())
		if err != nil || u.Scheme == "" || u.Hostname() == "" {
			return cty.NilVal, function.NewArgError(0, inputErrorf("%s is not a URL with a scheme and a host", quote(args[0].AsString())))
		}
		return impl(u, args)
	}, append([]function.Parameter{param("url", cty.String)}, more...)...)
}
