// This target writes values to a running cluster and reads them back, for `send`, `wait` and `bench`. It sends the
// requests that hunt.yaml describes, through the hunt's WorkloadClient.
//
//     HuntPlan+Running   decides whether to do that, or to use TRANSACTION messages
//     WebSocketProbe     tests whether the nodes accept WebSocket connections
//     LiveCluster        connects a WorkloadClient to a running cluster
//     ValueLedger        knows which node has shown which value, and when to ask again
//     ValuePoller        writes values, and makes the reads that the ledger asks for
//     BenchKeys          tells `wait --converged` which keys the bench has written
