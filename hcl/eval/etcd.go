package eval

import (
	"errors"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"

	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

func etcdFunctions() []Function {
	return []Function{
		{
			Name: "etcd::initial_cluster", Group: "etcd::", Signature: "etcd::initial_cluster(members list of members or hosts) string",
			Doc:     "The value of --initial-cluster for these members, or for the members configured on these hosts: name=URL pairs separated by commas, in alphabetical order.",
			Example: `etcd::initial_cluster([{ name = "b", peer_urls = ["http://b:2380"] }, { name = "a", peer_urls = ["http://a:2380"] }])`,
			Yields:  `"a=http://a:2380,b=http://b:2380"`, Impl: bounded(initialCluster(), nil),
		},
		{
			Name: "etcd::quorum", Group: "etcd::", Signature: "etcd::quorum(voters number) number",
			Doc:     "How many members must agree in a cluster with this number of voting members.",
			Example: `etcd::quorum(4)`, Yields: `3`, Impl: bounded(votersFunction(func(n int64) int64 { return n/2 + 1 }), nil),
		},
		{
			Name: "etcd::tolerance", Group: "etcd::", Signature: "etcd::tolerance(voters number) number",
			Doc:     "How many members can fail in a cluster with this number of voting members.",
			Example: `etcd::tolerance(5)`, Yields: `2`, Impl: bounded(votersFunction(func(n int64) int64 { return (n - 1) / 2 }), nil),
		},
		{
			Name: "etcd::why_not_join", Group: "etcd::", Signature: "etcd::why_not_join(version string, others list(string)) string",
			Doc: "The reason why a new member with this etcd version could not join members that run the other versions, worded to follow \"HOST has\". The result is empty if the member could join, or if the versions are not known. " +
				"A new member needs the lowest minor version of the others, or the next minor version.",
			Example: `etcd::why_not_join("3.6.16", ["3.5.35", "3.6.16"])`, Yields: `""`, Impl: bounded(whyNotJoin(), nil),
		},
		{
			Name: "etcd::why_less_secure", Group: "etcd::", Signature: "etcd::why_less_secure(new list(host), members list of members, hosts map(host)) string",
			Doc: "Says what to fix if a member on one of the new hosts would use http, for peers or for clients, while the existing members use only https. " +
				"Otherwise the result is empty. members is the member list. hosts, which is usually host, provides the listen URLs of the members.",
			Example: `etcd::why_less_secure([], [{ peer_urls = ["https://a:2380"], client_urls = [] }], {})`, Yields: `""`, Impl: bounded(whyLessSecure(), nil),
		},
		{
			Name: "etcd::member_for", Group: "etcd::", Signature: "etcd::member_for(members list of members, host) member",
			Doc:     "The member that has one of the peer URLs of the host, with http or https, or null if there is none.",
			Example: `etcd::member_for([{ id = "1f", peer_urls = ["http://a:2380"] }], { peer_urls = ["http://a:2380"] }).id`,
			Yields:  `"1f"`, Impl: bounded(memberFor(), nil),
		},
		{
			Name: "etcd::member_named", Group: "etcd::", Signature: "etcd::member_named(members list of members, name string) member",
			Doc:     "The member with this name, or null if there is none. A replaced member and its successor can have the same name; use etcd::member_for to tell them apart.",
			Example: `etcd::member_named([{ id = "1f", name = "a" }], "a").id`, Yields: `"1f"`, Impl: bounded(memberNamed(), nil),
		},
		{
			Name: "etcd::leader_last", Group: "etcd::", Signature: "etcd::leader_last(hosts list(host), health object) list(host)",
			Doc:     "The hosts in the order in which to take them down: those without a voter first, the leader's last, and otherwise as given. health is the results of a task of type etcd_health.",
			Example: `etcd::leader_last([{ name = "a" }, { name = "b" }], { leader_id = "1f", members = [{ id = "1f", host = "a", learner = false }] })[*].name`,
			Yields:  `["b", "a"]`, Impl: bounded(leaderLast(), nil),
		},
		{
			Name: "etcd::member_id", Group: "etcd::", Signature: "etcd::member_id(id string or number) string",
			Doc:     "The member ID in lower-case hex without leading zeros. A string is read as hex; a number, as in the JSON of etcdctl, is converted to hex.",
			Example: `etcd::member_id(1588000058001375783)`, Yields: `"1609b5a3a078c227"`, Impl: bounded(memberID(), nil),
		},
		{
			Name: "etcd::parse_member_add", Group: "etcd::", Signature: "etcd::parse_member_add(text string) object",
			Doc:     "Parses the output of etcdctl member add. The object has the results of etcd_member_add: id, name, initial_cluster, initial_cluster_state and initial_advertise_peer_urls. A value that is not in the output is null.",
			Example: `etcd::parse_member_add("Added member named a with ID 4fb77509779cac99 to cluster\n\nETCD_NAME=\"a\"\n").id`,
			Yields:  `"4fb77509779cac99"`, Impl: bounded(parseMemberAdd(), nil),
		},
		{
			Name: "etcd::tls_flags", Group: "etcd::", Signature: "etcd::tls_flags(server_tls object) map(string)",
			Doc:     "The TLS flags of an etcd member as a map, by their names without the leading dashes. server_tls is an object such as host.member.server_tls; if it is null, the map is empty.",
			Example: `etcd::tls_flags({ cert_file = "/etc/ssl/etcd/a.pem", key_file = "/etc/ssl/etcd/a-key.pem" })`,
			Yields:  `{ cert-file = "/etc/ssl/etcd/a.pem", key-file = "/etc/ssl/etcd/a-key.pem" }`, Impl: bounded(tlsFlags(), nil),
		},
		{
			Name: "etcd::upgrade_path", Group: "etcd::", Signature: "etcd::upgrade_path(running list(string), to string, via list(string)) list(string)",
			Doc: "The etcd versions through which a cluster is upgraded to the target version, in order: the intermediate minor versions, and before each step a patch version from which that step is safe. " +
				"The last element is the target version; the list is empty if all members already run it. running has the version of each member. " +
				"to can also be a minor version such as \"3.7\", which means its newest known patch version. " +
				"via lists intermediate versions to use instead of the newest known ones.",
			Example: `etcd::upgrade_path(["3.5.9", "3.5.9"], "3.7.1", ["3.5.33", "3.6.14"])`,
			Yields:  `["3.5.33", "3.6.14", "3.7.1"]`, Impl: bounded(upgradePath(), nil),
		},
	}
}

func votersFunction(f func(int64) int64) function.Function {
	return pureFunction(cty.Number, func(args []cty.Value) (cty.Value, error) {
		n, acc := args[0].AsBigFloat().Int64()
		if acc != big.Exact || n < 1 || n > 1000 {
			return cty.NilVal, function.NewArgErrorf(0, "the number of voters must be a whole number from 1 to 1000, and this is %s", diag.Value(args[0], ""))
		}
		return cty.NumberIntVal(f(n)), nil
	}, param("voters", cty.Number))
}

// The functions below take any object with a name and peer URLs as a member: an
// element of etcd_members, a host (by its member), or an object written in
// place.

// peerURLsOf returns the peer URLs of a member or a host. ok is false if they
// are not known yet.
func peerURLsOf(v cty.Value) (urls []string, ok bool, err error) {
	if !v.IsKnown() {
		return nil, false, nil
	}
	if v.IsNull() {
		return nil, false, inputError("a member or a host is needed, and this is null")
	}
	list, err := peerURLsValue(v)
	if err != nil || !list.IsWhollyKnown() {
		return nil, false, err
	}
	if list.IsNull() || !list.CanIterateElements() {
		return nil, false, inputError("peer_urls must be a list of strings")
	}
	for _, u := range list.Elements() {
		if u.IsNull() || u.Type() != cty.String {
			return nil, false, inputError("peer_urls must be a list of strings")
		}
		urls = append(urls, strings.TrimSuffix(u.AsString(), "/"))
	}
	return urls, true, nil
}

func peerURLsValue(v cty.Value) (cty.Value, error) {
	ty := v.Type()
	if ty.IsObjectType() && ty.HasAttribute("member") {
		if v = v.GetAttr("member"); !v.IsKnown() {
			return v, nil
		}
		if v.IsNull() {
			return cty.NilVal, inputError("this host has no member")
		}
		ty = v.Type()
	}
	if !ty.IsObjectType() || !ty.HasAttribute("peer_urls") {
		return cty.NilVal, inputErrorf("a member or a host is needed, and this is %s without peer_urls", TypeName(ty))
	}
	return v.GetAttr("peer_urls"), nil
}

// memberNameOf returns the name of the member v or, if v is a host, of the
// member that runs on it. ok is false if it is not known yet.
func memberNameOf(v cty.Value) (name string, ok bool, err error) {
	if !v.IsKnown() {
		return "", false, nil
	}
	if v.IsNull() {
		return "", false, inputError("a member is needed, and this is null")
	}
	ty := v.Type()
	if ty.IsObjectType() && ty.HasAttribute("member") {
		if v = v.GetAttr("member"); !v.IsKnown() {
			return "", false, nil
		}
		if v.IsNull() {
			return "", false, inputError("this host has no member")
		}
		ty = v.Type()
	}
	if !ty.IsObjectType() || !ty.HasAttribute("name") {
		return "", false, inputErrorf("a member or a host is needed, and this is %s without a name", TypeName(ty))
	}
	n := v.GetAttr("name")
	switch {
	case n.Type() != cty.String && n.Type() != cty.DynamicPseudoType:
		return "", false, inputError("the name of a member must be a string")
	case !n.IsKnown():
		return "", false, nil
	case n.IsNull():
		return "", true, nil
	}
	return n.AsString(), true, nil
}

// membersOf returns the elements of a list, set or tuple. ok is false if it is
// not known yet how many there are.
func membersOf(v cty.Value) (list []cty.Value, ok bool, err error) {
	if !isSequence(v.Type()) {
		return nil, false, function.NewArgErrorf(0, "a list of members or hosts is needed, and this is %s", TypeName(v.Type()))
	}
	if !v.IsKnown() || !v.CanIterateElements() {
		return nil, false, nil
	}
	return v.AsValueSlice(), true, nil
}

func isSequence(ty cty.Type) bool {
	return ty == cty.DynamicPseudoType || ty.IsListType() || ty.IsSetType() || ty.IsTupleType()
}

func initialCluster() function.Function {
	return function.New(&function.Spec{
		Params:       []function.Parameter{anyParam("members")},
		Type:         function.StaticReturnType(cty.String),
		RefineResult: notNull,
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			members, ok, err := membersOf(args[0])
			if err != nil || !ok {
				return cty.UnknownVal(cty.String), err
			}
			var pairs []string
			known := true
			for _, m := range members {
				name, haveName, err := memberNameOf(m)
				if err != nil {
					return cty.NilVal, function.NewArgError(0, err)
				}
				urls, haveURLs, err := peerURLsOf(m)
				if err != nil {
					return cty.NilVal, function.NewArgError(0, err)
				}
				if !haveName || !haveURLs {
					known = false
					continue
				}
				if name == "" {
					return cty.NilVal, function.NewArgErrorf(0, "the member at %s has no name yet, because it has not started", strings.Join(urls, ", "))
				}
				for _, u := range urls {
					pairs = append(pairs, name+"="+u)
				}
			}
			if !known {
				return cty.UnknownVal(cty.String), nil
			}
			slices.Sort(pairs)
			return cty.StringVal(strings.Join(pairs, ",")), nil
		},
	})
}

