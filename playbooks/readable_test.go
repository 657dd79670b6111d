package playbooks_test

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/playbooks"
)

const (
	maxLine  = 130 // characters
	maxParts = 50  // references, values, calls and operators in one expression
)

// book is a parsed shipped playbook or fragment.
type book struct {
	name string
	src  []byte
	body *hclsyntax.Body
}

func shipped(t *testing.T) []book {
	t.Helper()
	var files []string
	err := fs.WalkDir(playbooks.FS, ".", func(name string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(name, ".hcl") {
			files = append(files, name)
		}
		return err
	})
	if err != nil || len(files) == 0 {
		t.Fatalf("playbooks: %v, %v", files, err)
	}
	var books []book
	for _, name := range files {
		src, err := playbooks.FS.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		file, found := hclsyntax.ParseConfig(src, name, hcl.InitialPos)
		if found.HasErrors() {
			t.Fatal(found)
		}
		books = append(books, book{strings.TrimSuffix(name, ".hcl"), src, file.Body.(*hclsyntax.Body)})
	}
	return books
}

func shippedByName(t *testing.T) map[string]book {
	t.Helper()
	books := map[string]book{}
	for _, b := range shipped(t) {
		books[b.name] = b
	}
	return books
}

// each calls visit for each node of the type T in root.
func each[T hclsyntax.Node](root hclsyntax.Node, visit func(T)) {
	_ = hclsyntax.VisitAll(root, func(n hclsyntax.Node) hcl.Diagnostics {
		if n, ok := n.(T); ok {
			visit(n)
		}
		return nil // visit reports by itself
	})
}

func (b book) text(x hclsyntax.Node) string { return string(x.Range().SliceBytes(b.src)) }

// unbreakable matches what has to stay on its line: a sentence is written in one piece, so that it can be
// searched for, and a line break in a heredoc would change its text.
var unbreakable = regexp.MustCompile(`(?m)^.*".*[a-z]{2}[,.:;]? [a-z]{2}.*".*$|<<-EOT\n(?s:.*?)\n *EOT$`)

func TestLinesAreShort(t *testing.T) {
	for _, b := range shipped(t) {
		for line := range strings.SplitSeq(unbreakable.ReplaceAllString(string(b.src), ""), "\n") {
			if n := len([]rune(line)); n > maxLine {
				t.Errorf("%s: a line has %d characters, want at most %d:\n%s", b.name, n, maxLine, line)
			}
		}
	}
}

// TestExpressionsAreShort counts the entries of an object one by one, since they have names.
func TestExpressionsAreShort(t *testing.T) {
	for _, b := range shipped(t) {
		var check func(hclsyntax.Expression)
		check = func(x hclsyntax.Expression) {
			if object, ok := x.(*hclsyntax.ObjectConsExpr); ok {
				for _, item := range object.Items {
					check(item.ValueExpr)
				}
				return
			}
			parts := 0
			each(x, func(part hclsyntax.Expression) {
				switch part.(type) {
				case *hclsyntax.TemplateExpr, *hclsyntax.ParenthesesExpr:
				default:
					parts++
				}
			})
			if parts > maxParts {
				t.Errorf("%s: the expression has %d parts, want at most %d: name some of them in locals", x.Range(), parts, maxParts)
			}
		}
		each(b.body, func(a *hclsyntax.Attribute) { check(a.Expr) })
	}
}

// TestNoTextIsCutByHand holds that paths, URLs and versions are left to dirname, url_with_port
// and version_minor.
func TestNoTextIsCutByHand(t *testing.T) {
	allowed := []string{
		// No function knows HOST:PATH, or the ID of a run.
		`regex("^[^:]+:/(.*/)?([^/]*[0-9]{8}T[0-9]{6}Z-[0-9a-f]{4}[^/]*|\\.etcdplay-[^/]+\\.tmp)$", o)`,
		`regex("^([^:]+):(.*)$", o)`,
		// Only counts the numbers of a version that version_minor has accepted.
		`split(".", var.to)`,
	}
	for _, b := range shipped(t) {
		each(b.body, func(call *hclsyntax.FunctionCallExpr) {
			if slices.Contains([]string{"regex", "regexall", "split"}, call.Name) && !slices.Contains(allowed, b.text(call)) {
				t.Errorf("%s: %s: use a function that is made for this, or add one", call.Range(), b.text(call))
			}
		})
	}
}

func TestNoSentenceIsJoined(t *testing.T) {
	for _, b := range shipped(t) {
		each(b.body, func(call *hclsyntax.FunctionCallExpr) {
			if call.Name != "join" {
				return
			}
			if _, isWrittenOut := call.Args[1].(*hclsyntax.TupleConsExpr); isWrittenOut {
				t.Errorf("%s: write the text in one piece", call.Range())
			}
		})
	}
}

// TestNoBlockIsCopied finds what belongs into a fragment. A short step of a procedure stays in its playbook.
func TestNoBlockIsCopied(t *testing.T) {
	const mostLines = 7
	first := map[string]string{}
	for _, b := range shipped(t) {
		each(b.body, func(block *hclsyntax.Block) {
			if len(block.Labels) == 0 || strings.Count(b.text(block), "\n") < mostLines {
				return
			}
			text := strings.Join(strings.Fields(b.text(block)), " ")
			if other, has := first[text]; has {
				t.Errorf("%s: %s has the same block; move it into a fragment", block.DefRange(), other)
			}
			first[text] = b.name
		})
	}
}

// TestProceduresBeginWithTheirSteps holds the playbooks of the CoreOS guide, which sites read and copy.
func TestProceduresBeginWithTheirSteps(t *testing.T) {
	for _, name := range []string{"replace-member", "scale", "join-member", "restore-v3", "force-new-cluster-v2"} {
		src, err := playbooks.FS.ReadFile(name + ".hcl")
		if err != nil || src[0] != '#' {
			t.Errorf("%s does not begin with a comment that lists its steps: %v", name, err)
		}
	}
}

// The script own-replace tries the file, and TestDocs the page.
func TestOwnReplacementIsThatOfTheDocs(t *testing.T) {
	own, err := os.ReadFile("site-example/my-replace.hcl")
	page, _ := os.ReadFile("../docs/playbooks.md") // without it, the test fails too
	if err != nil || !strings.Contains(string(page), string(own)) {
		t.Errorf("docs/playbooks.md does not have site-example/my-replace.hcl: %v", err)
	}
}
