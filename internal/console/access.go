package console

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/sasl"
	"odradek/internal/admin/acls"
	"odradek/internal/admin/groups"
)

// userRow is a user who has SCRAM credentials.
type userRow struct {
	Name       string   `json:"name"`
	Mechanisms []string `json:"mechanisms"`
}

// mechanisms lists the SCRAM mechanisms. A new user gets a credential for the first one only.
var mechanisms = []struct {
	name   string
	number kadm.ScramMechanism
}{{"SCRAM-SHA-512", kadm.ScramSha512}, {"SCRAM-SHA-256", kadm.ScramSha256}}

// iterations is the SCRAM iteration count, the same as in `odradek user`.
const iterations = 8192

func listUsers(c *call) (any, error) {
	resp, err := c.admin.DescribeUserSCRAMs(c.Context())
	if err != nil {
		return nil, err
	}
	rows, search := []userRow{}, c.searched()
	for _, u := range resp.Sorted() {
		if !strings.Contains(strings.ToLower(u.User), search) {
			continue
		}
		row := userRow{Name: u.User}
		for _, m := range mechanisms {
			if slices.ContainsFunc(u.CredInfos, func(i kadm.CredInfo) bool { return i.Mechanism == m.number }) {
				row.Mechanisms = append(row.Mechanisms, m.name)
			}
		}
		rows = append(rows, row)
	}
	return paginate(c, rows, nil), nil
}

// mechanismsOf returns a user's SCRAM mechanisms, or none if the user does not exist.
func (c *call) mechanismsOf(user string) (existing []kadm.ScramMechanism, err error) {
	resp, err := c.admin.DescribeUserSCRAMs(c.Context(), user)
	if err != nil {
		return nil, err
	}
	if err := resp[user].Err; err != nil && !errors.Is(err, kerr.ResourceNotFound) {
		return nil, err
	}
	for _, i := range resp[user].CredInfos {
		existing = append(existing, i.Mechanism)
	}
	return existing, nil
}

func alteredUsers(resp kadm.AlteredUserSCRAMs, err error) error {
	for _, each := range resp {
		err = cmp.Or(err, brokerError(each.Err, each.ErrMessage))
	}
	return err
}

// setPassword adds a user, or changes the password of an existing one.
func setPassword(c *call) (*change, error) {
	params, err := decodeParams[struct{ User, Password string }](c)
	if err != nil {
		return nil, err
	}
	if params.User == "" || params.Password == "" {
		return nil, httpError(http.StatusBadRequest, "Enter a name and a password.")
	}
	existing, err := c.mechanismsOf(params.User)
	if err != nil {
		return nil, err
	}
	planned := &change{Title: "Change the password of " + params.User, Confirm: "Change", Effects: []effect{{"Password", "the current password", "the password that you entered"}}}
	planned.Warnings = []string{fmt.Sprintf("Connections with the current password are closed after %.0f minutes.", sasl.PasswordGrace.Minutes())}
	if len(existing) == 0 {
		if strings.TrimSpace(params.User) != params.User {
			return nil, fieldError("user", "The name must not start or end with a space.")
		}
		existing = []kadm.ScramMechanism{mechanisms[0].number}
		planned.Title, planned.Confirm = "Add user "+params.User, "Add"
		planned.Effects = []effect{{What: "User " + params.User, After: "can log in with " + mechanisms[0].name}}
		planned.Warnings = []string{"If the cluster uses ACLs, the user has no permissions until you add some."}
	}
	planned.apply = func(c *call) error {
		// Send one request per mechanism, because a request may name each user only once.
		for _, m := range existing {
			upsert := kadm.UpsertSCRAM{User: params.User, Mechanism: m, Iterations: iterations, Password: params.Password}
			if err := alteredUsers(c.admin.AlterUserSCRAMs(c.Context(), nil, []kadm.UpsertSCRAM{upsert})); err != nil {
				return err
			}
		}
		return nil
	}
	return planned, nil
}