// memberType returns the type of one member: the element type of a list or, for
// a tuple, the type that all its elements have.
func memberType(members cty.Type) (cty.Type, error) {
	switch {
	case members == cty.DynamicPseudoType:
		return cty.DynamicPseudoType, nil
	case members.IsListType() || members.IsSetType():
		return members.ElementType(), nil
	case members.IsTupleType() && members.Length() == 0:
		return MemberType, nil
	case members.IsTupleType():
		first := members.TupleElementType(0)
		for _, e := range members.TupleElementTypes() {
			if !e.Equals(first) {
				return cty.NilType, function.NewArgErrorf(0, "the members must all have the same type")
			}
		}
		return first, nil
	}
	return cty.NilType, function.NewArgErrorf(0, "a list of members is needed, and this is %s", TypeName(members))
}

// findMember returns the first member that matches. If an earlier member is not
// known yet, the result is unknown, so that the run cannot find another member
// than the plan has shown.
func findMember(members cty.Value, ret cty.Type, matches func(m cty.Value) (match, known bool, err error)) (cty.Value, error) {
	list, ok, err := membersOf(members)
	if err != nil {
		return cty.NilVal, err
	}
	if !ok {
		return cty.UnknownVal(ret), nil
	}
	known := true
	for _, m := range list {
		match, sure, err := matches(m)
		if err != nil {
			return cty.NilVal, function.NewArgError(0, err)
		}
		if known = known && sure; known && match {
			return m, nil
		}
	}
	if !known {
		return cty.UnknownVal(ret), nil
	}
	return cty.NullVal(ret), nil
}

