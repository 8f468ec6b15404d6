"""Decides which transactions get into the ledger. Each built-in node keeps this program running."""

import json
import re
import sys
from typing import Any

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

HEX_DIGITS = {"from": 64, "to": 64, "nonce": 32, "signature": 128}
FIELDS = {*HEX_DIGITS, "amount", "memo"}


def signed_bytes(payment: dict[str, Any]) -> bytes:
    """Returns what the payer signs. Only the last field can contain a colon, so different payments give different bytes."""
    return "ledger:{from}:{to}:{amount}:{nonce}:{memo}".format_map(payment).encode()


def check(payment: dict[str, Any]) -> None:
    """Raises ValueError with the reason if the payment is not valid."""
    # An additional field or an upper-case digit would give a signed payment a new id, and it would be paid twice.
    if payment.keys() != FIELDS:
        raise ValueError(f"a payment must have exactly the fields {', '.join(sorted(FIELDS))}")
    for field, digits in HEX_DIGITS.items():
        if not isinstance(payment[field], str) or not re.fullmatch("[0-9a-f]" * digits, payment[field]):
            raise ValueError(f"'{field}' must be {digits} lower-case hexadecimal digits")
    if type(payment["amount"]) is not int or not 1 <= payment["amount"] <= 1_000_000:
        raise ValueError("'amount' must be a whole number from 1 to 1000000")
    if not isinstance(payment["memo"], str) or len(payment["memo"]) > 100:
        raise ValueError("'memo' must be a text of up to 100 characters")
    payer = Ed25519PublicKey.from_public_bytes(bytes.fromhex(payment["from"]))
    try:
        payer.verify(bytes.fromhex(payment["signature"]), signed_bytes(payment))
    except InvalidSignature:
        raise ValueError("the signature does not match the payment") from None


def main() -> None:
    for line in sys.stdin.buffer:
        request = json.loads(line)
        try:
            check(request["data"])
            verdict = {"id": request["id"], "accept": True}
        except ValueError as error:
            verdict = {"id": request["id"], "accept": False, "reason": str(error)}
        print(json.dumps(verdict), flush=True)


if __name__ == "__main__":
    main()
