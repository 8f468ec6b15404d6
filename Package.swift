// swift-tools-version: 6.2
import PackageDescription

// A target is named after its folder. It lists the targets directly below it, and may import what those may import.
// docs/internals/architecture.md says what each one contains.

let executables: [Target] = [
    // `supervisor` depends on `node-worker` only so that running one builds both.
    .executable(
        "Sources/Supervisor",
        on: ["BenchRunner", "CExamples", "Check", "Daemon", "NodeWorker", "Send", "Simulate", "Wait", "WireProcess"],
        .unoptimised
    ),
    .executable("Sources/NodeWorker", on: ["BuiltInNode"]),
    // An example of Transport and WebSocket, which the conformance tests drive.
    .executable("Examples/WebSocketEcho", on: ["Transport"]),
]

/// What a person does with a cluster.
let tools: [Target] = [
    .library("Tools/Send", on: ["LiveValues"]),
    .library("Tools/Wait", on: ["LiveValues"], .unoptimised),
    .library("Tools/Bench/BenchRunner", on: ["BenchLoad", "LiveValues"], .unoptimised),
    .library("Tools/LiveValues", on: ["HuntRunner"], .unoptimised),
    .library("Tools/Hunt/HuntRunner", on: ["Copies", "HuntSearch", "Inspect", "Workload"], .unoptimised),
    .library("Tools/Hunt/HuntSearch", on: ["HuntModel"], .unoptimised),
    .library("Tools/Hunt/Workload", on: ["HuntModel", "MaelstromLines", "Submitting", "WireCalls"]),
    .library("Tools/Hunt/HuntModel", on: ["HuntStories", "MaelstromModel"]),
    // The optimiser of Swift 6.3.1 has crashed here, when it inlined `Fault.Kind.direction` into `FaultLedger`.
    .library("Tools/Hunt/HuntStories", on: ["ClusterConfig", "ControlAPI"], .unoptimised),
    // `check` sends the transactions of `bench`.
    .library("Tools/Check", on: ["BenchLoad", "Copies"], .unoptimised),
    .library("Tools/Bench/BenchLoad", on: ["CommandKit", "Submitting"]),
    .library("Tools/Simulate", on: ["Inspect"], .unoptimised),
    .library("Tools/Inspect", on: ["CommandKit", "PageFiles", "Simulation"]),
    .library("Tools/Copies", on: ["CommandKit"], .unoptimised),
    .library("Tools/CommandKit", on: ["WireCalls"]),
]

/// What keeps a cluster running, whatever program its nodes run.
let cluster: [Target] = [
    .library(
        "Cluster/Daemon",
        on: ["APIDescription", "DaemonNetwork", "Gossip", "MaelstromLines", "PageFiles", "Submitting"]
    ),
    .library("Cluster/DaemonNetwork", on: ["WireCalls"]),
    .library("Cluster/Wire/WireProcess", on: ["MaelstromLines", "WireCalls"]),
    .library("Cluster/Wire/WireCalls", on: ["ClusterFiles", "EventLoop", "WireModel"]),
    .library("Cluster/Wire/WireModel", on: ["ControlAPI", "WebSocket"]),
    .library("Cluster/Maelstrom/MaelstromLines", on: ["EventLoop", "MaelstromModel"]),
    .library("Cluster/Maelstrom/MaelstromModel", on: ["ClusterConfig"]),
    .library("Cluster/Page/PageFiles", on: ["CPage", "Hashing"]),
    .cLibrary("Cluster/Page/CPage", exclude: ["files"]),
    .cLibrary("Cluster/CExamples"),
    .library("Cluster/ClusterFiles", on: ["ClusterConfig", "ControlAPI", "Hashing", "Posix"]),
    .library("Cluster/ClusterConfig", on: ["JSON", "Supervision", "YAML"]),
    .library("Cluster/APIDescription", on: ["ControlAPI"], .unoptimised),
    .library("Cluster/ControlAPI", on: ["JSON", "Supervision"]),
    .library("Cluster/Supervision", on: ["Basics"]),
]

