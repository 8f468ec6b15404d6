import ClusterConfig
import Testing

@Suite struct HostsTests {
    private static let separate = """
        hosts: separate
        worker: {command: [db, "{{host}}:{{port.client}}", "{{list.all}}"], port: 2380, ports: {client: 2379}}
        lists: {all: {each: "{{host}}:{{port}}", join: ","}}
        """

    @Test func separateHostsHaveTheSamePortsAtTheirOwnAddresses() throws {
        var plan = try plan(Self.separate)
        plan.hostBlock = HostBlock(base: 0x7F4D_0400)
        let nodes = [1, 256].map(plan.node)
        let filled = try nodes[1].filled(among: nodes)
        #expect(filled.program.command == ["db", "127.77.5.0:2379", "127.77.4.1:2380,127.77.5.0:2380"])
        #expect(filled.address == "ws://127.77.5.0:2380")
        #expect(plan.observesConnections)
    }

    @Test(arguments: [
        (4002, "node-2 needs that port too"), (5003, "node-3 needs that port too"), (5001, "'http'"), (4000, "ui.port"),
    ])
    func thePortOfAnOverrideHasNoOtherUse(port: Int, part: String) throws {
        #expect(try errors("worker: {ports: [http]}\noverrides: {node-1: {port: \(port)}}")[0].contains(part))
    }

    @Test func aSharedHostIsLocalhost() throws {
        let plan = try plan(#"worker: {command: [db, "{{host}}", "{{hosts}}"]}"#)
        #expect(try plan.node(1).filled(among: []).program.command == ["db", "localhost", "{{hosts}}"])
    }

    @Test func theKeysAreReadAsTheyAreWritten() throws {
        let read = try plan(Self.separate)
        #expect(try plan(read.yaml) == read)
    }

    @Test(arguments: [
        ("worker: {port: 7000}", "worker.port gives all nodes the same port"),
        ("worker: {ports: {client: 7000}}", "worker.ports gives all nodes the same port"),
        ("hosts: separate\nwire: off", "does not work with `wire: off`"),
        ("hosts: separate\nworker: {port: 7000, ports: {client: 7000}}", "worker.ports has the same port twice"),
        ("hosts: separate\nworker: {port: 65000, ports: [client]}", "a port in worker.ports would be 66000"),
        ("hosts: separate\nworker: {ports: {client: 0}}", "worker.ports.client is '0'"),
        ("hosts: separate\nworker: {ports: {a b: 1}}", "'a b' in worker.ports is not a name"),
    ])
    func aMistakeIsNamed(text: String, message: String) throws {
        #expect(try errors(text).map { $0.contains(message) } == [true])
    }

    @Test func everyBlockLiesInTheLoopbackAndBesideThatOfCopies() {
        for number in [0, 1, 16_191, 16_192, UInt64.max] {
            let block = HostBlock(choosingBy: number)
            #expect(block.base > HostBlock.ofCopies.address(of: 1_000) && block.address(of: 1_000) < 0x7FFF_0000)
            #expect([0, 1, 1_000, 1_024].map { block.node(at: block.base + $0) } == [nil, 1, 1_000, nil])
        }
    }
}
