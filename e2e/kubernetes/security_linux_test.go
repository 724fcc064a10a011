package kubernetes

import (
	"regexp"
	"strings"
	"testing"

	"gopherwood/internal/platform/certs/certtest"
)

// TLS for clients and between servers, and a SASL users file in an extra volume, also in the upgrade check.
func TestTLSAndSASL(t *testing.T) {
	n := newNamespace(t, "prod") // the namespace in the page's certificates
	n.issueCertificates(n.block("TLS"))
	n.run(n.command("TLS", "helm install"))
	c := n.startClient()
	n.awaitRollout(3)

	const (
		files  = "/etc/gopherwood-tls/client/"
		whoami = "kubectl exec gopherwood-0 -- gopherwood whoami"
		secure = whoami + " --server gopherwood:2281 --tls-ca " + files + "ca.crt"
	)
	n.run(secure)

	n.save("users.yaml", n.block("Values"))
	upgrade := n.upgrade("-f users.yaml --set tls.client.auth=need")
	before := n.pods()
	n.run("kubectl create secret generic gopherwood-users --from-literal=other=")
	n.refuse(upgrade, "/etc/gopherwood-users/users")
	n.expectReplaced(before, 0)

	n.run("echo secret | kubectl exec -i gopherwood-0 -- gopherwood sasl-user bob >users")
	n.run("kubectl delete secret gopherwood-users && kubectl create secret generic gopherwood-users --from-file=users")
	c.restartAll("rolling restart with TLS", upgrade)

	n.run(whoami+" --sasl scram-sha-256:bob:secret", "sasl:bob")
	n.refuse(whoami + " --sasl scram-sha-256:bob:wrong")
	n.run(secure+" --tls-cert "+files+"tls.crt --tls-key "+files+"tls.key", "x509:CN=gopherwood-client")
	n.refuse(secure)
}

var certificateSpec = regexp.MustCompile(`secretName: (.+)\n +dnsNames: \[(.+)\]`)

// issueCertificates creates the secrets that cert-manager would create for the manifests.
func (n *namespace) issueCertificates(manifests string) {
	n.Helper()
	authority := certtest.NewAuthority(n, "our-ca")
	authority.File(n, n.dir, "ca.crt")
	for _, m := range certificateSpec.FindAllStringSubmatch(manifests, -1) {
		hosts := strings.Split(strings.ReplaceAll(m[2], `"`, ""), ", ")
		authority.Issue(n, certtest.Leaf{Name: m[1], Hosts: hosts}).Files(n, n.dir, "tls")
		n.run("kubectl create secret generic " + m[1] + " --from-file=ca.crt,tls.crt,tls.key")
	}
}