func memberFor() function.Function {
	return function.New(&function.Spec{
		Params: []function.Parameter{anyParam("members"), anyParam("host")},
		Type:   func(args []cty.Value) (cty.Type, error) { return memberType(args[0].Type()) },
		Impl: func(args []cty.Value, ret cty.Type) (cty.Value, error) {
			wanted, known, err := peerURLsOf(args[1])
			if err != nil {
				return cty.NilVal, function.NewArgError(1, err)
			}
			return findMember(args[0], ret, func(m cty.Value) (bool, bool, error) {
				urls, ok, err := peerURLsOf(m)
				return world.SharesAddress(urls, wanted), ok && known, err
			})
		},
	})
}

func memberNamed() function.Function {
	return function.New(&function.Spec{
		Params: []function.Parameter{
			anyParam("members"),
			{Name: "name", Type: cty.String, AllowUnknown: true},
		},
		Type: func(args []cty.Value) (cty.Type, error) { return memberType(args[0].Type()) },
		Impl: func(args []cty.Value, ret cty.Type) (cty.Value, error) {
			return findMember(args[0], ret, func(m cty.Value) (bool, bool, error) {
				name, ok, err := memberNameOf(m)
				known := ok && args[1].IsKnown()
				return known && name == args[1].AsString(), known, err
			})
		},
	})
}

