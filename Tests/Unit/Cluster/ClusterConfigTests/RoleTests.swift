import ClusterConfig

import Testing

@Suite struct RoleTests {
    private let text = """
        worker: {command: [common], env: {A: worker, B: worker}}
        stop: {signal: INT, timeout: 3s}
        hooks: {setup: [make, "{{list.hubs}}"], added: [greet]}
        lists: {hubs: {role: hub, each: "{{role}}{{index}}:{{port.admin}}", join: ","}}
        roles:
          hub: {nodes: 2, ports: [admin], hooks: {ready: [found]}}
          spare: {nodes: 0, after: peer, template: none}
          peer:
            nodes: 3
            after: [hub]
            command: [peer, "{{index}}", "{{list.hubs}}"]
            env: {B: role, C: role}
            stop: {timeout: 9s}
            public: false
        overrides: {node-4: {env: {C: override}, public: true}}
        """

    @Test func aRoleIsStrongerThanWorkerAndWeakerThanAnOverride() throws {
        let plan = try plan(text)
        #expect(plan.node(4).environment == ["A": "worker", "B": "role", "C": "override"])
        #expect((1...5).map { plan.node($0).isPublic } == [true, true, false, true, false])
        #expect(plan.node(1).program.command == ["common"])
        #expect(plan.node(3).lifecycle.stop.signal == .interrupt && plan.node(3).lifecycle.stop.timeout == .seconds(9))
        #expect(plan.node(3).hooks.commands[.added] == ["greet"])
        #expect(plan.role(named: "spare")?.prerequisites == ["hub", "peer"])
    }

    @Test func indicesAndListsCountWithinARole() throws {
        let plan = try plan(text)
        let node = try plan.node(5).filled(among: (1...5).map(plan.node))
        #expect(node.program.command == ["peer", "3", "hub1:5001,hub2:5002"])
    }

    @Test func aPlanWithRolesSurvivesBeingWritten() throws {
        let written = try plan(text)
        #expect(try plan(written.yaml) == written)
    }

    @Test func aForgottenCommandGetsAWarning() throws {
        #expect(
            try plan("roles: {a: {command: [p]}, b: {}}").warnings.map { $0.contains("`b` has no command") } == [true]
        )
        #expect(try plan("roles: {a: {command: [p]}, b: {command: [node-worker]}}").warnings.isEmpty)
    }

    @Test(arguments: [
        ("roles: {a: {after: b}, b: {after: c}, c: {after: a}}", "a after b after c after a"),
        ("roles: {a: {after: a}}", "a after a"),
        ("roles: {a: {after: [z]}}", "one of the roles a"),
        ("roles: {all: {}}", "is a reserved word"),
        ("roles: {leader: {}}", "is a reserved word"),
        ("roles: {node-2: {}}", "is a reserved word"),
        ("roles: {3: {}}", "is not a name"),
        ("roles: {a: {nodes: 0}}", "0 nodes in total"),
        ("nodes: 2\nroles: {a: {}}", "`nodes` is not allowed at the top level"),
        ("lists: {x: {role: a, each: y}}", "has no `roles`"),
        ("roles: {a: {hooks: {setup: [x]}}}", "setup"),
        ("hooks: {setup: [x, \"{{port}}\"]}", "runs once for all nodes"),
        ("lists: {x: {each: \"{{port.p}}\"}}\nroles: {a: {ports: [p]}, b: {}}", "not a port of the role b"),
    ])
    func mistakesAreNamed(text: String, expected: String) throws {
        let errors = try errors(text)
        #expect(errors.count == 1 && errors[0].contains(expected), "\(errors)")
    }
}