/// The built-in node.
let mesh: [Target] = [
    .library("Mesh/BuiltInNode", on: ["ClusterConfig", "Gossip", "Transport", "WireModel"]),
    .library("Mesh/Submitting", on: ["JSON", "Transport"]),
    .library("Mesh/Simulation", on: ["Gossip"], .alwaysOptimised),
    .library("Mesh/Gossip", on: ["JSON", "WebSocket"]),
]

let network: [Target] = [
    .library("Network/Transport", on: ["EventLoop", "WebSocket"]),
    .library("Network/WebSocket", on: ["Basics", "HTTP1", "Hashing"]),
    .library("Network/HTTP1"),
]

let base: [Target] = [
    .library("Base/EventLoop", on: ["Posix"]),
    .library("Base/Posix", on: ["Basics", "CLinux"]),
    .library("Base/JSON", on: ["Basics"]),
    .library("Base/YAML", on: ["Basics"]),
    .library("Base/Hashing", on: ["CIntrinsics"]),
    .library("Base/Basics"),
    .cLibrary("Base/CIntrinsics"),
    .cLibrary("Base/CLinux"),
]

let tests: [Target] =
    [
        "Supervisor",
        "Tools/Hunt/Workload", "Tools/Check", "Tools/Simulate", "Tools/Inspect",
        "Tools/CommandKit", "Tools/Copies", "Tools/Send", "Tools/Wait", "Tools/Bench/BenchRunner", "Tools/LiveValues",
        "Cluster/Daemon", "Cluster/DaemonNetwork", "Cluster/Wire/WireProcess", "Cluster/Wire/WireCalls",
        "Cluster/Wire/WireModel",
        "Cluster/Page/PageFiles", "Cluster/ClusterFiles", "Cluster/ClusterConfig",
        "Cluster/Supervision", "Cluster/Maelstrom/MaelstromLines", "Cluster/Maelstrom/MaelstromModel",
        "Mesh/BuiltInNode", "Mesh/Simulation", "Mesh/Gossip",
        "Network/Transport", "Network/WebSocket", "Network/HTTP1",
        "Base/EventLoop", "Base/Posix", "Base/JSON", "Base/YAML", "Base/Hashing", "Base/Basics",
    ].map { .unitTests(of: $0) } + [
        .unitTests(of: "Tools/Hunt/HuntModel", with: ["HuntSearch"]),
        .unitTests(of: "Cluster/ControlAPI", with: ["APIDescription"]),
        .unitTests(of: "Tools/Bench/BenchLoad", with: ["Gossip"]),
        .tests("SmokeTests", in: "Tests/EndToEnd/smoke", on: ["Supervisor"]),
        .target(
            name: "TestSupport",
            dependencies: ["Posix"],
            path: "Tests/Support/TestSupport",
            swiftSettings: Build.usual.settings,
            // Swift Build passes an executable's linker flags on to its tests, even in a debug build. The last flag wins.
            linkerSettings: [.unsafeFlags(["-no-static-executable"])]
        ),
    ]

let package = Package(
    name: "supervisor",
    products: [
        .executable(name: "supervisor", targets: ["Supervisor"]),
        .executable(name: "node-worker", targets: ["NodeWorker"]),
        .executable(name: "websocket-echo", targets: ["WebSocketEcho"]),
    ],
    targets: withIndirectDependencies(executables + tools + cluster + mesh + network + base + tests),
    swiftLanguageModes: [.v6]
)

// MARK: How targets are built

