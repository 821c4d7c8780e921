package acl

import (
	"bytes"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
	"odradek/broker/base/strset"
	"odradek/broker/metadata"
)

// names share prefixes, and one of them is the wildcard.
var names = []string{"*", "a", "ab", "abc", "abd", "b", "ba", "hardcode", "kafka-cluster"}

func genACL(t *rapid.T) metadata.ACL {
	return metadata.ACL{
		ResourceType: kmsg.ACLResourceType(rapid.Int8Range(2, 3).Draw(t, "type")),
		PatternType:  kmsg.ACLResourcePatternType(rapid.Int8Range(3, 4).Draw(t, "pattern")),
		ResourceName: rapid.SampledFrom(names).Draw(t, "name"),
		Permission:   kmsg.ACLPermissionType(rapid.Int8Range(2, 3).Draw(t, "permission")),
		Principal:    rapid.SampledFrom([]string{"User:alice", "User:bob", "User:*", "Group:alice", "Group:bob", "Group:*", "nobody"}).Draw(t, "principal"),
		Host:         rapid.SampledFrom([]string{"*", "*", "10.0.0.1", "10.0.0.0/24", "::1", "host"}).Draw(t, "host"),
		Operation:    kmsg.ACLOperation(rapid.Int8Range(2, 12).Draw(t, "operation")),
	}
}

func genAction(t *rapid.T) *Action {
	return &Action{
		Principal: rapid.SampledFrom([]Principal{{"User", "alice"}, {"User", "bob"}, {"Group", "alice"}, {"User", "*"}}).Draw(t, "who"),
		Groups:    strset.Of(rapid.SliceOfN(rapid.SampledFrom([]string{"alice", "bob", "other"}), 0, 3).Draw(t, "groups")...),
		Host:      netip.MustParseAddr(rapid.SampledFrom([]string{"10.0.0.1", "10.0.0.7", "10.0.1.1", "::1"}).Draw(t, "from")),
		Operation: kmsg.ACLOperation(rapid.Int8Range(3, 12).Draw(t, "does")),
		Resource:  kmsg.ACLResourceType(rapid.Int8Range(2, 3).Draw(t, "what")),
		Name:      rapid.SampledFrom(append([]string{"abcd", "c", ""}, names...)).Draw(t, "called"),
	}
}

// imageOf builds an image by applying ACL records, as a cluster does.
func imageOf(t fataler, acls []metadata.ACL) *metadata.Image {
	batch := metadata.Batch{}
	for _, each := range acls {
		batch.Records = append(batch.Records, &metadata.ACLRecord{ACL: each})
	}
	image, _, err := metadata.NewImage().Apply(batch)
	if err != nil {
		t.Fatal(err)
	}
	return image
}

type fataler interface{ Fatal(...any) }

// naiveAuthorizer evaluates the ACLs one by one, following StandardAuthorizer's documentation.
type naiveAuthorizer struct {
	options Options
	acls    []metadata.ACL
}

func (p naiveAuthorizer) coversResource(acl *metadata.ACL, a *Action) bool {
	if acl.ResourceType != a.Resource {
		return false
	}
	if acl.PatternType == kmsg.ACLResourcePatternTypePrefixed {
		return strings.HasPrefix(a.Name, acl.ResourceName)
	}
	return acl.ResourceName == a.Name || acl.ResourceName == "*"
}

func (p naiveAuthorizer) isClient(principal string, a *Action) bool {
	group, isGroup := strings.CutPrefix(principal, "Group:")
	return principal == a.Principal.String() || isGroup && slices.Contains(slices.Collect(a.Groups.All), group)
}

func (p naiveAuthorizer) matchesAction(acl *metadata.ACL, a *Action) bool {
	if !p.isClient(acl.Principal, a) && acl.Principal != "User:*" {
		return false
	}
	if inside, err := netip.ParsePrefix(acl.Host); err == nil {
		return inside.Contains(a.Host)
	}
	return acl.Host == "*" || acl.Host == a.Host.String()
}

