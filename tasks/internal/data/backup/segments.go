package backup

import (
	"context"
	"path"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
	"github.com/etcdplay/etcdplay/tasks/internal/format/store"
)

// SegmentFolder has the segments of a continuous backup. It is inside the cluster's folder, where the service of a timer
// may write.
const SegmentFolder = "segments"

// LocateSegments returns the cluster's folder in a place as a place of its own, which has segmentFolder.
func LocateSegments(p engine.BackupPlace, cluster string) engine.BackupPlace {
	if p.S3 == nil {
		p.Directory = path.Join(p.Directory, cluster)
		return p
	}
	p.S3 = new(*p.S3)
	p.S3.Prefix = path.Join(p.S3.Prefix, cluster)
	return p
}

// SegmentFile returns the name of a segment in the place that locateSegments returns.
func SegmentFile(n segment.Name) string { return SegmentFolder + "/" + n.String() }

// endFile returns the name of the file which says that the recording was ended on purpose after a range.
func endFile(r segment.Range) string {
	return SegmentFile(r.Segments[len(r.Segments)-1]) + EndSuffix
}

const EndSuffix = ".ended"

// listSegments returns the segments of the task's cluster in a place. Other files are ignored.
func listSegments(ctx context.Context, l engine.Look, p engine.BackupPlace) ([]segment.Name, error) {
	names, _, err := ListSegmentFolder(ctx, l, p)
	return names, err
}

// ListSegmentFolder is listSegments that also returns the names of the other files.
func ListSegmentFolder(ctx context.Context, l engine.Look, p engine.BackupPlace) (names []segment.Name, others []string, err error) {
	r, err := store.Open(ctx, l, LocateSegments(p, l.Cluster.Name))
	if err != nil {
		return nil, nil, err
	}
	defer r.Close()
	files, err := r.List(ctx, SegmentFolder+"/")
	for _, f := range files {
		if n, ok := segment.ParseName(path.Base(f.Name)); ok {
			names = append(names, n)
		} else {
			others = append(others, f.Name)
		}
	}
	return names, others, err
}

// ListBases returns the complete backups among all that are in a place.
func ListBases(all []Backup, place string) (bases []segment.Base) {
	for _, b := range all {
		if b.State == Complete && b.Place == place {
			bases = append(bases, b.AsBase())
		}
	}
	return bases
}

func (b Backup) AsBase() segment.Base {
	base := segment.Base{Name: b.Name, ClusterID: b.ClusterID, Revision: b.Revision, Taken: b.Taken, Version: b.Version}
	base.IsOfOddMember = b.IsOfOddMember()
	for _, known := range b.Breaks {
		end := known.Time
		if known.Return != nil {
			end = known.Return.InterimEnd
		}
		if end.After(base.LastBreak) {
			base.LastBreak = end
		}
		if known.IsLoss() && known.Revision > b.Revision {
			base.LostRevision = known.Revision
		}
	}
	return base
}

func isTrusted(b segment.Base) bool { return !b.IsOfOddMember }
