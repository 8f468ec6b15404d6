import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix
import WireCalls

// The daemon checks a start before it changes anything, and the command only prints the result.
//
//     ClusterSetup         loads cluster.yaml and the template; ConfigurationCheck notices later edits
//     HostClaim            reserves the addresses of separate hosts
//     DescriptorNeed       compares the open files that the cluster needs with the limit
//     WorkerProgram        finds the programs of nodes, hooks and readiness checks
//     PortCheck            tries each port, and names the process that holds it

/// Checks what can prevent nodes from starting on this machine.
struct Preflight {
    let plan: ClusterPlan
    let layout: Layout
    var loopback = Loopback()

    /// Checks the nodes that a request covers, and returns their programs by node number.
    func check(_ changes: Changes, _ template: TemplateFolder, isInUse: Bool) throws(APIError) -> [Int: WorkerProgram] {
        let new = changes.create.map(\.settings)
        if !new.isEmpty { try DescriptorNeed(changes.all.count, of: plan).check(isInUse: isInUse) }
        let selected = (changes.existing + new).sorted(on: \.number)
        let programs = try WorkerProgram.find(filled(selected, among: changes.all), in: template)
        // The programs of hooks and of the readiness check run only after the folders are made.
        for (key, command) in plan.commands {
            guard var node = selected.first else { break }
            node.program = NodeProgram(command: command, key: key)
            _ = try WorkerProgram.find(filled([node], among: changes.all), in: template)
        }
        try PortCheck(layout: layout, loopback: loopback).check(changes.idle, new: new)
        return programs
    }

    /// Checks that a new daemon can hold the recorded nodes, and that those which it will start again have their ports.
    func checkRestart(of record: ClusterRecord?) throws(APIError) {
        guard let record else { return }
        try DescriptorNeed(record.nodes.count, of: plan).check()
        let ended = record.nodes.filter { node in
            node.isMeantToRun && (try? record.identity(of: node, in: layout)?.isAlive()) != true
        }
        try PortCheck(layout: layout, loopback: loopback).check(ended.map(plan.node))
    }

    private func filled(_ nodes: [NodeSettings], among all: [NodeSettings]) throws(APIError) -> [NodeSettings] {
        do throws(TemplateError) {
            return try nodes.map { node throws(TemplateError) in try plan.filled(node, among: all) }
        } catch {
            throw APIError(.configuration, "\(layout.configFile): \(error.message)")
        }
    }
}
