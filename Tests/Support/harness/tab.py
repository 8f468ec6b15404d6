"""A page in a headless Chromium, driven as a person would: pointer, keys, and a look at what is there."""

from __future__ import annotations

import base64
import json
import time
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from websockets.sync.client import connect

from browser import browsing
from eventually import eventually

#: Keys that the browser itself knows by their codes.
KEY_CODES = {"Escape": 27, "Enter": 13, "Tab": 9}

#: Devices that pictures are taken on: width, height, scale.
DESKTOP, PROJECTOR, PHONE = (1440, 900, 1), (1920, 1080, 1), (390, 844, 2)


class Tab:
    """One page. `problems` has everything that it has complained of: errors, and what its policy has refused."""

    def __init__(self, profile: Path) -> None:
        port_file = profile / "DevToolsActivePort"
        eventually(lambda: port_file.exists() and port_file.read_text().count("\n") > 0, "the browser listens")
        port = port_file.read_text().split()[0]
        self._port = port

        def address() -> str | None:
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/json/list", timeout=10) as answer:
                pages = [page for page in json.load(answer) if page["type"] == "page"]
            return pages[0]["webSocketDebuggerUrl"] if pages else None

        self._socket = connect(eventually(address, "the browser has a page"), max_size=None)
        self._requests = 0
        self.problems: list[str] = []
        for domain in ["Page", "Runtime", "Log"]:
            self.ask(f"{domain}.enable")

    def ask(self, method: str, **parameters: object) -> dict:
        """Sends a command of the DevTools protocol, and returns its result."""
        self._requests += 1
        self._socket.send(json.dumps({"id": self._requests, "method": method, "params": parameters}))
        while True:
            message = json.loads(self._socket.recv(timeout=60))
            if message.get("id") == self._requests:
                assert "error" not in message, message
                return message["result"]
            self._note(message)

    def _note(self, message: dict) -> None:
        parameters = message.get("params", {})
        if message.get("method") == "Runtime.exceptionThrown":
            details = parameters["exceptionDetails"]
            self.problems.append(details.get("exception", {}).get("description", details["text"]))
        if message.get("method") == "Log.entryAdded" and parameters["entry"]["source"] in ("security", "javascript"):
            self.problems.append(parameters["entry"]["text"])

    def open(self, url: str, device: tuple[int, int, float] = DESKTOP) -> None:
        width, height, scale = device
        self.ask("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=scale, mobile=False)
        self.ask("Page.navigate", url=url)

    def value(self, expression: str) -> object:
        """What an expression is in the page."""
        answer = self.ask("Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True)
        assert "exceptionDetails" not in answer, answer["exceptionDetails"]
        return answer["result"].get("value")

    def wait(self, expression: str, within: float = 20.0) -> None:
        """Waits until an expression is true in the page. A failure tells what the page showed instead."""
        try:
            eventually(lambda: self.value(f"document.readyState === 'complete' && Boolean({expression})"), expression, within)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.value('document.body.innerText')}") from None

    def count(self, selector: str) -> int:
        return self.value(f"document.querySelectorAll({json.dumps(selector)}).length")

    def text(self, selector: str) -> str:
        return self.value(f"document.querySelector({json.dumps(selector)})?.textContent ?? ''")

    def place(self, selector: str) -> tuple[float, float]:
        """The middle of an element."""
        box = self.value(
            f"(() => {{ const box = document.querySelector({json.dumps(selector)}).getBoundingClientRect();"
            " return [box.x + box.width / 2, box.y + box.height / 2]; })()"
        )
        return box[0], box[1]

    def click(self, selector: str) -> None:
        """Clicks an element as soon as it is there and can be used."""
        self.wait(f"document.querySelector({json.dumps(selector + ':not(:disabled)')})")
        self.drag([self.place(selector)])

    def drag(self, spots: list[tuple[float, float]]) -> None:
        """Presses the button at the first spot, moves over the others, and lets go at the last."""
        def mouse(kind: str, spot: tuple[float, float], buttons: int) -> None:
            self.ask("Input.dispatchMouseEvent", type=kind, x=spot[0], y=spot[1], button="left", buttons=buttons, clickCount=1)

        mouse("mousePressed", spots[0], 1)
        for spot in spots[1:]:
            mouse("mouseMoved", spot, 1)
        mouse("mouseReleased", spots[-1], 0)

    def press(self, key: str) -> None:
        text = {"text": key} if len(key) == 1 else {}
        code = KEY_CODES.get(key, 0)
        self.ask("Input.dispatchKeyEvent", type="keyDown", key=key, windowsVirtualKeyCode=code, **text)
        self.ask("Input.dispatchKeyEvent", type="keyUp", key=key, windowsVirtualKeyCode=code)

    def picture(self, file: Path) -> None:
        file.write_bytes(base64.b64decode(self.ask("Page.captureScreenshot", format="png")["data"]))

    def rest(self, seconds: float) -> None:
        """Lets the page go on, and listens to its complaints."""
        time.sleep(seconds)
        self.value("0")


@contextmanager
def tab(profile: Path, *options: str) -> Iterator[Tab]:
    """Opens a browser with one page, and ends it."""
    with browsing("about:blank", profile, *options):
        opened = Tab(profile)
        try:
            yield opened
        finally:
            opened._socket.close()
