"""Prints a signed payment. The key of each name is in the file NAME.key, which is created on first use."""

import argparse
import json
import secrets
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from validate import signed_bytes


def private_key(name: str) -> Ed25519PrivateKey:
    file = Path(f"{name}.key")
    if not file.exists():
        file.touch(mode=0o600)
        file.write_bytes(secrets.token_bytes(32))
    return Ed25519PrivateKey.from_private_bytes(file.read_bytes())


def account(name: str) -> str:
    return private_key(name).public_key().public_bytes(Encoding.Raw, PublicFormat.Raw).hex()


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("payer")
parser.add_argument("payee")
parser.add_argument("amount", type=int)
parser.add_argument("memo", nargs="?", default="")
arguments = parser.parse_args()

payment = {
    "from": account(arguments.payer),
    "to": account(arguments.payee),
    "amount": arguments.amount,
    "memo": arguments.memo,
    "nonce": secrets.token_hex(16),  # The mesh stores equal transactions only once.
}
payment["signature"] = private_key(arguments.payer).sign(signed_bytes(payment)).hex()
print(json.dumps(payment))