func deleteUser(c *call) (*change, error) {
	params, err := decodeParams[struct{ User string }](c)
	if err != nil {
		return nil, err
	}
	existing, err := c.mechanismsOf(params.User)
	if err != nil {
		return nil, err
	}
	if len(existing) == 0 {
		return nil, httpError(http.StatusNotFound, "There is no such user.")
	}
	if params.User == c.User {
		return nil, errLocksOut
	}
	return &change{
		Title: "Delete user " + params.User, Confirm: "Delete", Effects: []effect{{What: "User " + params.User, Before: "can log in"}},
		Warnings: append(groups.OwnerWarnings(c.Context(), c.client, "User:"+params.User), "The user's connections are closed, and their delegation tokens are deleted. Their ACLs remain."),
		apply: func(c *call) error {
			for _, m := range existing {
				if err := alteredUsers(c.admin.AlterUserSCRAMs(c.Context(), []kadm.DeleteSCRAM{{User: params.User, Mechanism: m}}, nil)); err != nil {
					return err
				}
			}
			return nil
		},
	}, nil
}

// rule is an ACL as the browser sends and receives it. It uses the same terms as `odradek acl`.
type rule struct {
	Principal string `json:"principal"`
	Host      string `json:"host"`
	Allow     bool   `json:"allow"`
	Operation string `json:"operation"`
	Resource  string `json:"resource"` // topic, group, cluster, …
	Name      string `json:"name"`
	Prefixed  bool   `json:"prefixed"` // Name is a prefix
}

func (r rule) String() string {
	verb, name := "may not", r.Resource+" "+r.Name
	if r.Allow {
		verb = "may"
	}
	if r.Prefixed {
		name = "any " + r.Resource + " whose name begins with " + r.Name
	}
	text := fmt.Sprintf("%s %s %s %s", r.Principal, verb, r.Operation, name)
	if r.Host != "*" {
		text += " from " + r.Host
	}
	return text
}

var ruleOrders = map[string]func(a, b rule) int{
	"principal": func(a, b rule) int { return strings.Compare(a.Principal, b.Principal) },
	"name": func(a, b rule) int {
		return cmp.Or(strings.Compare(a.Resource, b.Resource), strings.Compare(a.Name, b.Name))
	},
}

func displayName(name fmt.Stringer) string {
	return strings.ToLower(strings.ReplaceAll(name.String(), "_", " "))
}

func (c *call) rules() ([]rule, error) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := req.RequestWith(c.Context(), c.client)
	if err == nil {
		err = brokerError(kerr.ErrorForCode(resp.ErrorCode), valueText(resp.ErrorMessage))
	}
	if err != nil {
		return nil, err
	}
	rows := []rule{}
	for _, resource := range resp.Resources {
		for _, a := range resource.ACLs {
			rows = append(rows, rule{
				a.Principal, a.Host, a.PermissionType == kmsg.ACLPermissionTypeAllow, displayName(a.Operation), displayName(resource.ResourceType), resource.ResourceName,
				resource.ResourcePatternType == kmsg.ACLResourcePatternTypePrefixed,
			})
		}
	}
	return rows, nil
}

func listRules(c *call) (any, error) {
	rows, err := c.rules()
	if err != nil {
		return nil, err
	}
	search := c.searched()
	rows = slices.DeleteFunc(rows, func(r rule) bool { return !strings.Contains(strings.ToLower(r.String()), search) })
	slices.SortFunc(rows, func(a, b rule) int { return strings.Compare(a.String(), b.String()) })
	return paginate(c, rows, ruleOrders), nil
}

// parse validates the rule and converts it to its protocol form.
func (r rule) parse() (creation kmsg.CreateACLsRequestCreation, err error) {
	creation = kmsg.NewCreateACLsRequestCreation()
	creation.Principal, creation.Host, creation.ResourceName = r.Principal, cmp.Or(r.Host, "*"), r.Name
	creation.PermissionType, creation.ResourcePatternType = kmsg.ACLPermissionTypeDeny, kmsg.ACLResourcePatternTypeLiteral
	if r.Allow {
		creation.PermissionType = kmsg.ACLPermissionTypeAllow
	}
	if r.Prefixed {
		creation.ResourcePatternType = kmsg.ACLResourcePatternTypePrefixed
	}
	if creation.ResourceType, err = kmsg.ParseACLResourceType(r.Resource); err != nil {
		return creation, fieldError("resource", "Unknown resource type %q.", r.Resource)
	}
	if creation.Operation, err = kmsg.ParseACLOperation(r.Operation); err != nil {
		return creation, fieldError("operation", "Unknown operation %q.", r.Operation)
	}
	if creation.ResourceType == kmsg.ACLResourceTypeCluster {
		creation.ResourceName = acl.ClusterName
	}
	if _, ok := acl.ParsePrincipal(r.Principal); !ok {
		return creation, fieldError("principal", "The principal must have a type and a name, such as User:ann, got %q.", r.Principal)
	}
	if _, ok := acl.ParseHost(creation.Host); !ok && creation.Host != "*" {
		return creation, fieldError("host", "The host must be an address, a range such as 10.0.0.0/8, or *, got %q.", r.Host)
	}
	if creation.ResourceName == "" {
		return creation, fieldError("name", "Enter the name of the %s, or * for all.", r.Resource)
	}
	return creation, nil
}