func memberID() function.Function {
	return function.New(&function.Spec{
		Params:       []function.Parameter{anyParam("id")},
		Type:         function.StaticReturnType(cty.String),
		RefineResult: notNull,
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			v := args[0]
			if ty := v.Type(); ty != cty.String && ty != cty.Number && ty != cty.DynamicPseudoType {
				return cty.NilVal, function.NewArgErrorf(0, "a string or a number is needed, and this is %s", TypeName(ty))
			}
			if !v.IsKnown() {
				return cty.UnknownVal(cty.String), nil
			}
			var id uint64
			var exact bool
			if v.Type() == cty.Number {
				n, acc := v.AsBigFloat().Uint64()
				id, exact = n, acc == big.Exact
			} else {
				n, err := strconv.ParseUint(strings.ToLower(strings.TrimPrefix(v.AsString(), "0x")), 16, 64)
				id, exact = n, err == nil
			}
			if !exact || id == 0 {
				return cty.NilVal, function.NewArgErrorf(0, "%s is not a member ID", diag.Value(v, ""))
			}
			return cty.StringVal(strconv.FormatUint(id, 16)), nil
		},
	})
}

// parseMemberAdd parses the output of etcdctl for API 2 and for API 3. The ID
// is in the first line, in one of three forms.
func parseMemberAdd() function.Function {
	ret := cty.Object(map[string]cty.Type{
		"id":                          cty.String,
		"name":                        cty.String,
		"initial_cluster":             cty.String,
		"initial_cluster_state":       cty.String,
		"initial_advertise_peer_urls": cty.String,
	})
	idForm := regexp.MustCompile(`(?i)(?:with ID|added member|^member)\s+([0-9a-f]{1,16})\b`)
	return pureFunction(ret, func(args []cty.Value) (cty.Value, error) {
		out := map[string]cty.Value{}
		for name := range ret.AttributeTypes() {
			out[name] = cty.NullVal(cty.String)
		}
		for line := range strings.Lines(args[0].AsString()) {
			line = strings.TrimSpace(line)
			key, text, isSetting := strings.Cut(line, "=")
			if name, ok := strings.CutPrefix(key, "ETCD_"); isSetting && ok {
				if name = strings.ToLower(name); ret.HasAttribute(name) {
					out[name] = cty.StringVal(unquoteSetting(text))
				}
				continue
			}
			if m := idForm.FindStringSubmatch(line); m != nil && out["id"].IsNull() {
				if id, err := strconv.ParseUint(m[1], 16, 64); err == nil {
					out["id"] = cty.StringVal(strconv.FormatUint(id, 16))
				}
			}
		}
		if out["id"].IsNull() && out["name"].IsNull() {
			return cty.NilVal, function.NewArgErrorf(0, "this is not the output of etcdctl member add: it contains neither an ID nor ETCD_NAME")
		}
		return cty.ObjectVal(out), nil
	}, param("text", cty.String))
}

