package cluster

import (
	"cmp"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/connector"
)

const (
	keepCertificate  = "keep a valid certificate"
	certificateEvery = 2 * time.Second
)

// checkCertificate reports a problem while peers refuse the certificate of this instance, or soon will. It returns the reason if they do.
func (p *Peers) checkCertificate() error {
	t, ok := p.transport.(connector.Certified)
	if !ok {
		return nil
	}
	warning, fault := t.CheckCertificate(p.process.Self().Instance)
	if err := cmp.Or(fault, warning); err != nil {
		p.process.Problems().Failed(api.ProblemCertificate, keepCertificate, err)
	} else {
		p.process.Problems().Fine(keepCertificate)
	}
	return fault
}

// CertificateLoop watches the TLS files until the instance ends. Open connections outlive a certificate, so its expiry would else show
// only at the next failure.
func (p *Peers) CertificateLoop() {
	for p.config.Transport.Cert != "" {
		select {
		case <-p.process.Context().Done():
			return
		case <-time.After(certificateEvery):
			_ = p.checkCertificate() // the files can be replaced
		}
	}
}
