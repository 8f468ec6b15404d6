import ClusterConfig
import ClusterFiles
import ControlAPI
import NodeDisk
import Planning
import Posix
import WireCalls

// The daemon checks a start before it changes anything, and the command only prints the result.
//
//     DescriptorNeed       compares the open files that the cluster needs with the limit
//     WorkerProgram        finds the programs of nodes, hooks and readiness checks; it is in the target NodeDisk
//     PortCheck            tries each port, and names the process that holds it

/// Checks what can prevent nodes from starting on this machine.
package struct Preflight {
    let plan: ClusterPlan
    let layout: Layout
    let loopback: Loopback

    /// Checks the nodes that a request covers.
    func check(_ needs: MachineNeeds, _ templates: Templates, environment: [String: String], isInUse: Bool)
        throws(APIError)
    {
        if needs.hasNewNodes { try DescriptorNeed(needs.all.count, of: plan).check(isInUse: isInUse) }
        let selected = needs.programs
        try requireDirectories(of: selected)
        try WorkerProgram.require(
            filled(selected, among: needs.all, environment),
            in: templates,
            environment: environment
        )
        // The programs of hooks, of the readiness check and of the validator run only after the folders are made.
        for role in plan.allRoles {
            guard var node = selected.first(where: { $0.role?.name == role.name }) else { continue }
            let ready =
                role.name != nil && node.name == needs.all.first(where: { !$0.isJob })?.name
                ? plan.hooks.commands[.ready] : nil
            let others = [ready.map { ("hooks.ready", $0) }, node.validator.map { (MeshPolicy.validatorKey, $0) }]
            for (key, command) in role.commands + others.compactMap(\.self) {
                node.program = NodeProgram(command: command, key: key + (role.name.map { " of the role \($0)" } ?? ""))
                try WorkerProgram.require(
                    filled([node], among: needs.all, environment),
                    in: templates,
                    environment: environment
                )
            }
        }
        try PortCheck(layout: layout, loopback: loopback, vacated: needs.vacated).check(
            needs.idle,
            new: needs.withNewPorts
        )
    }

    /// Checks that a new daemon can hold the recorded nodes, and that those which it will start again have their ports.
    package static func checkRestart(
        of record: ClusterRecord?,
        by plan: ClusterPlan,
        in layout: Layout,
        _ loopback: Loopback = Loopback()
    ) throws(APIError) {
        guard let record else { return }
        try DescriptorNeed(record.nodes.count, of: plan).check()
        let isAlive = { record.isAlive($0, in: layout) }
        if (record.hosts != nil) != (plan.hosts == .separate), record.nodes.contains(where: isAlive) {
            throw APIError(
                .configuration,
                "`hosts` has changed in \(layout.configFile), which cannot be applied to a running cluster\n"
                    + "Apply the change with: supervisor down --keep && supervisor up"
            )
        }
        let ended = record.nodes.filter { $0.isMeantToRun && !isAlive($0) }
        try PortCheck(layout: layout, loopback: loopback).check(ended.map(plan.node))
    }

    /// Checks that each `directory` is safe from `down`, and that it exists, unless the hook `setup` or a job may yet make it.
    private func requireDirectories(of nodes: [NodeSettings]) throws(APIError) {
        for node in nodes where node.worker.directory != nil {
            let path = node.workingPath(in: layout)
            if node.worker.directory?.contains("{{") == false, layout.isInNodeFolder(Directory.resolved(path)) {
                throw APIError(
                    .configuration,
                    "the `directory` \(path) is inside a node's folder, which `down` deletes; choose another directory"
                )
            }
            guard plan.hooks.commands[.setup] == nil, !path.isWithin(layout.nodePath(node.name)),
                (try? FileInfo(at: path, followingLinks: true))?.kind != .folder,
                !nodes.contains(where: { $0.isJob && node.comesAfter($0) })
            else { continue }
            throw APIError(
                .configuration,
                "\(node.nameWithRole) cannot run in \(path): there is no such folder; create it, or correct `directory`"
            )
        }
    }

    private func filled(_ nodes: [NodeSettings], among all: [NodeSettings], _ environment: [String: String])
        throws(APIError) -> [NodeSettings]
    {
        do throws(TemplateError) {
            return try nodes.map { node throws(TemplateError) in
                let filled = try node.filled(among: all)
                // The files may set PATH. One that cannot be read is yet to be written by a hook.
                return (try? filled.withVariablesOfFiles(in: layout, inheriting: environment)) ?? filled
            }
        } catch {
            throw APIError(.configuration, "\(layout.configFile): \(error.message)")
        }
    }
}
