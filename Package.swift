// swift-tools-version: 6.3
import PackageDescription

#if !os(Linux)
    #error(
        "supervisor needs Linux. The section 'Limits' of README.md explains how to get Linux on a Mac or on Windows."
    )
#endif

// A target is named after its folder. It lists the targets that it imports, except those that they depend on.
// docs/internals/architecture.md says what each one contains.

let executables: [Target] = [
    // `supervisor` depends on `node-worker` only so that running one builds both.
    .executable(
        "Sources/Supervisor",
        on: [
            "BenchRunner", "Check", "DaemonAPI", "Export", "Init", "MaelstromRunner", "NodeWorker", "Send", "Simulate",
            "Wait", "WireProcess",
        ],
        optimised: .never
    ),
    .executable("Sources/NodeWorker", on: ["BuiltInNode"]),
    // An example of Transport and WebSocket, which the conformance tests drive.
    .executable("Examples/WebSocketEcho", on: ["Transport"]),
]

/// What a person does with a cluster.
let tools: [Target] = [
    .library("Tools/Init", on: ["CExamples", "CommandKit"], optimised: .never),
    .library("Tools/Export", on: ["CommandKit"], optimised: .never),
    .library("Tools/Send", on: ["Inspect", "LiveValues"]),
    .library("Tools/Wait", on: ["LiveValues"], optimised: .never),
    .library("Tools/Bench/BenchRunner", on: ["BenchLoad", "Copies", "LiveValues", "PageFiles"], optimised: .never),
    .library("Tools/LiveValues", on: ["Workload"], optimised: .never),
    .library("Tools/MaelstromRunner", on: ["HuntRunner"], optimised: .never),
    .library("Tools/Hunt/HuntRunner", on: ["Copies", "HuntSearch", "Inspect", "Workload"], optimised: .never),
    .library("Tools/Hunt/HuntSearch", on: ["HuntModel"], optimised: .never),
    .library("Tools/Workload", on: ["CommandKit", "HuntModel", "MaelstromLines", "Submitting", "WireCalls"]),
    .library("Tools/Hunt/HuntModel", on: ["HuntStories", "MaelstromModel"]),
    // The optimiser of Swift 6.3.1 has crashed here, when it inlined `Fault.Kind.direction` into `FaultLedger`.
    .library("Tools/Hunt/HuntStories", on: ["ClusterConfig", "ControlAPI"], optimised: .never),
    // `check` sends the transactions of `bench`.
    .library("Tools/Check", on: ["BenchLoad", "Copies"], optimised: .never),
    .library("Tools/Bench/BenchLoad", on: ["CommandKit", "Submitting"]),
    .library("Tools/Simulate", on: ["Inspect"], optimised: .never),
    .library("Tools/Inspect", on: ["CommandKit", "PageFiles", "Simulation"]),
    .library("Tools/Copies", on: ["CommandKit", "WireCalls"], optimised: .never),
    .library("Tools/CommandKit", on: ["ClusterFiles", "EventLoop", "HTTP1"]),
]

/// What keeps a cluster running, whatever program its nodes run.
let cluster: [Target] = [
    .library("Cluster/DaemonAPI", on: ["APIDescription", "Daemon", "PageFiles"]),
    .library("Cluster/Daemon", on: ["DaemonNetwork", "Gossip", "MaelstromLines", "NodeDisk", "Submitting"]),
    .library("Cluster/NodeDisk", on: ["ClusterFiles", "EventLoop", "Planning"]),
    .library("Cluster/Planning", on: ["ClusterConfig", "ControlAPI"]),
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
    .library("Cluster/APIDescription", on: ["ControlAPI"], optimised: .never),
    .library("Cluster/ControlAPI", on: ["JSON", "Supervision"]),
    .library("Cluster/Supervision", on: ["Basics"]),
]

/// The built-in node.
let mesh: [Target] = [
    .library("Mesh/BuiltInNode", on: ["ControlAPI", "Gossip", "Transport"]),
    .library("Mesh/Submitting", on: ["JSON", "Transport"]),
    .library("Mesh/Simulation", on: ["Gossip"]),
    .library("Mesh/Gossip", on: ["JSON", "WebSocket"], optimised: .always),
]