/// Makes each target depend on all libraries below it.
///
/// SwiftPM compiles a target again only if a direct dependency has changed. After `git pull`, a target that imports a
/// lower one would keep its old code, and the build could fail to link.
func withIndirectDependencies(_ targets: [Target]) -> [Target] {
    let direct = Dictionary(uniqueKeysWithValues: targets.map { ($0.name, $0.dependencyNames) })
    func below(_ name: String) -> Set<String> {
        direct[name, default: []].reduce([]) { $0.union([$1]).union(below($1)) }
    }
    for target in targets {
        let indirect = below(target.name).subtracting(target.dependencyNames)
        let libraries = targets.filter { $0.type == .regular && indirect.contains($0.name) }
        target.dependencies += libraries.map { .byName(name: $0.name) }
    }
    return targets
}

/// Warnings are errors only in `.ci/run`, so that a later compiler can still build this package.
enum Build {
    /// Optimised in a release.
    case usual
    /// For code that runs once for each command, or waits for nodes. It compiles five times as fast, and every newcomer
    /// waits for the first build.
    case unoptimised
    /// For code whose tests save more time than the optimiser takes.
    case alwaysOptimised
    /// One run of the compiler for all files, because each further run would expand the macros of the tests again.
    case inOneBatch

    var settings: [SwiftSetting] {
        let inRelease = [
            // The checks for overlapping accesses cost a node 2 % of its instructions.
            "-enforce-exclusivity=unchecked",
            // A node starts sooner if it finds generic types by direct calls instead of by their names.
            "-Xfrontend", "-disable-concrete-type-metadata-mangled-name-accessors",
            // A profile or a stack trace needs no more than the line tables.
            "-Xfrontend", "-gline-tables-only",
        ]
        // Swift Build does not expect the output of `-whole-module-optimization` in a debug build.
        let oneBatch = [
            "-driver-batch-count", "1", "-driver-batch-size-limit", "1000", "-no-emit-module-separately-wmo",
        ]
        let always: [String] =
            switch self {
            case .usual: []
            case .unoptimised: ["-Onone", "-no-emit-module-separately-wmo"]
            case .alwaysOptimised: oneBatch + ["-O"]
            case .inOneBatch: oneBatch
            }
        return [.unsafeFlags(inRelease, .when(configuration: .release)), .unsafeFlags(always)]
    }
}

extension Target {
    var dependencyNames: [String] {
        dependencies.compactMap { if case .byNameItem(let name, _) = $0 { name } else { nil } }
    }

    static func library(_ folder: String, on below: [Dependency] = [], _ build: Build = .usual) -> Target {
        .target(name: name(of: folder), dependencies: below, path: "Sources/\(folder)", swiftSettings: build.settings)
    }

    static func cLibrary(_ folder: String, exclude: [String] = []) -> Target {
        .target(name: name(of: folder), path: "Sources/\(folder)", exclude: exclude)
    }

    /// A release executable carries the Swift runtime and the C library, so that a node starts sooner and touches less
    /// memory. Debug builds stay dynamic, because the test bundle links against them.
    static func executable(_ path: String, on below: [Dependency], _ build: Build = .usual) -> Target {
        // Without `nostart-stop-gc`, lld drops the tables of protocol conformances from the objects of Swift Build.
        let flags = ["-static-executable", "-use-ld=lld", "-Xlinker", "-z", "-Xlinker", "nostart-stop-gc"]
        return .executableTarget(
            name: name(of: path),
            dependencies: below,
            path: path,
            swiftSettings: build.settings,
            linkerSettings: [.unsafeFlags(flags, .when(configuration: .release))]
        )
    }

    static func unitTests(of folder: String, with others: [Dependency] = []) -> Target {
        let subject = name(of: folder)
        return .tests("\(subject)Tests", in: "Tests/Unit/\(folder)Tests", on: [.byName(name: subject)] + others)
    }

    static func tests(_ name: String, in path: String, on below: [Dependency]) -> Target {
        .testTarget(
            name: name,
            dependencies: below + ["TestSupport"],
            path: path,
            swiftSettings: Build.inOneBatch.settings
        )
    }

    private static func name(of folder: String) -> String { String(folder.split(separator: "/").last ?? "") }
}
