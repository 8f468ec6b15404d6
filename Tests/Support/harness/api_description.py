"""Checks the answers of the control API against its OpenAPI description."""

from __future__ import annotations

import json
import re

from jsonschema import Draft202012Validator

from control import Answer

#: Finds the documents in each kind of stream.
STREAMS = {"text/event-stream": rb"(?m)^data: (.*)$", "application/x-ndjson": rb"(?m)^.+$"}


def closed(schema: object) -> object:
    """Returns a schema that allows only the members that it names, so that an undescribed member fails the check."""
    if isinstance(schema, list):
        return [closed(element) for element in schema]
    if not isinstance(schema, dict):
        return schema
    inner = {key: closed(value) for key, value in schema.items()}
    return inner | ({"additionalProperties": False} if "properties" in schema else {})


def shape(value: object) -> object:
    """Returns what an entry of a stream has in common with others that differ only in their ids, texts and counts."""
    if isinstance(value, dict):
        return tuple((key, shape(member)) for key, member in value.items())
    if isinstance(value, list):
        return list, *map(shape, value)
    if isinstance(value, str):
        return value if value.replace("_", "").replace("-", "").isalpha() else (str, len(value))
    return (int, value > 0, value < 0) if type(value) is int else repr(value)


def reference(name: str) -> dict:
    return {"$ref": f"#/components/schemas/{name}"}


class APIDescription:
    def __init__(self, document: dict) -> None:
        self.document = document
        #: The operations by method and path, such as ("GET", "/v1/nodes/{name}").
        self.operations = {
            (method.upper(), path): operation for path, item in document["paths"].items() for method, operation in item.items()
        }
        self._components = closed(document["components"])

    def check(self, answer: Answer) -> None:
        """Fails unless the route describes the answer's status, media type, documents and error code."""
        subject = f"the answer {answer.status} to {answer.method} {answer.target}"
        responses = self._responses(answer.method, answer.target.partition("?")[0])
        if responses is None:
            assert answer.status >= 400, f"{subject} belongs to no described route"
            return
        response = responses.get(str(answer.status)) or responses.get("default", {})
        assert answer.media_type in response.get("content", {}), f"{subject} is not described: {answer.body[:200]!r}"

        # OpenAPI 3.1 has no schema for the items of a stream. The response's text names them, as it names error codes.
        words = re.findall(r"\w+", response["description"])
        if answer.media_type in STREAMS:
            schema = {"anyOf": [reference(word) for word in words if word in self._components["schemas"]]}
            self._validate(re.findall(STREAMS[answer.media_type], answer.body), schema, subject)
        elif answer.media_type == "application/json":
            self._validate([answer.body], response["content"][answer.media_type]["schema"], subject)
            if answer.status >= 400:
                code = json.loads(answer.body)["error"]["code"]
                assert code in words, f"{subject} has the undescribed code {code}"

    def _responses(self, method: str, path: str) -> dict | None:
        for (known_method, pattern), operation in self.operations.items():
            if method == known_method and re.fullmatch(re.sub(r"\{\w+\}", "[^/]+", pattern), path):
                return operation["responses"]
        return None

    def _validate(self, texts: list[bytes], schema: dict, subject: str) -> None:
        validator = Draft202012Validator(schema | {"components": self._components})
        # A feed has thousands of entries, and the validator needs a millisecond for each.
        for document in {shape(document): document for document in map(json.loads, texts)}.values():
            # Any answer may have this member, so the description explains it only once, in its introduction.
            document.pop("ignored", None)
            problems = [f"{error.json_path}: {error.message}" for error in validator.iter_errors(document)]
            assert not problems, f"{subject} does not fit its schema: {problems}"
