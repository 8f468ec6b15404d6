// This target has the verbs that ask how values spread: `send`, `bench broadcast`, and the reads of `wait --converged`.
// Nodes that take TRANSACTION messages are left to the targets Inspect and Bench. All others are written to and read
// from as hunt.yaml says, through the hunt's WorkloadClient.
//
//     HuntPlan+Running   decides which of the two ways a running cluster needs
//     LiveCluster        connects a WorkloadClient to a running cluster
//     ValueLedger        knows which node has shown which value, and when to ask again
//     ValuePoller        writes values, and makes the reads that the ledger asks for
//     SendValue          is `send`; it reports the value's wave to the page
//     Agreement          compares the nodes' reads for `wait --converged`
//     BenchKeys          tells that comparison which keys the bench has written
//     Bench/             PolledBench writes values while Churn replaces nodes; the ByteMeter finds the bytes of idle
//                        waits; a SpreadResult goes onto a SpreadPage
