import Testing

@testable import Posix

@Suite struct MachineTests {
    private func machine(with more: [String: String] = [:]) -> Machine? {
        let files = [
            "/proc/stat": "cpu  10 0 10 70 10 0 0 0 5 0\ncpu0 1\ncpu1 1\nintr 5\n",
            "/proc/self/status": "Name:\tx\nCpus_allowed:\t00000000,00000003\nCpus_allowed_list:\t0-1\n",
            "/proc/meminfo": "MemTotal: 9 kB\nMemAvailable:    8 kB\n",
            "/proc/self/cgroup": "3:cpu,cpuacct:/\n0::/user/app\n", "/sys/fs/cgroup/user/cpu.max": "max 100000\n",
            "/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us": "-1\n",
        ]
        return Machine { more[$0] ?? files[$0] }
    }

    @Test func theMachineIsReadFromProcAndTheCgroups() throws {
        let free = try #require(machine())
        #expect(free.ticks() == (70, 100) && free.availableBytes() == 8_192)
        let limit = ["/sys/fs/cgroup/user/memory.max": "5000\n", "/sys/fs/cgroup/user/memory.current": "1000\n"]
        #expect(machine(with: limit)?.availableBytes() == 4_000)
    }

    @Test func aMachineIsBusyWithNextToNoIdleTime() throws {
        let free = try #require(machine())
        #expect(free.wasBusy(since: (idle: 68, all: 50)))
        #expect(!free.wasBusy(since: (idle: 67, all: 50)) && !free.wasBusy(since: free.ticks()))
    }

    @Test(arguments: [
        ["/sys/fs/cgroup/user/cpu.max": "50000 100000\n"], ["/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us": "50000\n"],
        ["/proc/self/status": "Cpus_allowed:\t1\n"], ["/proc/stat": ""],
    ])
    func idleProcessorsDoNotCountIfTheyMayNotBeUsed(files: [String: String]) {
        #expect(machine(with: files) == nil)
    }
}
