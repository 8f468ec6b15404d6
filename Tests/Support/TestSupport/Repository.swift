/// Returns the absolute path of a file of the repository, such as `docs/README.md`.
package func repositoryPath(_ path: String) -> String {
    "\(#filePath.dropLast("Tests/Support/TestSupport/Repository.swift".count))\(path)"
}
