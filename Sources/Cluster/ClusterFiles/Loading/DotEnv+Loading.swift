import Basics
import ClusterConfig
import ControlAPI
import Posix
import Supervision

extension DotEnv {
    /// Reads the `.env` in a node's folder. There are no settings if it is missing, or if it is a folder, such as a
    /// virtual environment of Python.
    package static func load(from folder: String) throws(SystemCallError) -> DotEnv {
        let path = "\(folder)/.env"
        let info = try FileInfo.ifExists(at: path, followingLinks: true)
        return DotEnv(info == nil || info?.kind == .folder ? [] : try File.read(path, limitInBytes: limitInBytes))
    }

    /// Returns the `.env` of a node's folder with a new `PORT`; nil if the user has written another port there.
    package static func file(in folder: String, withPortMovedFrom old: Int, to new: Int) throws(SystemCallError)
        -> NodeFile?
    {
        guard try load(from: folder)["PORT"] == String(old) else { return nil }
        let contents = try File.read("\(folder)/.env", limitInBytes: limitInBytes)
        return NodeFile(path: ".env", contents: setting("PORT", to: String(new), in: contents))
    }

    /// Returns what the user should know about the `.env` of these nodes. A line that several nodes have from their
    /// template is named once.
    package static func notes(about nodes: [NodeName], in layout: Layout, labels: @autoclosure () -> NodeLabels)
        -> [String]
    {
        var named: Set<Remark> = []
        return nodes.flatMap { node -> [String] in
            do throws(SystemCallError) {
                let remarks = try load(from: layout.nodePath(node)).remarks
                if remarks.isEmpty || isCopiedFromProject(in: node, layout) { return [] }
                return remarks.filter { named.insert($0).inserted }.map { $0.description(in: "\(node)/.env") }
            } catch {
                return ["\(labels().label(of: node)) gets no variables from its .env: \(error)"]
            }
        }
    }

    /// Returns whether a node has the project's own `.env`. The supervisor takes no variables from that file.
    private static func isCopiedFromProject(in node: NodeName, _ layout: Layout) -> Bool {
        guard let plan = try? ClusterPlan.load(layout) else { return false }
        let template = plan.role(named: FolderIdentity.role(in: layout.nodePath(node))?.name)?.template ?? plan.template
        guard template.folder == nil else { return false }
        return (try? TemplateListing(template, in: layout))?.files[NodeTemplate.settingsFile] != nil
    }
}