func (p naiveAuthorizer) allowed(a *Action) bool {
	for _, super := range p.options.SuperUsers {
		if p.isClient(super.String(), a) {
			return true
		}
	}
	any, allowed := false, false
	for i := range p.acls {
		acl := &p.acls[i]
		if !p.coversResource(acl, a) {
			continue
		}
		any = true
		if !p.matchesAction(acl, a) {
			continue
		}
		exactly := acl.Operation == a.Operation || acl.Operation == kmsg.ACLOperationAll
		if acl.Permission == kmsg.ACLPermissionTypeDeny {
			if exactly {
				return false
			}
			continue
		}
		switch a.Operation {
		case kmsg.ACLOperationDescribe:
			exactly = exactly || acl.Operation == 3 || acl.Operation == 4 || acl.Operation == 6 || acl.Operation == 7
		case kmsg.ACLOperationDescribeConfigs:
			exactly = exactly || acl.Operation == 11
		}
		allowed = allowed || exactly
	}
	return allowed || !any && p.options.AllowUnlisted
}

// allowedAny follows Kafka's Authorizer.authorizeByResourceType.
func (p naiveAuthorizer) allowedAny(a *Action) bool {
	some := *a
	some.Name = "hardcode"
	if p.allowed(&some) {
		return true
	}
	denied := map[kmsg.ACLResourcePatternType]map[string]bool{3: {}, 4: {}}
	allowed := map[kmsg.ACLResourcePatternType]map[string]bool{3: {}, 4: {}}
	for i := range p.acls {
		acl := &p.acls[i]
		if acl.ResourceType != a.Resource || !p.matchesAction(acl, a) || acl.Operation != a.Operation && acl.Operation != kmsg.ACLOperationAll {
			continue
		}
		if acl.Permission == kmsg.ACLPermissionTypeDeny {
			denied[acl.PatternType][acl.ResourceName] = true
		} else {
			allowed[acl.PatternType][acl.ResourceName] = true
		}
	}
	if denied[3]["*"] {
		return false
	}
	if allowed[3]["*"] {
		return true
	}
	for pattern, names := range allowed {
		for name := range names {
			dominated := pattern == 3 && denied[3][name]
			for i := range name {
				dominated = dominated || denied[4][name[:i+1]]
			}
			if !dominated {
				return true
			}
		}
	}
	return false
}

// TestTableMatchesNaiveAuthorizer compares the compiled table with a naive evaluation of the ACLs.
func TestTableMatchesNaiveAuthorizer(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		options := Options{AllowUnlisted: rapid.Bool().Draw(t, "allow unlisted")}
		if rapid.IntRange(0, 4).Draw(t, "super") == 0 {
			options.SuperUsers = []Principal{rapid.SampledFrom([]Principal{{"User", "bob"}, {"Group", "bob"}, {"User", "*"}}).Draw(t, "super user")}
		}
		drawn := rapid.SliceOfN(rapid.Custom(genACL), 0, 12).Draw(t, "ACLs")
		table := Compile(options, slices.Collect(imageOf(t, drawn).AllACLs()))
		if rapid.Bool().Draw(t, "change") {
			drawn = append(drawn[len(drawn)/2:], rapid.SliceOfN(rapid.Custom(genACL), 0, 3).Draw(t, "more ACLs")...)
			table = table.With(slices.Collect(imageOf(t, drawn).AllACLs()))
		}
		reference := naiveAuthorizer{options, drawn}
		for range 20 {
			a := genAction(t)
			got := table.Decide(a)
			if want := reference.allowed(a); got.Allowed != want {
				t.Fatalf("Decide(%+v) = %+v, want allowed = %v", a, got, want)
			}
			if (got.ACL != nil) != (got.Reason == ByACL) || got.ACL != nil && (!reference.coversResource(got.ACL, a) || !reference.matchesAction(got.ACL, a)) {
				t.Fatalf("Decide(%+v) = %+v, want a matching ACL exactly when the reason is ByACL", a, got)
			}
			if want := reference.allowedAny(a); table.DecideAny(a) != want {
				t.Fatalf("DecideAny(%+v) is wrong, want %v", a, want)
			}
		}
	})
}

