// swift-tools-version: 6.2
import PackageDescription

/// The settings of every target. Warnings are errors only in `.ci/run`, so that a later compiler can still build this.
///
/// Only debug builds check that accesses to a property do not overlap, since the checks cost a node 2 % of its
/// instructions. Release builds find generic types by direct calls: to find them by name took two thirds of a node's start.
/// Of the debugging information they keep the line tables, which is all that a profile or a stack trace needs.
let common: [SwiftSetting] = [
    .unsafeFlags(
        [
            "-enforce-exclusivity=unchecked", "-Xfrontend",
            "-disable-concrete-type-metadata-mangled-name-accessors", "-Xfrontend", "-gline-tables-only",
        ],
        .when(configuration: .release)
    )
]

/// The release executables carry the Swift runtime and the C library: a node starts in half the time and touches less
/// memory. Debug builds stay dynamic, because the test bundle links against them.
///
/// Without `nostart-stop-gc`, lld drops the tables of protocol conformances from the objects of Swift Build.
let standalone: [LinkerSetting] = [
    .unsafeFlags(
        ["-static-executable", "-use-ld=lld", "-Xlinker", "-z", "-Xlinker", "nostart-stop-gc"],
        .when(configuration: .release)
    )
]

/// One run of the compiler for the code of all files. Otherwise each of several runs expands the macros of the tests again.
/// This is one batch and not `-whole-module-optimization`, whose output Swift Build does not expect in a debug build.
let inOnePiece =
    common + [
        .unsafeFlags(["-driver-batch-count", "1", "-driver-batch-size-limit", "1000", "-no-emit-module-separately-wmo"])
    ]

/// For code that runs once for each command, or waits for nodes. It compiles five times as fast, and every newcomer waits
/// for the first build.
let unoptimised = common + [.unsafeFlags(["-Onone", "-no-emit-module-separately-wmo"])]

/// For code whose tests save more time than the optimiser takes.
let alwaysOptimised = inOnePiece + [.unsafeFlags(["-O"])]

let folders = [
    "CLinux": "Sources/Base/CLinux",
    "Posix": "Sources/Base/Posix",
    "EventLoop": "Sources/Base/EventLoop",
    "Commands": "Sources/Base/Commands",
    "Matching": "Sources/Base/Matching",
    "Time": "Sources/Base/Time",
    "Signals": "Sources/Base/Signals",
    "PlainText": "Sources/Base/PlainText",
    "JSON": "Sources/Base/JSON",
    "YAML": "Sources/Base/YAML",
    "CHashing": "Sources/Base/CHashing",
    "Hashing": "Sources/Base/Hashing",
    "CText": "Sources/Base/CText",
    "HTTP1": "Sources/Network/HTTP1",
    "WebSocket": "Sources/Network/WebSocket",
    "Transport": "Sources/Network/Transport",
    "Gossip": "Sources/Mesh/Gossip",
    "BuiltInNode": "Sources/Mesh/BuiltInNode",
    "Simulation": "Sources/Mesh/Simulation",
    "Daemon": "Sources/Cluster/Daemon",
    "ClusterFiles": "Sources/Cluster/ClusterFiles",
    "ClusterConfig": "Sources/Cluster/ClusterConfig",
    "ControlAPI": "Sources/Cluster/ControlAPI",
    "Supervision": "Sources/Cluster/Supervision",
    "CExamples": "Sources/Cluster/CExamples",
    "Wire": "Sources/Cluster/Wire/WireModel",
    "Relay": "Sources/Cluster/Wire/WireProcess",
    "Page": "Sources/Cluster/Page/PageFiles",
    "CPage": "Sources/Cluster/Page/CPage",
    "ClusterClient": "Sources/Tools/CommandKit",
    "Hunting": "Sources/Tools/Hunt/HuntModel",
    "Workload": "Sources/Tools/Hunt/Workload",
    "Checking": "Sources/Tools/Check",
    "Measuring": "Sources/Tools/Bench",
    "BuiltInNodeTests": "Tests/Unit/Mesh/BuiltInNodeTests",
    "CheckingTests": "Tests/Unit/Tools/CheckTests",
    "ClusterConfigTests": "Tests/Unit/Cluster/ClusterConfigTests",
    "ClusterFilesTests": "Tests/Unit/Cluster/ClusterFilesTests",
    "CommandLineTests": "Tests/Unit/SupervisorTests",
    "ControlAPITests": "Tests/Unit/Cluster/ControlAPITests",
    "DaemonTests": "Tests/Unit/Cluster/DaemonTests",
    "EventLoopTests": "Tests/Unit/Base/EventLoopTests",
    "GossipTests": "Tests/Unit/Mesh/GossipTests",
    "HTTP1Tests": "Tests/Unit/Network/HTTP1Tests",
    "HashingTests": "Tests/Unit/Base/HashingTests",
    "HuntingTests": "Tests/Unit/Tools/Hunt/HuntModelTests",
    "IntegrationTests": "Tests/EndToEnd/smoke",
    "JSONTests": "Tests/Unit/Base/JSONTests",
    "MeasuringTests": "Tests/Unit/Tools/BenchTests",
    "PageTests": "Tests/Unit/Cluster/Page/PageFilesTests",
    "PlainTextTests": "Tests/Unit/Base/PlainTextTests",
    "PosixTests": "Tests/Unit/Base/PosixTests",
    "RelayTests": "Tests/Unit/Cluster/Wire/WireProcessTests",
    "SimulationTests": "Tests/Unit/Mesh/SimulationTests",
    "SupervisionTests": "Tests/Unit/Cluster/SupervisionTests",
    "TransportTests": "Tests/Unit/Network/TransportTests",
    "WebSocketTests": "Tests/Unit/Network/WebSocketTests",
    "WireTests": "Tests/Unit/Cluster/Wire/WireModelTests",
    "WorkloadTests": "Tests/Unit/Tools/Hunt/WorkloadTests",
    "YAMLTests": "Tests/Unit/Base/YAMLTests",
]

