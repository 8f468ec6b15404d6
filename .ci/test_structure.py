"""The rules of structure that docs/internals/architecture.md states."""

import json
import re
import subprocess
from collections import Counter
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[1]
ARCHITECTURE = (ROOT / "docs/internals/architecture.md").read_text()
DECLARATION = r"^(?:[a-z]+ )*(?:struct|class|enum|protocol|typealias) (\w+)"
LEVELS = {"Supervisor": 5, "NodeWorker": 5, "Tools": 4, "Cluster": 3, "Mesh": 2, "Network": 1, "Base": 0}


@pytest.fixture(scope="module")
def targets(tmp_path_factory):
    """The folder of each target in Sources, and the targets that it depends on."""
    command = ["swift", "package", "--scratch-path", tmp_path_factory.mktemp("package"), "dump-package"]
    return {
        target["name"]: (Path(target["path"]), {next(iter(each.values()))[0] for each in target["dependencies"]})
        for target in json.loads(subprocess.check_output(command, cwd=ROOT))["targets"]
        if target["path"].startswith("Sources/")
    }


def files_with(pattern, folder="Sources"):
    return {file for file in (ROOT / folder).rglob("*.swift") if re.search(pattern, file.read_text(), re.MULTILINE)}


def imports(folder):
    text = "".join(file.read_text() for file in (ROOT / folder).rglob("*.swift"))
    return set(re.findall(r"^import (\w+)", text, re.MULTILINE))


def kinds():
    """The last column of the table of targets, by target."""
    rows = re.findall(r"^\| (`.*?) \|.*\| (pure|shell) \|$", ARCHITECTURE, re.MULTILINE)
    return {name: kind for names, kind in rows for name in re.findall(r"(\w+)`", names)}


@pytest.mark.parametrize("folder", ["Sources", "Tests"])
def test_the_tree_shows_the_seven_folders(folder):
    tree = re.search(rf"^{folder}/\n((?:  .*\n)+)", ARCHITECTURE, re.MULTILINE)[1]
    tracked = subprocess.check_output(["git", "ls-files", folder], cwd=ROOT, text=True).splitlines()
    folders = {Path(path).parts[1] for path in tracked if len(Path(path).parts) > 2}
    assert set(re.findall(r"^  (\w+)/", tree, re.MULTILINE)) == folders
    assert len(folders) == 7


def test_the_readme_of_the_tests_has_every_folder():
    readme = (ROOT / "Tests/README.md").read_text()
    tracked = subprocess.check_output(["git", "ls-files", "Tests/EndToEnd", "Tests/Support"], cwd=ROOT, text=True).splitlines()
    folders = {Path(path).parts[2] for path in tracked if len(Path(path).parts) > 3}
    assert folders - set(re.findall(r"^\| \[?`(\w+)`", readme, re.MULTILINE)) == set()


def test_the_table_has_every_target(targets):
    assert set(kinds()) == set(targets)


def test_a_target_imports_only_what_is_below_it(targets):
    """Each import has to be a dependency of the target itself, or SwiftPM does not compile the target again after a change."""
    allowed = {name: below | {"Glibc"} for name, (_, below) in targets.items()}
    assert [(name, other) for name, (path, _) in targets.items() for other in imports(path) - allowed[name]] == []


def test_a_target_depends_only_on_what_it_uses(targets):
    """A needless dependency makes the build wait, and compiles the target again without a reason."""
    needless = set()
    for name, (path, below) in targets.items():
        imported = imports(path) & below
        used = imported.union(*(targets[other][1] for other in imported))
        needless |= {(name, other) for other in below - used}
    assert needless == {("Supervisor", "NodeWorker")}


def test_only_the_built_in_node_depends_on_a_higher_folder(targets):
    def level(name):
        return LEVELS[targets[name][0].parts[1]]

    upwards = {(name, level(other)) for name in targets for other in targets[name][1] if level(other) > level(name)}
    assert upwards == {("BuiltInNode", LEVELS["Cluster"])}


def test_a_pure_target_imports_only_pure_ones(targets):
    pure = {name for name, kind in kinds().items() if kind == "pure"}
    assert [(name, other) for name in sorted(pure) for other in imports(targets[name][0]) - pure] == []


def test_the_table_of_processes_has_every_hidden_verb():
    hidden = sum(file.read_text().count("isHidden: true") for file in files_with("isHidden: true"))
    assert len(re.findall(r"^\| `supervisor [a-z-]+` \|", ARCHITECTURE, re.MULTILINE)) == hidden


def test_a_link_to_a_source_file_has_the_name_of_that_file():
    links = re.findall(r"\[([^]]+)\]\(\.\./\.\./(Sources/[^)]+\.swift)\)", ARCHITECTURE)
    assert links
    assert [(name, path) for name, path in links if name != Path(path).stem or not (ROOT / path).is_file()] == []


def test_the_methods_that_the_walks_name_exist():
    walks = ARCHITECTURE.split("## Folders")[0]
    methods = re.findall(r"`[A-Z]\w+\.(\w+)`", walks)
    assert methods
    assert [method for method in methods if not files_with(rf"\bfunc {method}\(")] == []


