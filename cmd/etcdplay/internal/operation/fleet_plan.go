package operation

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// The plan of a fleet run is an ordinary saved plan for each cluster, and a manifest with the waves and the
// hashes of those plans. People sign the hash of the manifest. Each job then runs its saved plan as
// `run FILE` does, and counts the signatures itself, by the rule of its own cluster.

// fleetPlanKey is the field that has the format of the document.
const fleetPlanKey = `"etcdplay_fleet_plan"`

// FleetPlan is the saved plan of a fleet run.
type FleetPlan struct {
	Manifest
	Hash      string
	Approvals []planfile.Signature

	written []byte                     // Manifest as the document has it, without white space
	plans   map[string]json.RawMessage // by cluster
}

// Manifest is what people sign.
type Manifest struct {
	Fleet *fleet.Fleet      `json:"fleet"`
	Plans map[string]string `json:"plans"` // their hashes, by cluster
	// Strictest is a cluster that needs the most approvals. It only tells approve whose rule to show.
	Strictest string `json:"strictest"`
}

type fleetDocument struct {
	Version   int                        `json:"etcdplay_fleet_plan"`
	Hash      string                     `json:"hash"`
	Approvals []planfile.Signature       `json:"approvals,omitempty"`
	Manifest  json.RawMessage            `json:"manifest"`
	Plans     map[string]json.RawMessage `json:"plans"`
}

// NewFleetPlan returns the plan of a fleet run that has not begun. read returns the saved plan of a cluster.
func NewFleetPlan(f *fleet.Fleet, strictest string, read func(cluster string) (*planfile.File, error)) (p *FleetPlan, err error) {
	p = &FleetPlan{Fleet: f, Plans: map[string]string{}, Strictest: strictest, plans: map[string]json.RawMessage{}}
	for _, c := range f.Clusters {
		plan, err := read(c.Name)
		if err != nil {
			return nil, err
		}
		p.Plans[c.Name] = plan.Hash
		if p.plans[c.Name], err = plan.Compact(); err != nil {
			return nil, err
		}
	}
	p.written, err = json.Marshal(p.Manifest)
	p.Hash = hashManifest(p.written)
	return p, err
}

func hashManifest(text []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(text)) }

// IsFleetPlan reports whether a file is meant to be the plan of a fleet run.
func IsFleetPlan(data []byte) bool {
	return planfile.IsPlan(data) && bytes.Contains(data, []byte(fleetPlanKey+":"))
}

// ReadFleetPlan reads the plan of a fleet run, and checks its hashes. It returns nil if path is no such file.
func ReadFleetPlan(path string) (*FleetPlan, error) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil, nil
	}
	data, err := site.ReadInput(input.Plan, path)
	if err != nil && strings.HasSuffix(path, ".json") {
		return nil, err
	}
	if !IsFleetPlan(data) { // the caller reads it as what else it may be
		return nil, nil
	}
	p, err := parseFleetPlan(data)
	if err != nil {
		const remedy = "; make a new plan" // which the error about a cluster's plan may have already
		return nil, engine.Tag(errors.New(path+": "+strings.TrimSuffix(err.Error(), remedy)+remedy), runs.ErrInput)
	}
	return p, nil
}