let network: [Target] = [
    .library("Network/Transport", on: ["EventLoop", "WebSocket"]),
    .library("Network/WebSocket", on: ["Basics", "HTTP1", "Hashing"], optimised: .always),
    .library("Network/HTTP1"),
]

let base: [Target] = [
    .library("Base/EventLoop", on: ["Posix"]),
    .library("Base/Posix", on: ["Basics", "CLinux"]),
    .library("Base/JSON", on: ["Basics"], optimised: .always),
    .library("Base/YAML", on: ["Basics"]),
    .library("Base/Hashing", on: ["CIntrinsics"], optimised: .always),
    .library("Base/Basics", optimised: .always),
    .cLibrary("Base/CIntrinsics"),
    .cLibrary("Base/CLinux"),
]

let tests: [Target] =
    [
        "Supervisor",
        "Tools/Workload", "Tools/Check", "Tools/Simulate", "Tools/Inspect",
        "Tools/CommandKit", "Tools/Copies", "Tools/Send", "Tools/Wait", "Tools/Bench/BenchRunner", "Tools/LiveValues",
        "Cluster/Planning", "Cluster/DaemonNetwork", "Cluster/Wire/WireProcess", "Cluster/Wire/WireCalls",
        "Cluster/Wire/WireModel",
        "Cluster/Page/PageFiles", "Cluster/ClusterFiles", "Cluster/ClusterConfig",
        "Cluster/Supervision", "Cluster/Maelstrom/MaelstromLines", "Cluster/Maelstrom/MaelstromModel",
        "Mesh/BuiltInNode", "Mesh/Simulation", "Mesh/Gossip",
        "Network/Transport", "Network/WebSocket", "Network/HTTP1",
        "Base/EventLoop", "Base/Posix", "Base/JSON", "Base/YAML", "Base/Hashing", "Base/Basics",
    ].map { .unitTests(of: $0) } + [
        .unitTests(of: "Tools/Init", excluding: ["Cases"]),
        .unitTests(of: "Tools/Export", excluding: ["Cases"]),
        .unitTests(of: "Tools/Hunt/HuntModel", with: ["HuntSearch"]),
        .unitTests(of: "Cluster/Daemon", with: ["DaemonAPI"]),
        .unitTests(of: "Cluster/ControlAPI", with: ["APIDescription"]),
        .unitTests(of: "Tools/Bench/BenchLoad", with: ["Gossip"]),
        .tests("SmokeTests", in: "Tests/EndToEnd/smoke", on: ["Supervisor"]),
        .target(
            name: "TestSupport",
            dependencies: ["Posix", "Supervision"],
            path: "Tests/Support/TestSupport",
            swiftSettings: Optimisation.inRelease.settings,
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

/// Says when the optimiser runs on a target. An optimised target takes about five times as long to compile.
enum Optimisation {
    /// For the code that reads every byte of every transaction.
    case always
    /// The default. It includes the daemon and its client, because `status` of 100 nodes would take twice as long.
    case inRelease
    /// For code that runs once for each command, or waits for nodes.
    case never

    /// Warnings are errors only in `.ci/run`, so that a later compiler can still build this package.
    var settings: [SwiftSetting] {
        [
            .unsafeFlags(isForDebugger ? [] : quickFlags, .when(configuration: .debug)),
            .unsafeFlags(releaseFlags, .when(configuration: .release)),
        ]
    }

    /// The debug configuration is the *quick build*, which `swift run` and `swift test` share.
    private var quickFlags: [String] {
        // Each run of the compiler parses the whole target, so use only one run for each core. Whole-module mode is
        // faster still, but it is not incremental, and Swift Build fails with it in this configuration.
        var flags = ["-driver-batch-size-limit", "1000"]
        // Neither the program nor its tests need an index of the standard library, debug information, or LLVM's check
        // of the compiler's own output.
        flags += ["-index-ignore-system-modules"]
        flags += privateOption("-gnone")
        flags += privateOption("-disable-llvm-verify")
        if self == .always {
            // `-O` alone would remove the assertions, and the bounds checks of unsafe buffers.
            flags += ["-O", "-assert-config", "Debug"]
        }
        return flags
    }

    private var releaseFlags: [String] {
        // A process starts a third sooner if it finds generic types by direct calls instead of by their names.
        var flags = privateOption("-disable-concrete-type-metadata-mangled-name-accessors")
        // A profile or a stack trace needs no more than the line tables.
        flags += privateOption("-gline-tables-only")
        if self == .never {
            flags += ["-Onone"]
        }
        return flags
    }
}

/// Returns the flags that pass a private option to the compiler, or no flags if we have not tested this compiler.
///
/// A new version of Swift may drop a private option, and would then refuse to build the package. These options only
/// save time, so the package also has to build without them. CONTRIBUTING.md says how to admit a new version.
func privateOption(_ option: String) -> [String] {
    #if compiler(<6.4)
        return ["-Xfrontend", option]
    #else
        return []
    #endif
}

/// Returns the settings that turn off the checks for overlapping accesses in the release build of some targets.
///
/// These targets run for every message. In each of them, the checks take over 1 % of the instructions of some work that
/// `Benchmarks/counts` measures. Together they would add 4 to 8 % to a transaction, and 29 % to a message in the wire.
/// The quick build, and so `swift test`, keeps the checks in all targets.
func exclusivitySettings(of target: String) -> [SwiftSetting] {
    let unchecked = ["BuiltInNode", "ControlAPI", "EventLoop", "Transport", "WireCalls", "WireModel", "WireProcess"]
    guard unchecked.contains(target) else { return [] }
    return [.unsafeFlags(["-enforce-exclusivity=unchecked"], .when(configuration: .release))]
}

/// `FOR_DEBUGGER=1 swift build` makes an ordinary debug build instead of the quick one.
nonisolated var isForDebugger: Bool { Context.environment["FOR_DEBUGGER"] == "1" }

extension Target {
    var dependencyNames: [String] {
        dependencies.compactMap { if case .byNameItem(let name, _) = $0 { name } else { nil } }
    }

    static func library(_ folder: String, on below: [Dependency] = [], optimised: Optimisation = .inRelease) -> Target {
        .target(
            name: name(of: folder),
            dependencies: below,
            path: "Sources/\(folder)",
            swiftSettings: optimised.settings + exclusivitySettings(of: name(of: folder))
        )
    }

    static func cLibrary(_ folder: String, exclude: [String] = []) -> Target {
        // The C code hashes and masks every transaction, and takes only seconds to optimise.
        let settings: [CSetting] = isForDebugger ? [] : [.unsafeFlags(["-O2"])]
        return .target(name: name(of: folder), path: "Sources/\(folder)", exclude: exclude, cSettings: settings)
    }

    /// A release executable carries the Swift runtime and the C library, so that a node starts sooner and touches less
    /// memory. Debug builds stay dynamic, because the test bundle links against them.
    static func executable(_ path: String, on below: [Dependency], optimised: Optimisation = .inRelease) -> Target {
        // Without `nostart-stop-gc`, lld drops the tables of protocol conformances from the objects of Swift Build.
        let flags = ["-static-executable", "-use-ld=lld", "-Xlinker", "-z", "-Xlinker", "nostart-stop-gc"]
        return .executableTarget(
            name: name(of: path),
            dependencies: below,
            path: path,
            swiftSettings: optimised.settings,
            linkerSettings: [.unsafeFlags(flags, .when(configuration: .release))]
        )
    }

    static func unitTests(of folder: String, with others: [Dependency] = [], excluding: [String] = []) -> Target {
        let subject = name(of: folder)
        let below = [.byName(name: subject)] + others
        return .tests("\(subject)Tests", in: "Tests/Unit/\(folder)Tests", on: below, excluding: excluding)
    }

    static func tests(_ name: String, in path: String, on below: [Dependency], excluding: [String] = []) -> Target {
        // One run of the compiler takes all files, because each further run would expand the test macros again.
        let inOneRun = SwiftSetting.unsafeFlags(["-driver-batch-count", "1"])
        return .testTarget(
            name: name,
            dependencies: below + ["TestSupport"],
            path: path,
            exclude: excluding,
            swiftSettings: Optimisation.inRelease.settings + [inOneRun]
        )
    }

    private static func name(of folder: String) -> String { String(folder.split(separator: "/").last ?? "") }
}