func library(_ name: String, _ dependencies: [Target.Dependency] = [], settings: [SwiftSetting] = common) -> Target {
    .target(name: name, dependencies: dependencies, path: folders[name], swiftSettings: settings)
}

func tests(_ name: String, _ dependencies: [Target.Dependency], settings: [SwiftSetting] = inOnePiece) -> Target {
    .testTarget(name: name, dependencies: dependencies + ["TestSupport"], path: folders[name], swiftSettings: settings)
}

let package = Package(
    name: "supervisor",
    products: [
        .executable(name: "supervisor", targets: ["Supervisor"]),
        .executable(name: "node-worker", targets: ["NodeWorker"]),
        .executable(name: "websocket-echo", targets: ["WebSocketEcho"]),
    ],
    targets: [
        // The platform.
        .target(name: "CLinux", path: folders["CLinux"]),
        library("Posix", ["CLinux", "Signals", "Time"]),
        library("EventLoop", ["CLinux", "Posix", "Signals", "Time"]),
        library("Commands", ["EventLoop", "Posix", "Signals", "Time"]),
        library("Matching"),
        library("Transport", ["EventLoop", "HTTP1", "Posix", "Time", "WebSocket"]),

        // Pure: bytes or events in, values or actions out.
        library("Time"),
        library("Signals"),
        library("PlainText"),
        library("JSON", ["PlainText"]),
        library("YAML", ["PlainText"]),
        .target(name: "CHashing", path: folders["CHashing"]),
        library("Hashing", ["CHashing"]),
        library("HTTP1"),
        .target(name: "CText", path: folders["CText"]),
        library("WebSocket", ["CText", "HTTP1", "Hashing", "Time"]),
        library("Gossip", ["Hashing", "JSON", "Time", "WebSocket"]),
        library("Supervision", ["Signals", "Time"]),
        library("ClusterConfig", ["JSON", "PlainText", "Signals", "Supervision", "YAML"]),
        library("ControlAPI", ["JSON", "Supervision"]),
        library("Wire", ["ControlAPI", "HTTP1", "Hashing", "JSON", "Time", "WebSocket"]),
        library("Hunting", ["ClusterConfig", "ControlAPI", "Hashing", "JSON", "Time"], settings: unoptimised),
        library("Simulation", ["Gossip", "Hashing", "Time", "WebSocket"], settings: alwaysOptimised),

        // The page that shows a mesh in a browser.
        .target(name: "CPage", path: folders["CPage"], exclude: ["files"]),
        library("Page", ["CPage", "Hashing"]),

        // The clusters that `supervisor init --example` writes.
        .target(name: "CExamples", path: folders["CExamples"]),

        // A cluster: its files, which the command and the daemon share; the daemon; measurements of its mesh, and checks
        // of its nodes.
        library(
            "ClusterFiles",
            ["ClusterConfig", "ControlAPI", "Hashing", "JSON", "PlainText", "Posix", "Signals", "Supervision", "Time"]
        ),
        library("Relay", ["ControlAPI", "EventLoop", "Posix", "Time", "Wire"]),
        library(
            "Daemon",
            [
                "ClusterConfig", "ClusterFiles", "Commands", "ControlAPI", "EventLoop", "Gossip", "HTTP1", "Hashing",
                "JSON",
                "Page", "PlainText", "Posix", "Signals", "Supervision", "Time", "Transport", "WebSocket", "Wire",
            ]
        ),
        library(
            "ClusterClient",
            [
                "ClusterConfig", "ClusterFiles", "ControlAPI", "Gossip", "HTTP1", "Hashing", "JSON", "Matching", "Page",
                "PlainText", "Posix", "Signals", "Simulation", "Supervision", "Time", "YAML",
            ]
        ),
        library(
            "Measuring",
            ["ControlAPI", "EventLoop", "HTTP1", "Hashing", "JSON", "Posix", "Time", "Transport", "WebSocket"]
        ),
        library(
            "Checking",
            [
                "ClusterConfig", "EventLoop", "HTTP1", "JSON", "Measuring", "PlainText", "Posix", "Time", "Transport",
                "WebSocket",
            ],
            settings: unoptimised
        ),
        library(
            "Workload",
            [
                "ClusterConfig", "ClusterFiles", "Commands", "ControlAPI", "EventLoop", "HTTP1", "Hashing", "JSON",
                "Matching", "PlainText", "Posix", "Signals", "Time", "Transport", "WebSocket", "YAML",
            ]
        ),

        library(
            "BuiltInNode",
            [
                "ClusterConfig", "ControlAPI", "EventLoop", "Gossip", "HTTP1", "Hashing", "JSON", "PlainText", "Posix",
                "Time", "Transport", "WebSocket", "Wire",
            ]
        ),

        // The executables. `supervisor` depends on `node-worker`, so that running one builds both.
        .executableTarget(
            name: "NodeWorker",
            dependencies: ["BuiltInNode", "Posix"],
            swiftSettings: common,
            linkerSettings: standalone
        ),
        .executableTarget(
            name: "Supervisor",
            dependencies: [
                "BuiltInNode", "CExamples", "Checking", "ClusterClient", "ClusterConfig", "ClusterFiles", "ControlAPI",
                "Daemon", "EventLoop", "Gossip", "Hashing", "Hunting", "JSON", "Measuring", "NodeWorker", "PlainText",
                "Posix", "Relay", "Simulation", "Supervision", "Time", "Transport", "WebSocket", "Workload",
            ],
            swiftSettings: unoptimised,
            linkerSettings: standalone
        ),

        // What Transport and WebSocket are like to use, and what the conformance tests drive.
        .executableTarget(
            name: "WebSocketEcho",
            dependencies: ["EventLoop", "HTTP1", "Posix", "Time", "Transport", "WebSocket"],
            path: "Examples/WebSocketEcho",
            swiftSettings: common,
            linkerSettings: standalone
        ),

        // What tests of several targets, and the fuzz targets, share.
        .target(
            name: "TestSupport",
            dependencies: ["Hashing"],
            path: "Tests/Support/TestSupport",
            swiftSettings: common,
            // Swift Build passes `standalone` on to the tests of an executable, even in a debug build. The last flag wins.
            linkerSettings: [.unsafeFlags(["-no-static-executable"])]
        ),

        tests("PosixTests", ["Posix", "Signals", "Time"]),
        tests("EventLoopTests", ["EventLoop", "Posix", "Signals", "Time"]),
        tests("PlainTextTests", ["PlainText"]),
        tests("JSONTests", ["JSON"]),
        tests("YAMLTests", ["YAML"]),
        tests("HashingTests", ["Hashing"]),
        tests("HTTP1Tests", ["HTTP1"]),
        tests("WebSocketTests", ["HTTP1", "Hashing", "Time", "WebSocket"]),
        tests("TransportTests", ["EventLoop", "HTTP1", "Posix", "Time", "Transport", "WebSocket"]),
        tests("GossipTests", ["Gossip", "Hashing", "JSON", "Time", "WebSocket"]),
        tests("HuntingTests", ["ControlAPI", "Hashing", "Hunting"]),
        tests("SimulationTests", ["Gossip", "Hashing", "Simulation", "Time"]),
        tests("SupervisionTests", ["Signals", "Supervision", "Time"]),
        tests("ClusterConfigTests", ["ClusterConfig", "JSON", "Signals", "Supervision", "YAML"]),
        tests("WireTests", ["ControlAPI", "JSON", "Time", "WebSocket", "Wire"]),
        tests("RelayTests", ["ControlAPI", "EventLoop", "Posix", "Relay", "Time", "Wire"]),
        tests("ControlAPITests", ["ControlAPI", "JSON", "Supervision"]),
        tests("PageTests", ["Page"]),
        tests("ClusterFilesTests", ["ClusterConfig", "ClusterFiles", "ControlAPI", "JSON", "Posix", "Supervision"]),
        tests("MeasuringTests", ["Gossip", "JSON", "Measuring", "Posix", "Time"]),
        tests(
            "WorkloadTests",
            ["ClusterConfig", "ClusterFiles", "EventLoop", "Matching", "Posix", "Time", "Transport", "Workload"]
        ),
        tests("CheckingTests", ["Checking", "PlainText"]),
        tests(
            "CommandLineTests",
            [
                "Checking", "ClusterClient", "ClusterConfig", "ClusterFiles", "ControlAPI", "Gossip", "JSON", "Page",
                "Posix", "Simulation", "Supervisor", "Time",
            ],
            // These compile last, and in one piece they would leave the other processors idle.
            settings: common
        ),
        tests(
            "DaemonTests",
            [
                "ClusterConfig", "ClusterFiles", "Commands", "ControlAPI", "Daemon", "EventLoop", "HTTP1", "JSON",
                "Posix",
                "Signals",
                "Supervision", "Time", "Wire",
            ]
        ),
        tests("IntegrationTests", ["ControlAPI", "NodeWorker", "Posix", "Supervisor"]),
        tests(
            "BuiltInNodeTests",
            [
                "BuiltInNode", "ControlAPI", "EventLoop", "Gossip", "HTTP1", "Hashing", "JSON", "Posix", "Time",
                "Transport", "WebSocket",
            ]
        ),
    ],
    swiftLanguageModes: [.v6]
)
