// Package cluster groups the code that talks to a running cluster and judges it:
//
//   - the clients of the v2 and the v3 API, the route to a member, and the cluster ID that a job is bound to;
//   - the survey and the quorum, compaction, and the counters and progress of members;
//   - every request that clients can feel: hashes, snapshots, and keys in pages. That includes the estimate of their
//     cost from a member's metrics, such as its memory and its quota.
//
// The group must not know the data of stopped members, or backups.
package cluster