func unquoteSetting(s string) string {
	if len(s) >= 2 && s[0] == '"' && s[len(s)-1] == '"' {
		return s[1 : len(s)-1]
	}
	return s
}

// tlsFlags takes any object with some of the attributes of ServerTLSType. Null
// and false yield no flag.
func tlsFlags() function.Function {
	flags := map[string]string{
		"cert_file": "cert-file", "key_file": "key-file", "ca_file": "trusted-ca-file", "client_cert_auth": "client-cert-auth",
		"peer_cert_file": "peer-cert-file", "peer_key_file": "peer-key-file", "peer_ca_file": "peer-trusted-ca-file", "peer_client_cert_auth": "peer-client-cert-auth",
	}
	return function.New(&function.Spec{
		Params: []function.Parameter{{
			Name: "server_tls", Type: cty.DynamicPseudoType, AllowUnknown: true, AllowNull: true, AllowDynamicType: true,
		}},
		Type:         function.StaticReturnType(cty.Map(cty.String)),
		RefineResult: notNull,
		Impl: func(args []cty.Value, ret cty.Type) (cty.Value, error) {
			v := args[0]
			if ty := v.Type(); ty != cty.DynamicPseudoType && !ty.IsObjectType() {
				return cty.NilVal, function.NewArgErrorf(0, "an object is needed, and this is %s", TypeName(ty))
			}
			switch {
			case !v.IsWhollyKnown():
				return cty.UnknownVal(ret), nil
			case v.IsNull():
				return cty.MapValEmpty(cty.String), nil
			}
			out := map[string]cty.Value{}
			for _, name := range attributeNames(v.Type()) {
				flag, known := flags[name]
				if !known {
					return cty.NilVal, function.NewArgErrorf(0, "there is no TLS setting %s.%s", quote(name), diag.DidYouMean(name, attributeNames(ServerTLSType)))
				}
				switch a, want := v.GetAttr(name), ServerTLSType.AttributeType(name); {
				case a.IsNull():
				case a.Type() != want:
					return cty.NilVal, function.NewArgErrorf(0, "%s: %s is needed, and this is %s", name, TypeName(want), TypeName(a.Type()))
				case want == cty.String:
					out[flag] = a
				case a.True():
					out[flag] = cty.StringVal("true")
				}
			}
			return mapOf(cty.String, out), nil
		},
	})
}

func upgradePath() function.Function {
	params := []function.Parameter{param("running", cty.List(cty.String)), param("to", cty.String), param("via", cty.List(cty.String))}
	return pureFunction(cty.List(cty.String), func(args []cty.Value) (cty.Value, error) {
		running, err := stringsOf(args[0])
		if err != nil {
			return cty.NilVal, function.NewArgError(0, err)
		}
		via, err := stringsOf(args[2])
		if err != nil {
			return cty.NilVal, function.NewArgError(2, err)
		}
		path, err := releases.Path(running, args[1].AsString(), via)
		if wrong, ok := errors.AsType[*releases.Error](err); ok {
			at := slices.IndexFunc(params, func(p function.Parameter) bool { return p.Name == wrong.Arg })
			return cty.NilVal, function.NewArgError(at, err)
		}
		return stringList(path), err
	}, params...)
}

// stringsOf returns the elements of a list of strings.
func stringsOf(list cty.Value) ([]string, error) {
	var all []string
	for _, e := range list.Elements() {
		if e.IsNull() {
			return nil, inputError("an element is null")
		}
		all = append(all, e.AsString())
	}
	return all, nil
}
