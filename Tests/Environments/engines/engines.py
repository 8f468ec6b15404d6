"""The three engines. Each follows the guide and the comments of its export, in the current directory."""

import json
import re
import subprocess
from functools import cache
from pathlib import Path

from machine import FILES, REPOSITORY, comment, eventually, guide, shell

IMAGE = "registry.example/programs:1"
OWN_IMAGE = "registry.example/project:1"
BUILD_IMAGE = f"SUPERVISOR_BUILD=/usr/local/bin {REPOSITORY}/Packaging/image"


@cache
def build_image_of_programs():
    shell(f"docker import /base.tar base && printf 'FROM base\\nCOPY . /\\n' | docker build --tag {IMAGE} --file - {FILES}")


def build_image(program):
    """Builds the image for a program of the user's own, and returns its name."""
    build_image_of_programs()
    if not program.has_dockerfile:
        return IMAGE
    shell(f"docker build --tag {OWN_IMAGE} .")
    return OWN_IMAGE


def number(program, node):
    return [*program.nodes, program.newcomer].index(node) + 1


class Systemd:
    """Each host is a container with a systemd and an address of its own. A cluster with roles runs on one."""

    #: Less than a restart takes. More looks would slow the guest down.
    SECONDS_BETWEEN_LOOKS = 0.5
    HOSTS = ["a.example", "b.example", "c.example", "d.example"]

    def start(self):
        names = "".join(f"10.77.0.{number} {host} node-{number} peer{number}\n" for number, host in enumerate(self.HOSTS, 1))
        with open("/etc/hosts", "a") as file:
            file.write(re.sub(" node-.*", "", names))
        shell("ip link add hosts up type bridge && ip address add 10.77.0.254/24 dev hosts")
        for host in self.HOSTS:
            shell(f"""
                mkdir -p /run/hosts/{host}/{{root,changes,work}} && mkdir -p -m 700 /srv/{host} && cd /run/hosts/{host}
                mount -t overlay -o lowerdir=/,upperdir=changes,workdir=work overlay root
                echo '{names}127.0.0.1 localhost' >root/etc/hosts && : >root/etc/machine-id
                systemd-run systemd-nspawn --boot --directory $PWD/root --machine {host} --network-bridge hosts --console passive \\
                    --bind /srv/{host}:/var/lib/private --bind /tmp:/mnt
            """)
        self.leaders = {}
        for address, host in enumerate(self.HOSTS, 1):
            self.leaders[host] = eventually(lambda: shell(f"machinectl show --property Leader --value {host}").strip(), host)
            eventually(lambda: self.on(host, "systemctl is-active multi-user.target"), f"{host} has booted")
            self.on(host, f"ip address add 10.77.0.{address}/24 dev host0 && ip link set host0 up")

    def stop(self):
        shell(f"machinectl terminate {' '.join(self.HOSTS)}")

    def on(self, host, script):
        """Runs commands on a host, in the test's folder."""
        folder = Path("/mnt") / Path.cwd().relative_to("/tmp") if Path.cwd().is_relative_to("/tmp") else "/"
        return shell(f"cd {folder}\n{script}", inside=["nsenter", "--all", "--target", self.leaders[host]])

    def export(self, count):
        """Returns the folder of each host."""
        hosts = self.HOSTS[: 1 if self.program.has_roles else count]
        option = "" if self.program.has_roles else f"--hosts {','.join(hosts)}"
        shell("rm -rf units\n" + re.sub(r"--hosts \S+", option, guide("systemd")))
        self.folders = {host: f"units/{host}" if option else "units" for host in hosts}

    def follow(self, host, words):
        target = f"{self.folders[host]}/{self.program.name}-nodes.target"
        copy = f"cp {self.folders[host]}/* /etc/systemd/system && cp -r . /opt/{self.program.name}\n"
        self.on(host, comment(target, "Put them on every host") + copy + comment(target, words))

    def deploy(self, program):
        self.program = program
        self.export(3)
        for host in self.folders:
            self.follow(host, "start the nodes")

    def update(self):
        self.export(4)
        for host in reversed(self.folders):
            self.follow(host, "After a change")

    def restart(self):
        name = self.program.name
        for command in (f"stop {name}-nodes.target '{name}-*.service'", f"start {name}-nodes.target"):
            for host in self.folders:
                self.on(host, f"systemctl {command}")

    def run_seed(self):
        self.follow(self.HOSTS[0], "never starts by itself")

    def host(self, node):
        return self.HOSTS[0 if self.program.has_roles else number(self.program, node) - 1]

    def address(self, node):
        return self.host(node), self.program.fixed_port or 4000 + number(self.program, node)

    def address_for_clients(self):
        return self.address(self.program.nodes[-1])

    def run_in(self, node, command):
        self.on(self.host(node), command)

    def logs(self):
        return "".join(self.on(host, f"journalctl --lines 40 --unit '{self.program.name}-*'") for host in self.folders)

    def remove(self):
        name = self.program.name
        for host in self.folders:
            self.on(host, f"""
                systemctl disable {name}-nodes.target && systemctl stop '{name}-*'
                rm -rf /etc/systemd/system/{name}-* /var/lib/{{private/,}}{name}/* /opt/{name}
            """)


