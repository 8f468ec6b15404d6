import Basics
import ClusterConfig
import Posix

extension NodeSettings {
    /// Returns the folder in which the node's program, its hooks and `exec` run.
    package func workingPath(in layout: Layout) -> String {
        worker.directory == nil ? layout.nodePath(name) : File.normalised(layout.path(of: workingDirectory))
    }

    /// Reads the files of `env_file`. A later one overrides an earlier one.
    ///
    /// - Parameter inherited: the values for `${NAME}` that the files do not set.
    package func variablesOfFiles(in layout: Layout, inheriting inherited: [String: String]) throws(TemplateError)
        -> [String: String]
    {
        var values: [String: String] = [:]
        var known = inherited
        let budget = ExpansionBudget.forVariables()
        for path in worker.environmentFiles {
            let contents: [UInt8]
            do {
                contents = try File.read(layout.path(of: path), limitInBytes: DotEnv.limitInBytes)
            } catch {
                throw TemplateError(file: path, message: "\(error)")
            }
            let file = try EnvironmentFile(contents, path: path, variables: known, budget)
            if let error = file.errors(in: path).first { throw error }
            known = file.known
            values.merge(file.values) { _, later in later }
        }
        return values
    }

    /// Returns these settings with the variables of `env_file` beneath those of `env`. Fill the placeholders first, because
    /// the files have none.
    package func withVariablesOfFiles(in layout: Layout, inheriting inherited: [String: String]) throws(TemplateError)
        -> NodeSettings
    {
        var settings = self
        settings.worker.environment.merge(try variablesOfFiles(in: layout, inheriting: inherited)) { own, _ in own }
        return settings
    }
}
