import ClusterFiles
import Copies
import Posix

/// Stores temporary copies of the nodes' folders from lives that broke a promise. Once the hunt has chosen the life to
/// report, it saves that life's copy with the finding.
///
/// Folders can be copied only at the end of a life, but the shrinker may choose that life's story much later. The copies
/// lie in the temporary clusters, so they go away with those even if the hunt is killed.
struct CandidateFolders {
    /// By the places of the candidates.
    private var copies: [Int: Result<(folders: KeptFolders, mesh: TemporaryMesh), SystemCallError>] = [:]

    /// Call this before the life's cluster is reset.
    mutating func add(_ life: Life, _ evidence: Evidence, as place: Int, keeping contenders: [Int] = []) {
        let others = copies.keys.filter { !contenders.contains($0) }
        for dropped in [place] + others { remove(dropped) }
        let mesh = life.cluster.mesh
        let folders = KeptFolders(path: "\(mesh.layout.stateFolder)/kept-\(place)")
        copies[place] = Result { () throws(SystemCallError) in
            _ = try folders.save(from: mesh, story: life.story.text(comments: evidence.comments))
            return (folders, mesh)
        }
    }

    /// Gives a finding the folders of a candidate, or none. Returns why they are missing; nil if they are there.
    func install(_ place: Int, as target: KeptFolders, masking secrets: Secrets) throws(SystemCallError) -> String? {
        guard try target.delete() else { return "\(target.path) is not the hunt's" }
        guard let (folders, mesh) = try copies[place]?.get() else { return "many other stories had seemed better" }
        _ = try target.save(from: folders, in: mesh, masking: secrets)
        return nil
    }

    mutating func removeAll() {
        for place in copies.keys { remove(place) }
    }

    private mutating func remove(_ place: Int) {
        // What cannot be deleted now goes with its cluster.
        _ = try? copies.removeValue(forKey: place)?.get().folders.delete()
    }
}