func addRule(c *call) (*change, error) {
	params, err := decodeParams[struct{ Rule rule }](c)
	if err != nil {
		return nil, err
	}
	// Only a new rule is tidied, because a deletion must match what is stored.
	principal, isPrincipal := acl.ParsePrincipal(params.Rule.Principal)
	principal.Type, principal.Name = strings.TrimSpace(principal.Type), strings.TrimSpace(principal.Name)
	if isPrincipal && principal.Name == "" {
		return nil, fieldError("principal", "Enter the principal's name, as in User:ann, or User:* for all.")
	} else if isPrincipal {
		params.Rule.Principal = principal.String()
	}
	params.Rule.Name = strings.TrimSpace(params.Rule.Name)
	creation, err := params.Rule.parse()
	if err != nil {
		return nil, err
	}
	params.Rule.Host, params.Rule.Name = creation.Host, creation.ResourceName
	rules, err := c.rules()
	if err != nil {
		return nil, err
	}
	if c.locksOut(rules, append(rules, params.Rule)) {
		return nil, errLocksOut
	}
	if !params.Rule.Allow {
		denial := acls.Binding{ResourceType: creation.ResourceType, PatternType: creation.ResourcePatternType, ResourceName: creation.ResourceName,
			Permission: creation.PermissionType, Principal: creation.Principal}
		if err := acls.CheckDeniedNames(denial); err != nil {
			return nil, httpError(http.StatusBadRequest, "The ACL is rejected, because "+err.Error()+".")
		}
		if err := acls.CheckDenials(c.Context(), c.client, []string{params.Rule.Principal}); err != nil {
			return nil, httpError(http.StatusConflict, "The ACL is rejected, because "+err.Error()+".")
		}
	}
	return &change{Title: "Add an ACL", Confirm: "Add", Effects: []effect{{What: "ACL", After: params.Rule.String()}}, apply: func(c *call) error {
		req := kmsg.NewPtrCreateACLsRequest()
		req.Creations = append(req.Creations, creation)
		resp, err := req.RequestWith(c.Context(), c.client)
		if err != nil {
			return err
		}
		return brokerError(kerr.ErrorForCode(resp.Results[0].ErrorCode), valueText(resp.Results[0].ErrorMessage))
	}}, nil
}

func deleteRule(c *call) (*change, error) {
	params, err := decodeParams[struct{ Rule rule }](c)
	if err != nil {
		return nil, err
	}
	a, err := params.Rule.parse()
	if err != nil {
		return nil, err
	}
	rules, err := c.rules()
	if err != nil {
		return nil, err
	}
	if c.locksOut(rules, slices.DeleteFunc(slices.Clone(rules), func(r rule) bool { return r == params.Rule })) {
		return nil, errLocksOut
	}
	var warnings []string
	if params.Rule.Allow && a.ResourceType == kmsg.ACLResourceTypeTopic {
		warnings = groups.OwnerWarnings(c.Context(), c.client, a.Principal)
	}
	return &change{Title: "Delete an ACL", Confirm: "Delete", Warnings: warnings, Effects: []effect{{What: "ACL", Before: params.Rule.String()}}, apply: func(c *call) error {
		req, filter := kmsg.NewPtrDeleteACLsRequest(), kmsg.NewDeleteACLsRequestFilter()
		filter.ResourceType, filter.ResourcePatternType, filter.ResourceName = a.ResourceType, a.ResourcePatternType, &a.ResourceName
		filter.Principal, filter.Host, filter.Operation, filter.PermissionType = &a.Principal, &a.Host, a.Operation, a.PermissionType
		req.Filters = append(req.Filters, filter)
		resp, err := req.RequestWith(c.Context(), c.client)
		if err != nil {
			return err
		}
		if err := brokerError(kerr.ErrorForCode(resp.Results[0].ErrorCode), valueText(resp.Results[0].ErrorMessage)); err != nil {
			return err
		}
		if len(resp.Results[0].MatchingACLs) == 0 {
			return httpError(http.StatusNotFound, "The ACL has already been deleted.")
		}
		return nil
	}}, nil
}