func TestParseHostMatchesAddresses(t *testing.T) {
	for _, test := range []struct {
		host, address string
		matches       bool
	}{
		{"10.0.0.1", "10.0.0.1", true}, {"10.0.0.1", "10.0.0.2", false}, {"10.1.2.3/8", "10.200.0.1", true}, {"10.0.0.0/8", "11.0.0.1", false},
		{"2001:db8::1", "2001:db8:0:0::1", true}, {"2001:db8::/32", "2001:db8:ffff::1", true}, {"::ffff:10.0.0.1", "10.0.0.1", true},
		{"::ffff:10.0.0.0/104", "10.9.9.9", true}, {"0.0.0.0/0", "1.2.3.4", true}, {"0.0.0.0/0", "::1", false}, {"fe80::1%eth0", "fe80::1", true},
	} {
		from, ok := ParseHost(test.host)
		if !ok || from.Contains(netip.MustParseAddr(test.address)) != test.matches {
			t.Errorf("ParseHost(%q) = %v, %t; want a valid range whose match of %s is %t", test.host, from, ok, test.address, test.matches)
		}
	}
	for _, bad := range []string{"", "host", "10.0.0.0/33", "10.0.0.0/", "/8", "*"} {
		if from, ok := ParseHost(bad); ok {
			t.Errorf("ParseHost(%q) = %v, want a failure", bad, from)
		}
	}
}

// A MATCH filter must select exactly the ACLs that apply to the resource.
func TestFilterMatchesApplicableACLs(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		acl, a := genACL(t), genAction(t)
		f := Filter{ResourceType: a.Resource, PatternType: kmsg.ACLResourcePatternTypeMatch, ResourceName: &a.Name, Operation: 1, Permission: 1}
		if want := (naiveAuthorizer{}).coversResource(&acl, a); f.Matches(&acl) != want {
			t.Fatalf("the filter disagrees on whether %+v applies to %+v, want %v", acl, a, want)
		}
		exact := Filter{acl.ResourceType, acl.PatternType, &acl.ResourceName, &acl.Principal, &acl.Host, acl.Operation, acl.Permission}
		if !exact.Matches(&acl) {
			t.Fatal("an ACL's exact filter does not match it")
		}
		for _, spoil := range []func(*Filter){
			func(f *Filter) { f.ResourceType++ }, func(f *Filter) { f.PatternType ^= 7 }, func(f *Filter) { f.ResourceName = new(string) },
			func(f *Filter) { f.Principal = new(string) }, func(f *Filter) { f.Host = new(string) }, func(f *Filter) { f.Operation++ }, func(f *Filter) { f.Permission ^= 1 },
		} {
			other := exact
			if spoil(&other); other.Matches(&acl) {
				t.Fatalf("filter %+v matches %+v, want no match", other, acl)
			}
		}
	})
}

// Denials are logged at info level, grants at debug level, and denials that only filter a response
// at trace level.
func TestAuditLogLevels(t *testing.T) {
	var log bytes.Buffer
	level := new(slog.LevelVar)
	a := NewAuthorizer(Options{SuperUsers: []Principal{{"User", "root"}}}, slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: level})))
	image := imageOf(t, []metadata.ACL{{ResourceType: 2, PatternType: 4, ResourceName: "or", Permission: 3, Principal: "User:alice", Host: "*", Operation: 3}})
	a.Apply(image, metadata.Diff(metadata.NewImage(), image))
	read := Action{Principal: Principal{"User", "alice"}, Host: netip.MustParseAddr("10.0.0.1"), Operation: 3, Resource: 2, Name: "orders"}
	write := read
	write.Operation = 4
	ask := func(l slog.Level, action Action, purpose Purpose) string {
		log.Reset()
		level.Set(l)
		a.Allows(action, Request{Purpose: purpose})
		return log.String()
	}
	if text := ask(slog.LevelInfo, read, Needed) + ask(slog.LevelDebug, write, Tried) + ask(slog.LevelDebug, read, Told); text != "" {
		t.Errorf("got log output %s, want none", text)
	}
	for text, want := range map[string]string{
		ask(slog.LevelInfo, write, Needed): `level=INFO msg=denied principal=User:alice operation=WRITE resource=TOPIC name=orders host=10.0.0.1 request=Produce reason="no ACL allows it"`,
		ask(slog.LevelDebug, read, Needed): `level=DEBUG msg=allowed principal=User:alice operation=READ resource=TOPIC name=orders host=10.0.0.1 request=Produce reason="ALLOW User:alice READ from * on TOPIC PREFIXED or"`,
		ask(levelTrace, write, Tried):      `msg=denied`,
		ask(slog.LevelDebug, super, Tried): `reason="super user"`,
	} {
		if !strings.Contains(text, want) {
			t.Errorf("logged %s\nwant %s", text, want)
		}
	}
}

