import ClusterConfig
import ControlAPI
import JSON

/// A document with sentences. The daemon writes the labels of the nodes into them just before it sends or stores it.
package protocol LabelledDocument: APIDocument {
    func labelled(with labels: NodeLabels) -> Self
}

extension NodeRegistry {
    /// Returns a document as it is sent.
    package func json(of document: some LabelledDocument) -> JSONValue {
        labels.isEmpty ? document.json : document.labelled(with: labels).json
    }
}

extension NodeSettings {
    /// Names the node in a sentence: by its label, or as `node-2 (web)`.
    package var mention: Sentence { .node(name, role: role?.name) }
}

extension APIError: LabelledDocument {
    package func labelled(with labels: NodeLabels) -> Self {
        // These errors are about the words of cluster.yaml or of the request, so they keep `node-N`.
        if code == .configuration || code == .badRequest { return self }
        var error = self
        error.message = message.labelled(with: labels)
        return error
    }
}

extension BatchReceipt: LabelledDocument {
    package func labelled(with labels: NodeLabels) -> Self {
        BatchReceipt(results.map { $0.mapError { $0.labelled(with: labels) } })
    }
}

extension ClusterEvent: LabelledDocument {
    package func labelled(with labels: NodeLabels) -> Self {
        var event = self
        event.message = message.labelled(with: labels)
        event.crash = crash?.labelled(with: labels)
        return event
    }
}

extension ClusterStatus: LabelledDocument {
    package func labelled(with labels: NodeLabels) -> Self {
        var status = self
        status.nodes = nodes.map { $0.labelled(with: labels) }
        status.notes = notes.labelled(with: labels)
        status.unreached = unreached.labelled(with: labels)
        status.caveats = caveats.labelled(with: labels)
        status.interruptions = interruptions.labelled(with: labels)
        status.otherPools = otherPools.map {
            let note = $0.note.labelled(with: labels)
            return OtherPool($0.place, of: $0.node, transactions: $0.transactions, path: $0.path, note: note)
        }
        return status
    }
}

extension NodeStatus: LabelledDocument {
    package func labelled(with labels: NodeLabels) -> Self {
        var status = self
        status.reason = reason?.labelled(with: labels)
        if let found = lastExit?.explanation {
            status.lastExit?.explanation = .init(found.summary.labelled(with: labels), advice: found.advice)
        }
        return status
    }
}

extension AffectedNodes: LabelledDocument {
    package func labelled(with labels: NodeLabels) -> Self {
        var answer = self
        answer.notes = notes.labelled(with: labels)
        answer.keptPools = keptPools.map {
            KeptPool(node: $0.node, reason: $0.reason.labelled(with: labels), path: $0.path, command: $0.command)
        }
        return answer
    }
}

extension PowerCutResult: LabelledDocument {
    package func labelled(with labels: NodeLabels) -> Self {
        var result = self
        result.notes = notes.labelled(with: labels)
        return result
    }
}

extension FileUse: LabelledDocument {
    package func labelled(with labels: NodeLabels) -> Self {
        FileUse(hasChanges: hasChanges, hasSynchronousFiles: hasSynchronousFiles, notes: notes.labelled(with: labels))
    }
}

extension HookProgress: LabelledDocument {
    package func labelled(with labels: NodeLabels) -> Self {
        HookProgress(
            isComplete: isComplete,
            hasStarted: hasStarted,
            isHookRunning: isHookRunning,
            failure: failure?.labelled(with: labels)
        )
    }
}

extension Comparison: LabelledDocument {
    package func labelled(with labels: NodeLabels) -> Self {
        var comparison = self
        comparison.problem = problem?.labelled(with: labels)
        return comparison
    }
}