def test_each_folder_of_the_daemon_uses_only_those_below_it():
    """The order is that of the list at the top of Cluster.swift. A folder inside another one comes below that one."""
    daemon = ROOT / "Sources/Cluster/Daemon"
    order = re.findall(r"^//     (\w+)  ", (daemon / "Cluster.swift").read_text(), re.MULTILINE)
    assert set(order) == {folder.name for folder in daemon.iterdir() if folder.is_dir()}

    def depth(file):
        folders = file.relative_to(daemon).parts[:-1]
        return (order.index(folders[0]), len(folders)) if folders else (-1, 0)

    code = {file: re.sub(r"//.*", "", file.read_text()) for file in daemon.rglob("*.swift")}
    homes = {name: file for file, text in code.items() for name in re.findall(DECLARATION, text, re.MULTILINE)}
    uses = {(file, name) for file, text in code.items() for name in re.findall(r"(?<![.\w])\w+", text) if name in homes}
    assert [(file.name, name) for file, name in uses if depth(homes[name]) < depth(file)] == []


def test_a_name_belongs_to_one_type():
    """Nested types are exempt, because the name of the outer type tells them apart."""
    names = Counter(name for file in files_with("") for name in re.findall(DECLARATION, file.read_text(), re.MULTILINE))
    assert names["Node"] == 1
    assert [name for name, count in names.items() if count > 1] == []


def test_no_caller_spells_a_route():
    assert {file.name for file in files_with(r'"/v1/')} == {"Route.swift", "PageRules.swift"}


def test_advice_that_may_run_a_job_or_delete_data_is_a_value():
    """The other files have no node at hand, and name the consequence in their own words."""
    command = r": supervisor (start|restart|stop|remove|down)\b(?!.*--keep)"
    assert {file.name for file in files_with(rf"^(?!\s*//).*{command}")} == {"AddRemove.swift", "PolledBench.swift"}


def test_nothing_searches_our_messages():
    """Any release may reword a message, so code decides by a code or a value."""
    search = r"\.(?:message|reason|advice|crash)\??(?:\.plain)?(?:\[\.\.\.\])?\.(?:contains|has|hasPrefix|hasSuffix|behind|cut)\("
    assert {file.name for file in files_with(search)} == set()


def test_nothing_searches_for_words_that_we_write():
    """Finds phrases that one place searches for and another one writes."""
    read_other_programs = {"CrashReason.swift", "CrashReason+Advice.swift", "Explanation+Wording.swift", "NodeStart.swift", "BugReport.swift"}
    search = re.compile(r'\.(?:contains|has|hasPrefix|hasSuffix|behind|cut)\((?:at: )?"((?:[^"\\]|\\.)*)"')
    code = {file: re.sub(r"^\s*//.*", "", file.read_text(), flags=re.MULTILINE) for file in files_with("")}
    written = "\n".join(line for text in code.values() for line in re.findall(r'".*"', search.sub("", text)))
    found = {
        (file.name, phrase)
        for file, text in code.items()
        for literal in search.findall(text)
        for phrase in re.findall(r"[a-z]+(?: [a-z]+)+", literal)
        if phrase in written and file.name not in read_other_programs
    }
    assert found == set()


def test_one_place_chooses_a_driver():
    code = files_with(r"^(?!\s*//).*\b(ObservedNode|PipedNode|ReportingNode)\b")
    assert {file.parent.name for file in code} == {"Drivers"}


def test_one_place_in_the_daemon_asks_what_a_node_runs():
    targets = [f"Sources/Cluster/{name}" for name in ("Planning", "NodeDisk", "Daemon", "DaemonAPI")]
    assert {file.name for target in targets for file in files_with(r"\bisBuiltIn\b", target)} == {"ProgramTraits.swift"}


def test_only_a_node_writes_its_properties():
    node = (ROOT / "Sources/Cluster/Daemon/Nodes/Node.swift").read_text()
    assert re.findall(r"^    (?:package )?(?:lazy )?var [^{]*?$", node, re.MULTILINE) == []


def test_only_the_server_stores_the_cluster():
    assert {file.name for file in files_with(r"^(?!\s*//).*:\s*Cluster\b")} == {"ControlServer.swift"}


def test_only_workloads_and_the_reader_of_hunt_yaml_name_a_checker():
    code = files_with(r"^(?!\s*//).*\b[A-Z]\w+Checker\b")
    assert {file.name for file in code if file.parent.name not in {"Checkers", "Workloads"}} == {"HuntPlan+Parsing.swift"}


def test_each_kind_of_fault_is_in_the_list():
    """The compiler checks a kind's definition, but does not notice that the list lacks it."""
    faults = ROOT / "Sources/Tools/Hunt/HuntStories/Faults"
    defined = {re.search(r"static let (\w+) = Self", file.read_text())[1] for file in (faults / "Kinds").iterdir()}
    listed = re.search(r"allCases: \[Kind\] = \[(.*?)\]", (faults / "Fault+Kind.swift").read_text(), re.DOTALL)[1]
    assert set(re.findall(r"\w+", listed)) == defined