class Compose:
    SECONDS_BETWEEN_LOOKS = 1

    def start(self):
        shell("systemctl start docker")

    def stop(self):
        pass

    def commands(self):
        """The guide's commands: one builds the image, one exports, and one starts."""
        build, export, start = guide("Docker Compose").splitlines()
        if self.program.is_built_in:
            return build.replace("Packaging/image", BUILD_IMAGE), export, start
        return "", export.replace(">", f"--image {build_image(self.program)} >"), start

    def deploy(self, program):
        self.program = program
        build, export, start = self.commands()
        shell(f"{build}\n{export}")
        shell(comment("compose.yaml", "after each build") + start)

    def update(self):
        shell(self.commands()[1])
        shell(comment("compose.yaml", "After a change"))

    def restart(self):
        shell("docker compose down\n" + comment("compose.yaml", "Start the nodes"))

    def run_seed(self):
        shell(comment("compose.yaml", "never starts by itself"))

    def address(self, node):
        return "localhost", 4000 + number(self.program, node) + self.program.distance

    def address_for_clients(self):
        return self.address(self.program.nodes[-1])

    def run_in(self, node, command):
        shell(f"docker compose exec {node} {command}")

    def logs(self):
        return shell("docker compose logs --tail 20")

    def remove(self):
        shell("docker compose down --volumes --timeout 0")


class Kubernetes:
    """One machine runs all parts. The guest uses its DNS and its Services, as a client's pod would."""

    SECONDS_BETWEEN_LOOKS = 3

    def start(self):
        shell("systemctl start docker")
        shell(f"{Path(__file__).with_name('start-kubernetes')}")
        self.images = set()

    def stop(self):
        shell("systemctl stop kubernetes.slice")

    def commands(self, volumes):
        """The guide's commands: one makes the secret, one exports, and one applies."""
        secret, export, apply = guide("Kubernetes").splitlines()
        image = re.search(r"--image (\S+)", export)[1] if self.program.is_built_in else build_image(self.program)
        if image not in self.images and self.program.is_built_in:
            shell(f"{BUILD_IMAGE} {image}")
        self.image = image
        return secret, re.sub(r"--image \S+", f"--image {image} --volumes {volumes}", export), apply

    def deploy(self, program):
        self.program = program
        eventually(lambda: not shell("kubectl get pods,pvc --output name"), "the last cluster has gone")
        self.add_volumes()
        self.apply(*self.commands("none"))

    def apply(self, *commands):
        shell("\n".join(commands[:-1]))
        if self.image not in self.images:
            # This takes the place of a push.
            shell(comment("mesh.yaml", "after each build") + f"docker save {self.image} | ctr --namespace k8s.io images import -")
            self.images.add(self.image)
        shell(commands[-1])
        self.sets = re.findall(r"kind: StatefulSet\nmetadata:\n  name: (\S+).*?start: (\d+)", Path("mesh.yaml").read_text(), re.DOTALL)

    def add_volumes(self):
        """Adds empty volumes that belong to root, as those of a cloud do."""
        machine = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}
        volumes = []
        for index in range(5):
            folder = Path(f"volume-{index}").resolve()
            folder.mkdir()
            spec = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "local": {"path": str(folder)}}
            spec["nodeAffinity"] = {"required": {"nodeSelectorTerms": [machine]}}
            volumes.append({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"generateName": "volume-"}, "spec": spec})
        subprocess.run(["kubectl", "create", "--filename=-"], input="".join(map(json.dumps, volumes)), text=True, check=True)

    def update(self):
        self.apply(*self.commands('"$(kubectl get pvc --output name)"')[1:])
        shell(comment("mesh.yaml", "After you have applied a change"))

    def restart(self):
        shell(f"kubectl delete pods --selector app.kubernetes.io/instance={self.program.name}")

    def run_seed(self):
        shell(comment("mesh.yaml", "never starts by itself") + "kubectl wait --for=condition=Complete --timeout=10m job/seed-1")

    def pod(self, node):
        """Returns the name of the pod with a node's role and index."""
        kind, index = node.split("-")
        return [f"{name}-{index}" for name, start in self.sets if name.startswith(kind) and int(start) <= int(index)][-1]

    def address(self, node):
        return f"{self.pod(node)}.{self.program.name}", self.program.fixed_port or 4000

    def address_for_clients(self):
        host, port = self.address(self.program.nodes[-1])
        service = "peer" if self.program.nodes[-1].startswith("peer") else f"{self.program.name}-client"
        return host if self.program.uses_udp else service, port

    def run_in(self, node, command):
        shell(f"kubectl exec {self.pod(node)} -- {command}")

    def logs(self):
        return shell("kubectl get pods && kubectl events --types Warning && find /var/log/pods -name '*.log' -exec tail --lines 20 {} +")

    def remove(self):
        shell("kubectl delete --filename mesh.yaml && kubectl delete jobs,pods,secrets,pvc,pv --all --now --wait=false")


ENGINES = {"systemd": Systemd, "compose": Compose, "kubernetes": Kubernetes}
