package jobs

// Sacrifice is what a playbook gives up, so that its run cannot be undone.
type Sacrifice int

const (
	Nothing   Sacrifice = iota
	StrayData           // of an etcd that is not a member
	Member              // with its data
	Cluster             // with the data of all hosts
)

// Playbook describes a shipped playbook.
type Playbook struct {
	Job         Job
	GivesUp     Sacrifice
	OnlyBacksUp bool

	// The other fields say what an interrupted run may have left.

	Masks            bool     // units, which it unmasks before its end
	Stops            bool     // members that are to stay stopped
	Forces           bool     // a new cluster, by force-new-cluster
	UndoesRestore    bool     // and so moves old data back
	ChangesOnlyFiles bool     // and neither the members nor their data
	Temporary        []string // settings that it takes back before its end
}

// Describe returns the zero value for a playbook that is not shipped.
func Describe(playbook string) Playbook { return shipped[playbook] }

// shipped has every shipped playbook. A plan derives the Job from the playbook's tasks instead. Tests hold that both agree.
var shipped = map[string]Playbook{
	"backup":                {Job: NoJob, OnlyBacksUp: true},
	"defrag":                {Job: NoJob},
	"defrag-member":         {Job: NoJob},
	"disable-auth":          {Job: NoJob},
	"disarm-alarm":          {Job: NoJob},
	"end-downgrade":         {Job: NoJob},
	"free-space":            {Job: NoJob},
	"leave-member":          {Job: NoJob},
	"move-leader":           {Job: NoJob},
	"promote-member":        {Job: NoJob},
	"prune-backups":         {Job: NoJob, OnlyBacksUp: true},
	"purge":                 {Job: NoJob},
	"reboot-member":         {Job: NoJob},
	"restore-keys":          {Job: NoJob},
	"rolling-reboot":        {Job: NoJob},
	"schedule":              {Job: NoJob},
	"snapshot-v3":           {Job: NoJob, OnlyBacksUp: true},
	"stop-member":           {Job: NoJob, Stops: true},
	"stop-stray":            {Job: NoJob, GivesUp: StrayData},
	"restart-member":        {Job: Restart},
	"rolling-restart":       {Job: Restart},
	"start-member":          {Job: Restart},
	"configure":             {Job: Configure, ChangesOnlyFiles: true},
	"configure-member":      {Job: Configure, ChangesOnlyFiles: true},
	"enable-jwt":            {Job: Configure},
	"move-data":             {Job: Configure, Masks: true},
	"move-data-member":      {Job: Configure, Masks: true},
	"join-member":           {Job: Replace, GivesUp: Member, Masks: true},
	"replace-member":        {Job: Replace, GivesUp: Member, Masks: true},
	"remove-member":         {Job: Remove, GivesUp: Member},
	"restore-v3":            {Job: Restore, GivesUp: Cluster, Masks: true},
	"undo-restore":          {Job: Restore, Masks: true, UndoesRestore: true},
	"force-new-cluster-v2":  {Job: Recover, GivesUp: Cluster, Masks: true, Forces: true},
	"recover-quorum-v3":     {Job: Recover, GivesUp: Cluster, Masks: true},
	"match-version":         {Job: Upgrade},
	"upgrade":               {Job: Upgrade, ChangesOnlyFiles: true, Temporary: []string{"snapshot-count"}},
	"upgrade-check":         {Job: Upgrade},
	"upgrade-member":        {Job: Upgrade, ChangesOnlyFiles: true, Temporary: []string{"snapshot-count"}},
	"upgrade-release":       {Job: Upgrade, ChangesOnlyFiles: true, Temporary: []string{"snapshot-count"}},
	"downgrade":             {Job: Downgrade, ChangesOnlyFiles: true, Temporary: []string{"snapshot-count"}},
	"clear-package":         {Job: AddNode},
	"join-member-v2":        {Job: AddNode, Masks: true},
	"prepare-host":          {Job: AddNode},
	"provision-member":      {Job: AddNode},
	"scale":                 {Job: AddNode, Masks: true},
	"change-address":        {Job: MoveNode, Masks: true},
	"change-address-member": {Job: MoveNode},
	"bootstrap":             {Job: Bootstrap},
	"enable-auth":           {Job: EnableAuth},
	"certificates-member":   {Job: Renew},
	"renew-certificates":    {Job: Renew},
	"authority-member":      {Job: RotateCA},
	"rotate-ca":             {Job: RotateCA},
	"enable-tls":            {Job: EnableTLS},
	"enable-tls-member":     {Job: EnableTLS},
	"first-certificates":    {Job: EnableTLS},
	"move-cluster":          {Job: MoveCluster},
}
