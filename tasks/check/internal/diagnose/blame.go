package diagnose

import (
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// Blame is the settings of a host that etcd's error at its last exit refers to.
type Blame struct {
	Host     *facts.Host
	Settings []facts.Item // none if the error refers to none
	mention  mention
}

// mention is how an error refers to a setting. The stronger evidence comes later.
type mention int

const (
	notMentioned mention = iota
	byWord               // "invalid auth options", of a setting auth-token that may be new
	byValue              // a path, an address or another value; the cause may lie in what that names
	byName               // "TLSConfig.CipherSuites"; only another value of the setting helps
)

// IsGuess reports whether the error has only a part of the names of the settings.
func (b Blame) IsGuess() bool { return b.mention == byWord }

// blameSettings compares the words of etcd's last error with the settings that the host has. It blames nothing once
// one of etcd's files has changed, because only another start can show whether that was the fix.
func (j *judge) blameSettings(h *facts.Host) Blame {
	b := Blame{Host: h}
	hasOtherCause := exitedOnData(h) || exitedOnMissingSnapshot(h) || exitedOnTakenPort(h)
	if !h.FailureIsCurrent || hasOtherCause {
		return b
	}
	for _, name := range slices.Sorted(maps.Keys(h.Setup)) {
		m := j.findMention(h, name)
		if m > b.mention {
			b.mention, b.Settings = m, nil
		}
		if m == b.mention && m != notMentioned {
			b.Settings = append(b.Settings, h.Setup[name])
		}
	}
	return b
}

// findMention leaves out the settings that say which member this is, and where its data is. etcd names their values in
// errors of all kinds, and they have checks of their own.
func (j *judge) findMention(h *facts.Host, name string) mention {
	flag, isFlag := strings.CutPrefix(name, "--")
	switch {
	case !isFlag, !etcdflags.IsKnown(flag), etcdflags.Membership(flag) != "":
		return notMentioned
	case hasName(h.Failure, flag):
		return byName
	case hasValue(h.Failure, h.Setup[name].Shown):
		return byValue
	case hasPartOfName(h, flag) && j.mayBeNew(h, name):
		return byWord
	}
	return notMentioned
}

// mayBeNew reports whether the setting's file has changed since etcd last worked, and no host that serves has that value.
func (j *judge) mayBeNew(h *facts.Host, name string) bool {
	item := h.Setup[name]
	good, serve := j.listGoodSetups(h)
	worksElsewhere := serve && slices.ContainsFunc(good, func(s facts.Setup) bool { return s[name].Value == item.Value })
	return slices.Contains(h.Journal.Untried, item.File) && !worksElsewhere
}

// pathText matches a path or a URL, whose parts are not words of the error.
var pathText = lazyregexp.New(`\S*/\S*`)

// hasName takes a name in any spelling. A name of one word, such as metrics, counts only as a flag.
func hasName(failure, flag string) bool {
	name := splitWords(strings.TrimPrefix(flag, "experimental-"))
	if len(name) == 1 {
		return hasToken(failure, "--"+flag)
	}
	return hasWords(failure, name)
}

// hasPartOfName reports whether the error has two words of the name in a row, or its first word. A word that the
// member's own addresses and directories have too, such as peer, does not count.
func hasPartOfName(h *facts.Host, flag string) bool {
	isCommon := func(word string) bool {
		return len(word) < 4 || slices.ContainsFunc(etcdflags.All(), func(other string) bool {
			return etcdflags.Membership(other) != "" && strings.HasPrefix(other+"-", word+"-")
		})
	}
	name := splitWords(strings.TrimPrefix(flag, "experimental-"))
	for i := 1; i < len(name); i++ {
		if hasWords(h.Failure, name[i-1:i+1]) {
			return true
		}
	}
	isSide := name[0] == "peer" || name[0] == "client"
	return hasWords(h.Failure, name[:1]) && !isSide && !isCommon(name[0])
}

// hasValue looks for each part of a value: an element of a list, the value of an option, the address in a URL. Numbers
// and short words are in errors by chance, so they count only in quotes.
func hasValue(failure, value string) bool {
	for part := range strings.SplitSeq(value, ",") {
		part = part[strings.LastIndexByte(part, '=')+1:]
		if _, address, isURL := strings.Cut(part, "://"); isURL {
			part = strings.TrimSuffix(address, "/")
		}
		isDistinct := len(part) >= 6 && strings.ContainsAny(part, "/:_")
		isQuoted := part != "" && strings.Contains(failure, `"`+part+`"`)
		if isQuoted || (isDistinct && hasToken(failure, part)) {
			return true
		}
	}
	return false
}

// hasToken reports whether the text has the token, and not only as a part of a longer path, address or name.
func hasToken(text, token string) bool {
	fields := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" \"'(),;=", r) })
	return slices.ContainsFunc(fields, func(field string) bool {
		field = strings.TrimRight(field, ".:")
		return field == token || strings.HasSuffix(field, "://"+token)
	})
}

func hasWords(text string, words []string) bool {
	all := splitWords(pathText.ReplaceAllString(text, " path "))
	return strings.Contains(" "+strings.Join(all, " ")+" ", " "+strings.Join(words, " ")+" ")
}

// wordStart matches where a word begins inside a name such as CipherSuites.
var wordStart = lazyregexp.New(`([a-z0-9])([A-Z])`)

// splitWords returns the words in lower case and without a plural s, so that CipherSuites, cipher-suites,
// ETCD_CIPHER_SUITES and "cipher suite" agree.
func splitWords(text string) []string {
	text = strings.ToLower(wordStart.ReplaceAllString(text, "$1 $2"))
	words := strings.FieldsFunc(text, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	return lists.Map(words, func(word string) string { return strings.TrimSuffix(word, "s") })
}

// adviseBlamed puts the settings that etcd has failed on before the start of these hosts. The start stays a remedy,
// because the fix may be one that changes none of etcd's files, such as a new directory for its log.
func (j *judge) adviseBlamed(f *Finding, hosts ...string) {
	if f.Need != "" && f.Need != NeedSettings {
		return
	}
	for _, host := range hosts {
		b := j.blameSettings(j.Host(host))
		if b.mention == notMentioned {
			continue
		}
		f.Cure = Cure{Kind: CorrectThenStart, Blames: append(f.Cure.Blames, b)}
		f.require(NeedSettings, lists.AppendNew(f.Hosts, host)...)
	}
}

// blamesSettings reports whether the cure names settings that are certain to be the cause.
func (c Cure) blamesSettings() bool {
	return slices.ContainsFunc(c.Blames, func(b Blame) bool { return !b.IsGuess() })
}