func parseFleetPlan(data []byte) (*FleetPlan, error) {
	var doc fleetDocument
	if err := decodeKnown(data, &doc); err != nil {
		return nil, err
	}
	if doc.Version != 1 {
		return nil, fmt.Errorf("the plan has format %d, which this version of etcdplay does not read", doc.Version)
	}
	p := &FleetPlan{Hash: doc.Hash, Approvals: doc.Approvals, written: compactJSON(doc.Manifest), plans: doc.Plans}
	if got := hashManifest(p.written); got != p.Hash {
		return nil, fmt.Errorf("the plan was changed after it was made: its content has the hash %s, but the file says %s", planfile.ShortHash(got), planfile.ShortHash(p.Hash))
	}
	if err := decodeKnown(p.written, &p.Manifest); err != nil {
		return nil, err
	}
	// Approvers are shown the plans of the clusters in the waves, so the manifest may vouch for no others.
	if f := p.Fleet; f == nil || !engine.IsRunID(f.ID) || f.Parallel < 1 || f.Dry || p.Plans[p.Strictest] == "" || len(p.Plans) != len(f.Clusters) {
		return nil, errors.New("the plan is damaged: its manifest is not that of a fleet run")
	}
	for i, c := range p.Fleet.Clusters {
		if slices.ContainsFunc(p.Fleet.Clusters[:i], func(earlier fleet.Cluster) bool { return earlier.Name == c.Name }) {
			return nil, fmt.Errorf("the plan is damaged: it has cluster %s twice", c.Name)
		}
		if _, err := p.PlanOf(c.Name); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// decodeKnown refuses fields that it does not know: the fleet run would not be held to them.
func decodeKnown(data []byte, into any) error {
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.DisallowUnknownFields()
	if err := dec.Decode(into); err != nil {
		return fmt.Errorf("the plan is damaged, or a newer version of etcdplay made it: %s", strings.TrimPrefix(err.Error(), "json: "))
	}
	return nil
}

func compactJSON(text json.RawMessage) []byte {
	var b bytes.Buffer
	_ = json.Compact(&b, text) // it was decoded before; a missing one stays empty
	return b.Bytes()
}

// PlanOf returns the plan for a cluster.
func (p *FleetPlan) PlanOf(cluster string) (*planfile.File, error) {
	return p.readPlan(cluster, p.plans[cluster])
}

// readPlan reads a document, which has to be the plan that the manifest has for the cluster.
func (m Manifest) readPlan(cluster string, document []byte) (*planfile.File, error) {
	f, err := planfile.Read(document)
	if err != nil {
		return nil, fmt.Errorf("cluster %s: %w", cluster, err)
	}
	if f.Hash != m.Plans[cluster] || f.Plan.Cluster.Name != cluster {
		return nil, engine.Tag(fmt.Errorf("the plan for cluster %s was replaced by another one", cluster), runs.ErrInput)
	}
	return f, nil
}

// Write returns the document.
func (p *FleetPlan) Write() ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false) // that would change the hashes
	enc.SetIndent("", " ")
	err := enc.Encode(fleetDocument{Version: 1, Hash: p.Hash, Approvals: p.Approvals, Manifest: p.written, Plans: p.plans})
	return b.Bytes(), err
}

// Signed returns what Signers need to count the approvals: a plan that has only hash and signatures.
func (p *FleetPlan) Signed() *planfile.File {
	return &planfile.File{Hash: p.Hash, Approvals: p.Approvals}
}

// ReadSigned returns the hash and the approvals of a document, which is the plan of a run or of a fleet run.
func ReadSigned(data []byte) (*planfile.File, error) {
	if !IsFleetPlan(data) {
		return planfile.Read(data)
	}
	p, err := parseFleetPlan(data)
	if err != nil {
		return nil, engine.Tag(err, runs.ErrInput)
	}
	return p.Signed(), nil
}

// ForJobs returns what the jobs of the fleet run get.
func (p *FleetPlan) ForJobs() (*fleet.Saved, error) {
	s := &fleet.Saved{Manifest: string(p.written), Approvals: p.Approvals, Plans: map[string]fleet.SavedPlan{}}
	for _, c := range p.Fleet.Clusters {
		f, err := p.PlanOf(c.Name)
		if err != nil {
			return nil, err
		}
		s.Plans[c.Name] = fleet.SavedPlan{Identity: f.Plan.Identity(), Document: string(compactJSON(p.plans[c.Name]))}
	}
	return s, nil
}

// openPlanOfJob sets the saved plan of a job, and what people have signed for it. It trusts nothing that the
// process of the fleet run has checked.
func (op *Operation) openPlanOfJob() (err error) {
	j := op.Job
	var m Manifest
	if err := decodeKnown([]byte(j.Saved.Manifest), &m); err != nil {
		return engine.Tag(err, runs.ErrInput)
	}
	if m.Fleet == nil || m.Fleet.ID != j.Spec.ID {
		return exit.Refusef("the plan is not that of fleet run %s", j.Spec.ID)
	}
	op.signed = &planfile.File{Hash: hashManifest([]byte(j.Saved.Manifest)), Approvals: j.Saved.Approvals}
	op.Saved, err = m.readPlan(j.Cluster, []byte(j.Saved.Plans[j.Cluster].Document))
	return err
}
