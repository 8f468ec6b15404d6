"""A program that reads from its terminal meets the end of its input as a node, and is told the cure."""

import shutil
import subprocess
import sys

import pytest

NO_RESTART = "restart: {policy: never}\n"
JAVA = "class Main { public static void main(String[] words) { new java.util.Scanner(System.in).%s(); } }"
GO = """package main
import ("bufio"; "log"; "os")
func main() { _, problem := bufio.NewReader(os.Stdin).ReadString(10); log.Fatal(problem) }
"""
RUST = "fn main() { let mut s = String::new(); std::io::stdin().read_line(&mut s).unwrap(); s.trim().parse::<u8>().unwrap(); }"


@pytest.mark.parametrize(
    ("file", "source", "compiler", "command"),
    [
        ("main.py", "input('command: ')", [], [sys.executable, "../main.py"]),
        ("main.js", "require('readline').createInterface(process.stdin).on('line', console.log)", [], ["node", "../main.js"]),
        ("main.sh", "while read line; do echo $line; done", [], ["sh", "../main.sh"]),
        ("Main.java", JAVA % "nextLine", ["javac"], ["java", "-cp", "..", "Main"]),
        ("Main.java", JAVA % "nextInt", ["javac"], ["java", "-cp", "..", "Main"]),
        ("main.go", GO, ["go", "build"], ["../main"]),
        ("main.rs", RUST, ["rustc"], ["../main"]),
    ],
    ids=["Python", "JavaScript", "sh", "Java's line", "Java's number", "Go", "Rust"],
)
def test_up_names_the_key(own_program, file, source, compiler, command):
    if compiler and not shutil.which(compiler[0]):
        pytest.skip(f"no {compiler[0]} here")
    cluster = own_program(f"{NO_RESTART}worker: {{command: {command}}}\n", {})
    (cluster.directory / file).write_text(source)
    if compiler:
        subprocess.run([*compiler, file], cwd=cluster.directory, check=True)
    assert "worker: {stdin: true}" in cluster.run("up", 1).stderr


@pytest.mark.parametrize(("source", "stdin"), [("import pickle; pickle.loads(b'')", "false"), ("pass", "true")])
def test_it_is_not_named_where_it_cannot_help(own_program, source, stdin):
    worker = f"worker: {{command: ['{sys.executable}', main.py], stdin: {stdin}}}\n"
    result = own_program(NO_RESTART + worker, {"main.py": source}).run("up", 1)
    assert result.returncode != 0 and "stdin: true" not in result.stderr
