package inventory

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

func notifyFields() []field {
	return []field{
		{name: "url", ty: cty.String, kind: engine.URL, secret: "this is not an http or https URL. Write for example \"https://example.com/notifications\".", def: "none", doc: "The URL that notifications are sent to. Exactly one of url, url_env and url_file is required. " +
			"If the URL contains a secret, as a Slack webhook URL does, use url_env or url_file."},
		{name: "url_env", ty: cty.String, check: checkEnvName, secret: "this is not the name of an environment variable. Write the name of the variable that contains the URL.", def: "none", doc: "The environment variable that contains the URL."},
		{name: "url_file", ty: cty.String, check: checkLocalPath, def: "none", doc: "The file that contains the URL."},
		{name: "on", ty: cty.List(cty.String), enum: []string{"failure", "question", "unknown", "end"}, def: `["failure", "question", "unknown"]`, doc: "What to send a notification about: a run that has failed or was interrupted, a question during a run that waits for the operator, a run that ended without knowing whether its last change took effect, and a run that succeeded."},
		{name: "template", ty: cty.String, check: checkTemplate, def: "json", doc: "What is sent: json for the event as --json prints it, slack for a Slack message, or the path of a file with a Go template (text/template)."},
	}
}

func (r *reader) readNotify(b *hclsyntax.Block) {
	place := placeOf(b)
	name, ok := r.readName(b)
	if !ok {
		return
	}
	o := r.readBlock(b, place, notifyFields())
	n := engine.Notice{
		Name: name, URL: o.stringOr("url", ""), URLEnv: o.stringOr("url_env", ""), URLFile: r.localPath(o, "url_file"),
		On: o.stringList("on"), Template: o.stringOr("template", "json"), Range: *diag.Range(headerRangeOf(b)),
	}
	if n.Template != "json" && n.Template != "slack" {
		n.Template = resolvePath(r.dir, n.Template)
	}
	switch {
	case n.On == nil:
		n.On = []string{"failure", "question", "unknown"}
	case len(n.On) == 0:
		r.add(diag.UnsuitableValue, "Unsuitable value", o.ranges["on"], place, `Argument "on": the list is empty, so no notification would be sent. Remove the argument, or the block.`)
	}
	written := 0
	for _, argument := range []string{"url", "url_env", "url_file"} {
		if _, ok := o.ranges[argument]; ok {
			written++
		}
	}
	if written != 1 {
		r.addHidden(diag.BadNotice, "Not exactly one URL", o.headerRange(), place, `Say where the notifications are sent: write one of url = "URL", url_env = "NAME" and url_file = "PATH".`)
	}
	r.notices = append(r.notices, n)
}

func checkTemplate(s string) string {
	known := []string{"json", "slack"}
	if similar := diag.DidYouMean(s, known); similar != "" && !slices.Contains(known, s) && !strings.ContainsAny(s, "./") {
		return "there is no template " + quoted(s) + "." + similar + ` A template of your own is a path, such as "./` + s + `".`
	}
	return checkLocalPath(s)
}