func TestStaleACLsBlockAllButSuperUsers(t *testing.T) {
	upToDate := time.Now()
	a := NewAuthorizer(Options{
		SuperUsers: []Principal{{"User", "root"}}, StaleMax: time.Hour, UpToDate: func() time.Time { return upToDate },
	}, slog.New(slog.DiscardHandler))
	root, alice := Principal{"User", "root"}, Principal{"User", "alice"}
	if a.StaleFor(Action{Principal: root}) || a.StaleFor(Action{Principal: alice}) {
		t.Error("current ACLs are reported as stale")
	}
	upToDate = upToDate.Add(-2 * time.Hour)
	if a.StaleFor(Action{Principal: root}) || !a.StaleFor(Action{Principal: alice}) {
		t.Error("after two hours, want the ACLs stale for a user but not for a super user")
	}
}

var super = Action{Principal: Principal{"User", "root"}, Operation: 9, Resource: 4, Name: "kafka-cluster"}

// manyACLs returns ten ACLs for each of a thousand principals.
func manyACLs(t fataler) []metadata.ACL {
	var acls []metadata.ACL
	for who := range 1000 {
		for topic := range 10 {
			acls = append(acls, metadata.ACL{
				ResourceType: 2, PatternType: kmsg.ACLResourcePatternType(3 + topic%2), ResourceName: fmt.Sprintf("team-%d.topic-%d", who, topic),
				Permission: 3, Principal: fmt.Sprintf("User:service-%d", who), Host: "*", Operation: kmsg.ACLOperation(3 + topic%3),
			})
		}
	}
	return slices.Collect(imageOf(t, acls).AllACLs())
}

var someAction = Action{Principal: Principal{"User", "service-500"}, Host: netip.MustParseAddr("10.0.0.1"), Operation: 4, Resource: 2, Name: "team-500.topic-1.more"}

func TestDecideDoesNotAllocate(t *testing.T) {
	a := NewAuthorizer(Options{AllowUnlisted: true}, slog.New(slog.DiscardHandler))
	a.table.Store(a.table.Load().With(manyACLs(t)))
	groups := strset.Of("red", "blue")
	if n := testing.AllocsPerRun(100, func() {
		action := someAction
		action.Groups = groups
		if !a.Allows(action, Request{}) {
			t.Fatal("the action was denied, want it allowed")
		}
		action.Name = "other"
		a.Allows(action, Request{})
	}); n > 0 {
		t.Errorf("got %v allocations, want 0", n)
	}
}

func BenchmarkDecide(b *testing.B) {
	table := Compile(Options{}, manyACLs(b))
	for b.Loop() {
		action := someAction
		table.Decide(&action)
	}
}

func BenchmarkCompile(b *testing.B) {
	acls := manyACLs(b)
	for b.Loop() {
		Compile(Options{}, acls)
	}
}

// BenchmarkChange adds one ACL to ten thousand.
func BenchmarkChange(b *testing.B) {
	acls := manyACLs(b)
	table, more := Compile(Options{}, acls[1:]), acls
	for b.Loop() {
		table.With(more)
	}
}
